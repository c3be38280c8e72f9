#include "engine/clouds/google_bucket.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/base/number.h"
#include "engine/s3/object_steps.h"
#include "engine/serverless/encoding.h"
#include "engine/wire/json.h"

namespace perdure::clouds {
namespace {

using serverless::parse_object;
using serverless::text_member;

constexpr std::size_t chunk_unit_bytes =
    256 * 1024;  // All chunks but the last are multiples of it.
constexpr int resume_incomplete = 308;

// What a 404 means depends on what the request names.
enum class Resource { bucket, object, upload };

// The statuses are those of "HTTP status and error codes for JSON" in Google's reference.
s3::Refusal google_refusal(const s3::Reply& reply, Resource resource, std::string_view token) {
  using Next = s3::Refusal::Next;
  nlohmann::json body = parse_object(reply.body);
  // The errors of a download are plain text.
  const bool is_plain = reply.header("content-type").starts_with("text/") &&
                        !reply.body.contains('<') && !reply.succeeded();
  const std::string message = is_plain ? reply.body.substr(0, reply.body.find('\n'))
                                       : text_member(body["error"], "message");
  const Refusals refusal(reply, s3::printable(message, {token}));
  if (resource == Resource::upload && (reply.status == 404 || reply.status == 410)) {
    return refusal(Next::give_up, Code::failed, "the resumable upload no longer exists");
  }
  switch (reply.status) {
    case resume_incomplete:
      if (resource != Resource::upload) break;
      return refusal(Next::retry, Code::failed, "the service has not stored the chunk");
    case 400:
      if (!message.contains("MD5")) break;
      return refusal(Next::retry, Code::failed, "the request did not arrive intact");
    case 401:
      return refusal(Next::new_credentials, Code::invalid, "the access token was rejected",
                     "check the Google credentials");
    case 403:
      return refusal(Next::give_up, Code::invalid, "access is denied",
                     "grant roles/storage.objectUser on the bucket, and on Compute Engine the "
                     "access scope devstorage.read_write");
    case 404:
      if (resource == Resource::object)
        return refusal(Next::give_up, Code::not_found, "no such object");
      return refusal(Next::give_up, Code::invalid, "the bucket does not exist",
                     "create it, or correct its name or the endpoint");
    case 409: return refusal(Next::retry, Code::failed, "another request is changing the object");
    case 412:
      // A policy of the organization, such as one that demands a KMS key, has this status too.
      if (reply.body.contains("orgPolicyConstraintFailed") || message.contains("constraint")) break;
      return refusal(Next::give_up, Code::conflict, "the condition of the write does not hold");
    default: break;
  }
  return refusal.by_status(!message.empty());
}

std::string generation_in(const s3::Reply& reply) {
  return reply.succeeded() ? text_member(parse_object(reply.body), "generation") : "";
}

bool has_generation(const s3::Reply& reply) { return !generation_in(reply).empty(); }

// How many bytes of a resumable upload the service has stored.
std::uint64_t stored_bytes(const s3::Reply& reply) {
  const std::string range = reply.header("range");  // "bytes=0-262143"
  const auto last = number_in(std::string_view(range).substr(range.find('-') + 1));
  return reply.status == resume_incomplete && last ? *last + 1 : 0;
}

// Generation 0 stands for a missing object. An etag that is no generation becomes 1, which no
// object has, so that the test of a bucket's conditions still reaches the service.
std::string generation_to_match(const io::PutIf& condition) {
  if (condition.kind == io::PutIf::Kind::absent) return "0";
  return std::to_string(
      std::max<std::int64_t>(number_in<std::int64_t>(condition.etag).value_or(1), 1));
}

class GoogleBucket final : public Bucket {
 public:
  GoogleBucket(const s3::Context& context, Location location, s3::CredentialCache::Fetch fetch,
               s3::Options options)
      : Bucket(context, "gs", std::move(location), std::move(fetch), options) {}

 private:
  Result<s3::Reply> send_to_object(const s3::Operation& operation, Instant deadline) override {
    const std::string path = objects_path("") + "/" + s3::uri_encode(name_of(operation.key));
    Result<s3::Reply> reply = send(Resource::object, path, operation, deadline);
    // Only the wording of a 404 tells a missing object from a missing bucket. If it is not the
    // known one, a listing decides.
    if (!reply && reply.error().code == Code::not_found &&
        !reply.error().detail.contains("HTTP 404 No such object")) {
      TRY_VOID(list_names(name_of(operation.key), "", "", deadline));
    }
    return reply;
  }

  s3::Operation download(std::string_view key) const override {
    return {.method = "GET", .key = key, .query = {{"alt", "media"}}};
  }

  std::string etag_of(const s3::Reply& download) const override {
    return download.header("x-goog-generation");
  }

  Result<Version> current_version(std::string_view key, Instant deadline) override {
    TRY(reply, send_to_object({.method = "GET", .key = key, .accepts = has_generation}, deadline));
    nlohmann::json object = parse_object(reply.body);
    return Version{.etag = text_member(object, "generation"),
                   .write_id = text_member(object["metadata"], "perdure-write")};
  }

  Result<std::string> upload(Write& write, std::string_view bytes,
                             const io::PutIf& condition) override {
    const std::string boundary = "perdure-" + write.id;  // too random to occur in `bytes`
    const std::string next_part = "--" + boundary + "\r\nContent-Type: application/";
    const std::string end = "\r\n--" + boundary + "--\r\n";
    std::string body = next_part + "json\r\n\r\n" + metadata_of(write, md5_of(bytes)) + "\r\n" +
                       next_part + "octet-stream\r\n\r\n";
    body.reserve(body.size() + bytes.size() + end.size());
    body.append(bytes).append(end);
    s3::Operation operation = {
        .method = "POST",
        .key = write.key,
        .query = {{"uploadType", "multipart"}, {"name", name_of(write.key)}},
        .headers = {{"content-type", "multipart/related; boundary=" + boundary}},
        .body = body,
        .accepts = has_generation};
    if (condition.kind != io::PutIf::Kind::always) {
      operation.query["ifGenerationMatch"] = generation_to_match(condition);
    }
    TRY(reply, send(Resource::bucket, objects_path("/upload"), operation, write.deadline,
                    &write.in_doubt));
    return generation_in(reply);
  }

  Result<void> upload_parts(Write& write, std::uint64_t size, const Source& source) override {
    const auto session_of = [](const s3::Reply& reply) {
      return s3::parse_url(reply.header("location"), "").value_or(s3::Endpoint()).path;
    };
    const std::string metadata = metadata_of(write, "");
    TRY(started, send(Resource::bucket, objects_path("/upload"),
                      {.method = "POST",
                       .key = write.key,
                       .query = {{"uploadType", "resumable"}, {"name", name_of(write.key)}},
                       .headers = {{"content-type", "application/json"},
                                   {"x-upload-content-length", std::to_string(size)}},
                       .body = metadata,
                       .accepts =
                           [&](const s3::Reply& reply) {
                             return reply.succeeded() && !session_of(reply).empty();
                           }},
                      write.deadline));
    // The session's host is not used, so that the token goes only to the configured endpoint.
    const std::string session = session_of(started);
    const std::uint64_t chunk_bytes =
        std::max<std::size_t>(options().part_bytes / chunk_unit_bytes, 1) * chunk_unit_bytes;
    std::string chunk;
    for (std::uint64_t at = 0; at < size; at += chunk.size()) {
      TRY_VOID(s3::fill_part(chunk, std::min(chunk_bytes, size - at), source));
      TRY_VOID(upload_chunk(write, session, chunk, at, size));
    }
    return {};
  }

  // The service may store only the start of a chunk. It ignores bytes that it already has.
  Result<void> upload_chunk(Write& write, const std::string& session, std::string_view chunk,
                            std::uint64_t at, std::uint64_t size) {
    const std::uint64_t end = at + chunk.size();
    const bool is_last = end == size;
    const auto accepts = [&](const s3::Reply& reply) {
      if (reply.succeeded()) return is_last && has_generation(reply);
      const std::uint64_t stored = stored_bytes(reply);
      return stored > at && stored <= end && stored < size;
    };
    while (at < end) {
      const std::string range = "bytes " + std::to_string(at) + "-" + std::to_string(end - 1) +
                                "/" + std::to_string(size);
      TRY(reply, send(Resource::upload, session,
                      {.method = "PUT",
                       .key = write.key,
                       .headers = {{"content-range", range}},
                       .body = chunk.substr(chunk.size() - (end - at)),
                       .accepts = accepts},
                      write.deadline, is_last ? &write.in_doubt : nullptr));
      at = reply.succeeded() ? end : stored_bytes(reply);
    }
    return {};
  }

  Result<Page> list_names(const std::string& prefix, const std::string& after,
                          std::string_view token, Instant deadline) override {
    nlohmann::json listing;
    const auto is_listing = [&](const s3::Reply& reply) {
      listing = wire::json_from_text<nlohmann::json>(reply.body).value_or(nlohmann::json());
      return reply.succeeded() && text_member(listing, "kind") == "storage#objects";
    };
    s3::Operation operation = {.method = "GET",
                               .query = {{"prefix", prefix},
                                         {"maxResults", "1000"},
                                         {"fields", "kind,nextPageToken,items(name)"}},
                               .accepts = is_listing};
    if (!after.empty()) operation.query["startOffset"] = after;
    if (!token.empty()) operation.query["pageToken"] = token;
    TRY_VOID(send(Resource::bucket, objects_path(""), operation, deadline));
    Page page = {.keys = {}, .next = text_member(listing, "nextPageToken")};
    for (const nlohmann::json& item : listing["items"])
      page.keys.push_back(text_member(item, "name"));
    return page;
  }

  std::string objects_path(const char* api) const {
    return location().endpoint.path + api + "/storage/v1/b/" + location().bucket + "/o";
  }

  static std::string metadata_of(const Write& write, const std::string& md5) {
    nlohmann::json object = {{"contentType", "application/octet-stream"}};
    object["metadata"]["perdure-write"] = write.id;
    if (!md5.empty()) object["md5Hash"] = md5;
    return object.dump();
  }

  Result<s3::Reply> send(Resource resource, const std::string& path, const s3::Operation& operation,
                         Instant deadline, bool* in_doubt = nullptr) {
    const auto prepare = [&](const s3::Credentials& credentials, WallTime /*now*/) {
      io::Request request = {
          .method = std::string(operation.method), .target = path, .headers = operation.headers};
      if (!operation.query.empty()) request.target += "?" + s3::encode_query(operation.query);
      if (!credentials.secret.empty()) {
        request.headers.push_back({"authorization", "Bearer " + credentials.secret});
      }
      return s3::Attempt{location().endpoint, std::move(request), [&](const s3::Reply& reply) {
                           return google_refusal(reply, resource, credentials.secret);
                         }};
    };
    return retry(operation, prepare, deadline, in_doubt);
  }
};

}  // namespace

std::unique_ptr<io::Objects> make_google_bucket(const s3::Context& context, Location location,
                                                s3::CredentialCache::Fetch fetch,
                                                s3::Options options) {
  return std::make_unique<GoogleBucket>(context, std::move(location), std::move(fetch), options);
}

}  // namespace perdure::clouds

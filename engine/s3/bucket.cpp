#include "engine/s3/bucket.h"

#include <algorithm>
#include <utility>

#include "engine/base/percent.h"
#include "engine/s3/object_steps.h"
#include "engine/s3/xml.h"

namespace perdure::s3 {
namespace {

constexpr std::uint64_t parts_max = 10'000;  // a limit of S3

constexpr const char* write_id_header = "x-amz-meta-perdure-write";

io::Header binary_content() { return {"content-type", "application/octet-stream"}; }

std::function<bool(const Reply&)> is_document(std::string_view root) {
  return [root](const Reply& reply) { return reply.succeeded() && Xml(reply.body).root() == root; };
}

}  // namespace

Bucket::Bucket(const Context& context, Location location, CredentialCache::Fetch fetch,
               Options options)
    : context_(context),
      options_(options),
      client_(context, std::move(location), std::move(fetch), options.retry) {}

Result<std::optional<Bucket::Version>> Bucket::current_version(std::string_view key,
                                                               Instant deadline) {
  const auto accepts = [](const Reply& reply) { return has_etag(reply) || reply.status == 404; };
  TRY(reply, client_.send({.method = "HEAD", .key = key, .accepts = accepts}, deadline));
  if (reply.status == 404) return std::nullopt;
  return Version{.etag = unquoted_etag(reply), .write_id = reply.header(write_id_header)};
}

Result<std::string> Bucket::put(std::string_view key, std::string_view bytes, io::PutIf condition,
                                Instant deadline) {
  TRY_VOID(check_key(client_.location().prefix, key));
  Operation operation = {.method = "PUT",
                         .key = key,
                         .headers = {binary_content()},
                         .body = bytes,
                         .accepts = has_etag};
  if (condition.kind != io::PutIf::Kind::always) {
    return put_conditionally(std::move(operation), condition, deadline);
  }
  TRY(reply, client_.send(operation, deadline));
  return unquoted_etag(reply);
}

Result<std::string> Bucket::put_conditionally(Operation operation, const io::PutIf& condition,
                                              Instant deadline) {
  const bool on_etag = condition.kind == io::PutIf::Kind::etag;
  const std::string what = "PUT " + client_.url_of(operation.key) + ": ";
  const auto conflict = [&] {
    return fail(Code::conflict, what + (on_etag ? "the object has changed" : "the object exists"));
  };
  // A service would ignore an empty If-Match, and take "*" to match any version.
  if (on_etag && (condition.etag.empty() || condition.etag == "*")) return conflict();
  const std::string write_id = new_write_id(context_.random);
  operation.headers.push_back({write_id_header, write_id});
  operation.headers.push_back({on_etag ? "if-match" : "if-none-match", "*"});

  bool in_doubt = false;
  for (bool quoted = quote_etags_;; quoted = false) {
    if (on_etag) {
      operation.headers.back().value = quoted ? '"' + condition.etag + '"' : condition.etag;
    }
    const Result<Reply> reply = client_.send(operation, deadline, &in_doubt);
    if (reply) {
      if (on_etag && !quoted) quote_etags_ = false;
      return unquoted_etag(*reply);
    }
    // If-Match on a missing key returns 404.
    const Code code = reply.error().code;
    if (code != Code::conflict && code != Code::not_found) return std::unexpected(reply.error());
    const bool may_be_the_quotes = on_etag && quoted;
    if (!in_doubt && !may_be_the_quotes) return conflict();

    TRY(current, current_version(operation.key, deadline));
    if (current && current->write_id == write_id) return current->etag;
    if (may_be_the_quotes && current && current->etag == condition.etag) continue;
    if (!in_doubt) return conflict();
    return fail(Code::failed, what +
                                  "a reply was lost and another writer has changed the object, "
                                  "so it is unknown whether this write came first");
  }
}

Result<io::Object> Bucket::get(std::string_view key, Instant deadline) {
  TRY_VOID(check_key(client_.location().prefix, key));
  TRY(reply, client_.send({.method = "GET",
                           .key = key,
                           .reply_bytes_max = options_.read_bytes_max,
                           .accepts = has_etag},
                          deadline));
  std::string etag = unquoted_etag(reply);
  return io::Object{.bytes = std::move(reply.body), .etag = std::move(etag)};
}

Result<std::string> Bucket::get_range(std::string_view key, std::uint64_t at, std::size_t size,
                                      Instant deadline) {
  TRY_VOID(check_key(client_.location().prefix, key));
  return read_range({.method = "GET", .key = key, .reply_bytes_max = options_.read_bytes_max}, at,
                    size, has_etag,
                    [&](const Operation& operation) { return client_.send(operation, deadline); });
}

Result<io::Objects::Page> Bucket::list_page(std::string_view prefix, std::string_view after,
                                            std::string_view token, Instant deadline) {
  const std::string& base = client_.location().prefix;
  const std::string wanted = base + std::string(prefix);
  // XML cannot carry every byte of a key, so the service is asked to escape them.
  Operation operation = {
      .method = "GET",
      .query = {{"list-type", "2"}, {"encoding-type", "url"}, {"prefix", wanted}},
      .accepts = is_document("ListBucketResult")};
  if (!token.empty()) {
    operation.query["continuation-token"] = token;
  } else if (!after.empty()) {
    operation.query["start-after"] = base + std::string(after);
  }
  Result<Reply> reply = client_.send(operation, deadline);
  if (!reply && reply.error().code == Code::not_found) {
    return fail(Code::invalid, "cannot list " + client_.url_of(prefix) +
                                   ": the service took the bucket's name for a key; remove the "
                                   "bucket's name from the endpoint");
  }
  if (!reply) return std::unexpected(reply.error());
  const Xml page(reply->body);
  const bool escaped = page.text("EncodingType") == "url";
  std::vector<std::string> keys;
  for (std::string& key : page.texts("Contents", "Key")) {
    if (escaped) key = form_decode(key);
    // A web console may have created an empty object with the name of the prefix.
    if (key.starts_with(wanted) && key != base) keys.push_back(key.substr(base.size()));
  }
  if (!std::ranges::is_sorted(keys)) std::ranges::sort(keys);
  if (page.text("IsTruncated") != "true") return Page{.keys = std::move(keys), .next = {}};
  std::string next = page.text("NextContinuationToken");
  if (next.empty() || next == token) {
    return fail(Code::failed, "cannot list " + client_.url_of(prefix) +
                                  ": the service truncated the list and gave no way to continue");
  }
  return Page{.keys = std::move(keys), .next = std::move(next)};
}

Result<std::vector<std::string>> Bucket::list(std::string_view prefix, Instant deadline) {
  return list_all_pages(*this, prefix, client_.url_of(prefix), options_.listed_keys_max, deadline);
}

Result<void> Bucket::remove(std::string_view key, Instant deadline) {
  TRY_VOID(check_key(client_.location().prefix, key));
  const Result<Reply> reply = client_.send({.method = "DELETE", .key = key}, deadline);
  if (!reply && reply.error().code != Code::not_found) return std::unexpected(reply.error());
  if (reply && reply->header("x-amz-delete-marker") == "true" &&
      !std::exchange(is_versioned_, true)) {
    context_.trace.event(io::Level::warn, "s3.bucket.versioned",
                         {{"why",
                           "deleted objects stay in the bucket unless a lifecycle rule expires "
                           "noncurrent versions; see docs/user/object-storage.md"}});
  }
  return {};
}

Result<void> Bucket::put_stream(std::string_view key, std::uint64_t size, const Source& source,
                                Instant deadline) {
  TRY_VOID(check_key(client_.location().prefix, key));
  if (size > object_bytes_max) {
    return fail(Code::invalid, "cannot upload " + client_.url_of(key) + ": it exceeds 5 TiB");
  }
  if (size <= options_.part_bytes) {
    std::string bytes;
    TRY_VOID(fill_part(bytes, size, source));
    TRY_VOID(put(key, bytes, {}, deadline));
    return {};
  }
  const std::string write_id = new_write_id(context_.random);
  const auto has_upload_id = [](const Reply& reply) {
    return reply.succeeded() && !Xml(reply.body).text("UploadId").empty();
  };
  TRY(created, client_.send({.method = "POST",
                             .key = key,
                             .query = {{"uploads", ""}},
                             .headers = {binary_content(), {write_id_header, write_id}},
                             .accepts = has_upload_id},
                            deadline));
  const std::string upload_id = Xml(created.body).text("UploadId");
  Result<void> done = upload_parts(key, upload_id, write_id, size, source, deadline);
  if (!done) abort_upload(key, upload_id);
  return done;
}

Result<void> Bucket::upload_parts(std::string_view key, const std::string& upload_id,
                                  const std::string& write_id, std::uint64_t size,
                                  const Source& source, Instant deadline) {
  const std::uint64_t part_bytes =
      std::max<std::uint64_t>(options_.part_bytes, (size + parts_max - 1) / parts_max);
  std::vector<std::string> etags;
  std::string part;
  for (std::uint64_t at = 0; at < size; at += part.size()) {
    TRY_VOID(fill_part(part, std::min(part_bytes, size - at), source));
    const Query query = {{"partNumber", std::to_string(etags.size() + 1)}, {"uploadId", upload_id}};
    TRY(reply, client_.send({.method = "PUT",
                             .key = key,
                             .query = query,
                             .headers = {binary_content()},
                             .body = part,
                             .accepts = has_etag},
                            deadline));
    etags.push_back(reply.header("etag"));
  }

  const std::string document = completion_document(etags);
  bool in_doubt = false;
  const Result<Reply> completed =
      client_.send({.method = "POST",
                    .key = key,
                    .query = {{"uploadId", upload_id}},
                    .headers = {{"content-type", "application/xml"}},
                    .body = document,
                    .accepts = is_document("CompleteMultipartUploadResult")},
                   deadline, &in_doubt);
  if (completed) return {};
  if (in_doubt) {
    // If an earlier attempt completed the upload, the last one found none to complete.
    const auto current = current_version(key, deadline);
    if (current && *current && (*current)->write_id == write_id) return {};
  }
  return std::unexpected(completed.error());
}

void Bucket::abort_upload(std::string_view key, const std::string& upload_id) {
  // The calling fiber may have been cancelled, and could then not wait for a reply.
  io::Group group(context_.fibers);
  group.start("s3.abort", [&] {
    const auto accepts = [](const Reply& reply) {
      return reply.succeeded() || reply.status == 404;
    };
    const Result<Reply> aborted = client_.send(
        {.method = "DELETE", .key = key, .query = {{"uploadId", upload_id}}, .accepts = accepts},
        context_.fibers.now() + options_.abort_timeout);
    if (aborted) return;
    context_.trace.event(io::Level::warn, "s3.upload.not_aborted",
                         {{"why", aborted.error().detail}});
  });
  group.join();
}

}  // namespace perdure::s3

#include "engine/clouds/azure_bucket.h"

#include <algorithm>
#include <utility>

#include "engine/clouds/azure_credentials.h"
#include "engine/s3/object_steps.h"
#include "engine/s3/xml.h"
#include "engine/serverless/encoding.h"
#include "engine/wire/base64.h"
#include "engine/wire/time_text.h"

namespace perdure::clouds {
namespace {

// The first version whose listing marks the directories of a hierarchical namespace.
constexpr const char* azure_api_version = "2020-10-02";
constexpr std::uint64_t blocks_max = 50'000;                             // a limit of Azure
constexpr const char* azure_write_id_header = "x-ms-meta-perdurewrite";  // Azure allows no '-'.

// The codes are those of "Common REST API error codes" and "Blob Storage error codes".
s3::Refusal azure_refusal(const s3::Reply& reply, const s3::Credentials& credentials,
                          WallTime now) {
  using Next = s3::Refusal::Next;
  const s3::Xml xml(reply.body);
  std::string code = reply.header("x-ms-error-code");
  if (code.empty() && xml.root() == "Error") code = xml.text("Code");
  const auto code_in = [&](std::initializer_list<std::string_view> codes) {
    return std::ranges::find(codes, code) != codes.end();
  };
  std::string message = xml.text("Message");
  message.resize(std::min(message.find('\n'), message.size()));  // Then come an id and the time.
  const Refusals refusal(
      reply, s3::printable(message.empty() ? code : code + ": " + message, {credentials.secret}));

  if (code == "BlobNotFound") return refusal(Next::give_up, Code::not_found, "no such object");
  if (code_in({"ContainerNotFound", "ContainerBeingDeleted"})) {
    return refusal(Next::give_up, Code::invalid, "the container does not exist",
                   "create it, or correct its name or the account");
  }
  // A lease that an operator has taken also causes a 412, and is no conflict.
  if (code_in({"ConditionNotMet", "BlobAlreadyExists"})) {
    return refusal(Next::give_up, Code::conflict, "the condition of the write does not hold");
  }
  if (code == "Md5Mismatch") {
    return refusal(Next::retry, Code::failed, "the request did not arrive intact");
  }
  if (code == "InvalidBlockList") {
    return refusal(Next::give_up, Code::failed, "another write has discarded the uploaded blocks");
  }
  if (code == "BlobArchived") {
    return refusal(Next::give_up, Code::invalid, "the object is in the archive tier",
                   "rehydrate it, and exclude the prefix from archiving");
  }
  // This detail is not shown, because it quotes the request's signature.
  if (xml.text("AuthenticationErrorDetail").contains("date header")) {
    return refusal(Next::give_up, Code::invalid,
                   "this machine's clock says " + wire::instant_text(now, 0, "Z") +
                       ", which is too far from the service's",
                   "synchronize the clock");
  }
  if (reply.status == 401 || code_in({"AuthenticationFailed", "InvalidAuthenticationInfo"})) {
    return refusal(Next::new_credentials, Code::invalid, "the credentials were rejected",
                   azure_advice(credentials));
  }
  if (reply.status == 403) {
    return refusal(
        Next::give_up, Code::invalid, "access is denied",
        azure_advice(credentials) + ", and that the account's firewall admits this machine");
  }
  return refusal.by_status(!code.empty());
}

// All blocks of a blob need ids of one length, and those of two uploads must differ.
std::string block_id(const std::string& write_id, std::uint64_t number) {
  std::string id;
  wire::append_base64(id, s3::sha256_hex(write_id + "/" + std::to_string(number)).substr(0, 36));
  return id;
}

class AzureBucket final : public Bucket {
 public:
  AzureBucket(const s3::Context& context, Location location, s3::CredentialCache::Fetch fetch,
              s3::Options options)
      : Bucket(context, "az", std::move(location), std::move(fetch), options) {}

 private:
  Result<s3::Reply> send_to_object(const s3::Operation& operation, Instant deadline) override {
    return send(operation, deadline);
  }

  s3::Operation download(std::string_view key) const override {
    return {.method = "GET", .key = key};
  }

  std::string etag_of(const s3::Reply& download) const override {
    return s3::unquoted_etag(download);
  }

  Result<Version> current_version(std::string_view key, Instant deadline) override {
    TRY(reply, send({.method = "HEAD", .key = key, .accepts = s3::has_etag}, deadline));
    return Version{.etag = etag_of(reply), .write_id = reply.header(azure_write_id_header)};
  }

  Result<std::string> upload(Write& write, std::string_view bytes,
                             const io::PutIf& condition) override {
    s3::Operation operation = {
        .method = "PUT",
        .key = write.key,
        .headers = {{"x-ms-blob-type", "BlockBlob"}, {azure_write_id_header, write.id}},
        .body = bytes,
        .accepts = s3::has_etag};
    if (condition.kind == io::PutIf::Kind::absent) {
      operation.headers.push_back({"if-none-match", "*"});
    } else if (condition.kind == io::PutIf::Kind::etag) {
      // The service would ignore an empty etag, and take "*" to match any version.
      const bool is_version = !condition.etag.empty() && condition.etag != "*";
      operation.headers.push_back({"if-match", '"' + (is_version ? condition.etag : "0x0") + '"'});
    }
    TRY(reply, send(operation, write.deadline, &write.in_doubt));
    return etag_of(reply);
  }

  Result<void> upload_parts(Write& write, std::uint64_t size, const Source& source) override {
    const std::uint64_t block_bytes =
        std::max<std::uint64_t>(options().part_bytes, (size + blocks_max - 1) / blocks_max);
    std::string list = R"(<?xml version="1.0" encoding="utf-8"?><BlockList>)", block;
    for (std::uint64_t at = 0; at < size; at += block.size()) {
      TRY_VOID(s3::fill_part(block, std::min(block_bytes, size - at), source));
      const std::string id = block_id(write.id, at / block_bytes);
      TRY_VOID(send({.method = "PUT",
                     .key = write.key,
                     .query = {{"comp", "block"}, {"blockid", id}},
                     .body = block},
                    write.deadline));
      list += "<Latest>" + id + "</Latest>";
    }
    list += "</BlockList>";
    TRY_VOID(send({.method = "PUT",
                   .key = write.key,
                   .query = {{"comp", "blocklist"}},
                   .headers = {{azure_write_id_header, write.id}},
                   .body = list,
                   .accepts = s3::has_etag},
                  write.deadline, &write.in_doubt));
    return {};
  }

  // This version of the API cannot start a listing after a name.
  Result<Page> list_names(const std::string& prefix, const std::string& /*after*/,
                          std::string_view token, Instant deadline) override {
    s3::Operation operation = {
        .method = "GET",
        .query = {{"restype", "container"}, {"comp", "list"}, {"maxresults", "1000"}},
        .accepts = [](const s3::Reply& reply) {
          return reply.succeeded() && s3::Xml(reply.body).root() == "EnumerationResults";
        }};
    if (!prefix.empty()) operation.query["prefix"] = prefix;
    if (!token.empty()) operation.query["marker"] = token;
    TRY(reply, send(operation, deadline));
    const s3::Xml xml(reply.body);
    std::vector<std::string> names = xml.texts("Blob", "Name", "Blobs");
    const std::vector<std::string> types = xml.texts("Blob", "Properties/ResourceType", "Blobs");
    Page page = {.keys = {}, .next = xml.text("NextMarker")};
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (types[i] != "directory") page.keys.push_back(std::move(names[i]));
    }
    return page;
  }

  Result<s3::Reply> send(const s3::Operation& operation, Instant deadline,
                         bool* in_doubt = nullptr) {
    io::Request base = {.method = std::string(operation.method),
                        .target = location().endpoint.path + "/" + location().bucket,
                        .headers = operation.headers};
    if (!operation.key.empty()) base.target += "/" + s3::encode_path(name_of(operation.key));
    base.headers.push_back({"x-ms-version", azure_api_version});
    if (const std::string md5 = operation.body.empty() ? "" : md5_of(operation.body);
        !md5.empty()) {
      base.headers.push_back({"content-md5", md5});
    }
    const auto prepare = [&](const s3::Credentials& credentials, WallTime now) {
      io::Request request = base;
      authorize(request, operation.query, operation.body.size(), location().account, credentials,
                now);
      return s3::Attempt{location().endpoint, std::move(request),
                         [&credentials, now](const s3::Reply& reply) {
                           return azure_refusal(reply, credentials, now);
                         }};
    };
    return retry(operation, prepare, deadline, in_doubt);
  }
};

}  // namespace

std::unique_ptr<io::Objects> make_azure_bucket(const s3::Context& context, Location location,
                                               s3::CredentialCache::Fetch fetch,
                                               s3::Options options) {
  return std::make_unique<AzureBucket>(context, std::move(location), std::move(fetch), options);
}

}  // namespace perdure::clouds

#include "engine/s3/client.h"

#include <utility>

namespace perdure::s3 {
namespace {

// PutObject and CreateMultipartUpload. S3 refuses the headers of encryption on a part.
bool creates_object(const Operation& operation) {
  return operation.method == "PUT" ? operation.query.empty() : operation.query.contains("uploads");
}

void request_encryption(io::Headers& headers, const Encryption& encryption) {
  if (encryption.algorithm.empty()) return;
  headers.push_back({"x-amz-server-side-encryption", encryption.algorithm});
  if (encryption.kms_key.empty()) return;
  headers.push_back({"x-amz-server-side-encryption-aws-kms-key-id", encryption.kms_key});
}

}  // namespace

Client::Client(const Context& context, Location location, CredentialCache::Fetch fetch,
               RetryPolicy policy)
    : context_(context),
      location_(std::move(location)),
      retrier_(context, std::move(fetch), policy),
      region_(location_.region.empty() ? "us-east-1" : location_.region) {}

std::string Client::url_of(std::string_view key) const {
  return "s3://" + location_.bucket + "/" + location_.prefix + std::string(key);
}

Result<Reply> Client::send(const Operation& operation, Instant deadline, bool* in_doubt) {
  const auto pause = [&] { context_.fibers.yield(); };
  const std::string body_sha256 = sha256_hex(operation.body, pause);
  // A bucket with Object Lock requires a checksum, and this is the one that every service knows.
  const std::string body_md5 = operation.method == "PUT" ? md5_base64(operation.body, pause) : "";
  const Encryption* const encryption = creates_object(operation) ? &location_.encryption : nullptr;
  const auto prepare = [&](const Credentials& credentials, WallTime now) {
    const Endpoint endpoint = bucket_endpoint(location_, region_);
    io::Request request = {.method = std::string(operation.method),
                           .target = endpoint.path,
                           .authority = endpoint.authority,
                           .headers = operation.headers};
    if (!operation.key.empty()) {
      request.target += "/" + encode_path(location_.prefix) + encode_path(operation.key);
    }
    if (request.target.empty()) request.target = "/";
    if (!operation.query.empty()) request.target += "?" + encode_query(operation.query);
    if (!body_md5.empty()) request.headers.push_back({"content-md5", body_md5});
    if (encryption != nullptr) request_encryption(request.headers, *encryption);
    sign(request, body_sha256, credentials, region_, now);
    // Another fiber may change region_ before the reply arrives.
    auto refused = [&, region = region_, now](const Reply& reply) {
      return refusal_of(reply, {credentials, region, now, encryption});
    };
    return Attempt{endpoint, std::move(request), std::move(refused)};
  };
  return retrier_.send(operation, url_of(operation.key), prepare, deadline, in_doubt);
}

Refusal Client::refusal_of(const Reply& reply, const Signed& request) {
  Refusal refusal = interpret(reply, request);
  // A region that the operator has set is never overridden.
  if (refusal.next == Refusal::Next::other_region && location_.region.empty() &&
      !refusal.region.empty()) {
    region_ = refusal.region;
    refusal.next = Refusal::Next::retry;
  }
  return refusal;
}

}  // namespace perdure::s3

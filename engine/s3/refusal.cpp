#include "engine/s3/refusal.h"

#include <algorithm>

#include "engine/s3/endpoint.h"
#include "engine/s3/xml.h"
#include "engine/wire/time_text.h"

namespace perdure::s3 {
namespace {

// S3 does not say which condition of a policy has denied a request. AWS says whether one has.
std::string advice_on_denial(const Encryption* encryption, bool is_explicit) {
  std::string permissions =
      "allow s3:ListBucket, s3:GetObject, s3:PutObject, s3:DeleteObject and "
      "s3:AbortMultipartUpload for these credentials, and kms:GenerateDataKey and "
      "kms:Decrypt if the bucket has a KMS key";
  if (encryption == nullptr) return permissions;
  const std::string policy =
      encryption->algorithm.empty()
          ? "if a policy demands server-side encryption, set AWS_SERVER_SIDE_ENCRYPTION, and "
            "AWS_SSE_KMS_KEY_ID if it demands a key"
          : "check that the policies accept AWS_SERVER_SIDE_ENCRYPTION=" + encryption->algorithm +
                (encryption->kms_key.empty() ? " without" : " with this") + " AWS_SSE_KMS_KEY_ID";
  return policy + "; otherwise " +
         (is_explicit ? "find the Deny statement that matches" : permissions);
}

}  // namespace

// The error codes are those of "Error responses" in the S3 API Reference, and those that Ceph and
// MinIO add for quotas.
Refusal interpret(const Reply& reply, const Signed& request) {
  using Next = Refusal::Next;
  const Xml xml(reply.body);
  const std::string code = xml.root() == "Error" ? xml.text("Code") : "";
  const auto code_in = [&](std::initializer_list<std::string_view> codes) {
    return std::ranges::find(codes, code) != codes.end();
  };
  std::string response = "HTTP " + std::to_string(reply.status);
  if (!code.empty()) {
    const std::string message = xml.text("Message");
    response += " " + printable(message.empty() ? code : code + ": " + message,
                                {request.credentials.secret, request.credentials.session_token});
  }
  const auto refusal = [&](Next next, Code ours, const std::string& cause,
                           const std::string& advice = "") {
    std::string detail = cause + " (" + response + ")";
    if (!advice.empty()) detail += "; " + advice;
    return Refusal{.next = next, .error = {ours, std::move(detail)}};
  };

  if (code == "NoSuchKey") return refusal(Next::give_up, Code::not_found, "no such object");
  if (code == "NoSuchBucket") {
    return refusal(Next::give_up, Code::invalid, "the bucket does not exist",
                   "create it, or correct its name or the endpoint");
  }
  if (code == "NoSuchUpload") {
    return refusal(Next::give_up, Code::failed, "the multipart upload no longer exists");
  }
  if (reply.status == 412) {
    return refusal(Next::give_up, Code::conflict, "the condition of the write does not hold");
  }
  if (reply.status == 507 ||
      code_in({"QuotaExceeded", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded"})) {
    return refusal(Next::give_up, Code::full, "the bucket is full",
                   "free some space or raise its quota");
  }
  if (code == "RequestTimeTooSkewed") {
    const std::string theirs = printable(reply.header("date"));
    return refusal(Next::give_up, Code::invalid,
                   "this machine's clock says " + wire::instant_text(request.time, 0, "Z") +
                       ", which is too far from the service's" +
                       (theirs.empty() ? "" : ", " + theirs),
                   "synchronize the clock");
  }

  std::string region = reply.header("x-amz-bucket-region");
  if (region.empty()) region = xml.text("Region");
  if (!is_region(region) || region == request.region) region.clear();
  const bool redirected = reply.status >= 300 && reply.status < 400;
  if (code_in({"PermanentRedirect", "IllegalLocationConstraintException", "InvalidRegion"}) ||
      (!region.empty() && (redirected || reply.status == 400))) {
    Refusal wrong = refusal(
        Next::other_region, Code::invalid,
        "the bucket is not in region " + std::string(request.region),
        "set AWS_REGION or the URL's region option to " + (region.empty() ? "its region" : region));
    wrong.region = region;
    return wrong;
  }

  if (code_in({"InvalidAccessKeyId", "SignatureDoesNotMatch"})) {
    return refusal(Next::new_credentials, Code::invalid, "the credentials were rejected",
                   code == "InvalidAccessKeyId" ? "check the access key id and the endpoint"
                                                : "check the secret access key");
  }
  if (code_in({"ExpiredToken", "InvalidToken", "TokenRefreshRequired"})) {
    return refusal(Next::new_credentials, Code::invalid, "the session token is expired or invalid",
                   "renew the credentials");
  }
  // The response to a HEAD has no body, so only its status hints at expired or rotated credentials.
  if (reply.status == 400 && reply.body.empty()) {
    return refusal(Next::new_credentials, Code::invalid, "the request was refused without a reason",
                   "check the credentials and the endpoint");
  }
  if (reply.status == 401 || reply.status == 403) {
    return refusal(
        reply.body.empty() ? Next::new_credentials : Next::give_up, Code::invalid,
        "access is denied",
        advice_on_denial(request.encryption, xml.text("Message").contains("explicit deny")));
  }

  if (reply.status == 429 || code_in({"SlowDown", "KMS.ThrottlingException"})) {
    return refusal(Next::retry, Code::failed, "the service limits the request rate");
  }
  if (reply.status == 400 && code.starts_with("KMS.")) {
    return refusal(Next::give_up, Code::invalid, "the KMS key is unusable",
                   "check that AWS_SSE_KMS_KEY_ID, or else the bucket's default key, is an enabled "
                   "key in the bucket's region");
  }
  if (code_in({"ConditionalRequestConflict", "OperationAborted", "ConcurrentModification"})) {
    return refusal(Next::retry, Code::failed, "another request is changing the object");
  }
  if (reply.status == 408 ||
      code_in({"RequestTimeout", "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch"})) {
    return refusal(Next::retry, Code::failed, "the request did not arrive intact");
  }
  if (reply.status == 501) {
    return refusal(Next::give_up, Code::invalid, "the service does not support the request",
                   "it must implement conditional writes, multipart uploads and ListObjectsV2");
  }
  // CompleteMultipartUpload sends its status before it knows the outcome.
  if (reply.status >= 500 || (reply.succeeded() && !code.empty())) {
    return refusal(Next::retry_in_doubt, Code::failed, "the service failed");
  }
  if (reply.succeeded()) {
    return refusal(Next::retry_in_doubt, Code::failed, "the response is incomplete or not from S3");
  }
  if (code.empty()) {
    return refusal(Next::give_up, Code::invalid, "the response is not from an S3 service",
                   "check the endpoint");
  }
  return refusal(Next::give_up, Code::invalid, "the request was refused");
}

}  // namespace perdure::s3

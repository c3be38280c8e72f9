// Translates between an HTTP exchange and the payloads of Lambda's Invoke API. Pure.
//
// The SDKs' Lambda handlers use the format of API Gateway's proxy integration:
//
//     {"path", "httpMethod", "headers", "body", "isBase64Encoded"}
//     {"statusCode", "headers", "body", "isBase64Encoded"}
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "engine/io/http.h"
#include "engine/s3/round_trip.h"
#include "engine/s3/signature.h"

namespace perdure::serverless {

inline constexpr std::size_t lambda_payload_bytes_max = 6u << 20;  // AWS's limit, each way

std::string lambda_event(const io::Request& request, std::string_view body);

struct FunctionResponse {
  enum class Outcome { returned, throttled, credentials_rejected, failed };
  Outcome outcome = Outcome::returned;
  io::Response head;  // Has io::cloud_error_header unless the function returned.
  std::string body = {};
  bool zstd = false;  // `body` is compressed.
};

// A response that the platform gives in the function's place.
FunctionResponse platform_failure(int status, std::string why);

// Interprets Lambda's reply. No message contains a secret of `credentials`.
FunctionResponse function_response(s3::Reply reply, const s3::Credentials& credentials);

}  // namespace perdure::serverless

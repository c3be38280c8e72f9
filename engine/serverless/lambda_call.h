// One invocation of a Lambda function, which looks like an HTTP call in request-response mode.
//
//     write() ... finish()   response()                                      read() ...
//     collect the body ────► compress, sign, send ──► wait ──► decode ─────► decompress
//
// The call never retries: the function may have run. What the platform refuses becomes a response
// with io::cloud_error_header, so the caller treats its status like that of an HTTP deployment.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "engine/io/http.h"
#include "engine/s3/context.h"
#include "engine/s3/endpoint.h"
#include "engine/s3/signature.h"
#include "engine/serverless/buffer_budget.h"

namespace perdure::serverless {

inline constexpr std::size_t lambda_body_bytes_max = 128u << 20;  // uncompressed, each way

struct LambdaInvocation {
  std::string arn, region;
  s3::Endpoint endpoint;
  s3::Credentials credentials;
  std::function<void()> reject_credentials;
  io::Request request;
  bool zstd = false;
  std::size_t compression_threshold_bytes = 0;
};

// `context` and `budget` must outlive the call.
std::unique_ptr<io::HttpCall> lambda_call(const s3::Context& context, BufferBudget& budget,
                                          LambdaInvocation invocation);

}  // namespace perdure::serverless

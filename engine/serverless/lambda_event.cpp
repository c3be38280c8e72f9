#include "engine/serverless/lambda_event.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/serverless/encoding.h"
#include "engine/wire/base64.h"
#include "engine/wire/json.h"

namespace perdure::serverless {
namespace {

using Outcome = FunctionResponse::Outcome;

std::string ascii_lower(std::string text) {
  for (char& c : text) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return text;
}

std::string_view advice_for(int status) {
  switch (status) {
    case 403: return "; check the credentials, and that they allow lambda:InvokeFunction";
    case 404: return "; check the ARN, and that this version is published";
    case 429: return "; raise the function's concurrency, or limit this deployment's";
    default: return "";
  }
}

// Lambda did not run the function.
FunctionResponse refusal_of(const s3::Reply& reply, const s3::Credentials& credentials) {
  const nlohmann::json error = parse_object(reply.body);
  std::string type = reply.header("x-amzn-errortype");
  type.resize(std::min(type.find(':'), type.size()));
  std::string message = text_member(error, "message");
  if (message.empty()) message = text_member(error, "Message");
  const std::string said = type + (type.empty() || message.empty() ? "" : ": ") + message;
  // From a deployment, 415 would mean that it lacks the protocol version.
  FunctionResponse response =
      platform_failure(reply.status == 415 ? 400 : reply.status,
                       "Lambda refused the call with HTTP " + std::to_string(reply.status) +
                           s3::printable(said.empty() ? "" : " " + said,
                                         {credentials.secret, credentials.session_token}) +
                           std::string(advice_for(reply.status)));
  if (reply.status == 429) response.outcome = Outcome::throttled;
  if (type.starts_with("ExpiredToken") || type == "UnrecognizedClientException" ||
      type == "InvalidSignatureException") {
    response.outcome = Outcome::credentials_rejected;
  }
  if (std::string after = reply.header("retry-after"); !after.empty()) {
    response.head.headers.push_back({"retry-after", std::move(after)});
  }
  return response;
}

// The function crashed, timed out, or returned too much.
FunctionResponse crash_of(const nlohmann::json& error) {
  const std::string type = text_member(error, "errorType");
  const std::string message = text_member(error, "errorMessage");
  const std::string said = type + (type.empty() || message.empty() ? "" : ": ") + message;
  return platform_failure(
      500, "the Lambda function failed: " + (said.empty() ? "see its log" : s3::printable(said)));
}

FunctionResponse malformed(std::string_view what) {
  return platform_failure(500, "the Lambda function's response " + std::string(what) +
                                   "; its handler must be the Lambda handler of a Restate SDK");
}

}  // namespace

std::string lambda_event(const io::Request& request, std::string_view body) {
  std::map<std::string_view, std::string> headers;
  for (const io::Header& header : request.headers) {
    std::string& value = headers[header.name];
    value.append(value.empty() ? "" : ", ").append(header.value);
  }
  std::string event = R"({"path":)";
  wire::append_json(event, request.target);
  event += R"(,"httpMethod":)";
  wire::append_json(event, request.method);
  event += R"(,"headers":{)";
  for (const auto& [name, value] : headers) {
    if (!event.ends_with('{')) event += ',';
    wire::append_json(event, name);
    event += ':';
    wire::append_json(event, value);
  }
  event += R"(},"isBase64Encoded":true,"body":")";
  event.reserve(event.size() + (body.size() / 3 * 4) + 8);
  wire::append_base64(event, body);
  event += R"("})";
  return event;
}

FunctionResponse platform_failure(int status, std::string why) {
  return {.outcome = Outcome::failed,
          .head = {.status = status,
                   .headers = {{std::string(io::cloud_error_header), std::move(why)}}}};
}

FunctionResponse function_response(s3::Reply reply, const s3::Credentials& credentials) {
  if (!reply.succeeded()) return refusal_of(reply, credentials);
  nlohmann::json payload = parse_object(std::exchange(reply.body, {}));
  if (!reply.header("x-amz-function-error").empty()) return crash_of(payload);

  const nlohmann::json& status = payload["statusCode"];
  if (!status.is_number_unsigned() || status < 100 || status > 599) {
    return malformed("has no valid 'statusCode'");
  }
  FunctionResponse response = {.head = {.status = status.get<int>(), .headers = {}}};
  const nlohmann::json& headers = payload["headers"];
  if (!headers.is_null() && !headers.is_object()) return malformed("has invalid 'headers'");
  for (const auto& [spelled, given] : headers.items()) {
    const nlohmann::json& value = given.is_array() && !given.empty() ? given.front() : given;
    std::string name = ascii_lower(spelled);
    if (value.is_structured() || value.is_null() || name == io::cloud_error_header) continue;
    std::string text = s3::printable(value.is_string() ? value.get<std::string>() : value.dump());
    if (name != "content-encoding") {
      response.head.headers.push_back({std::move(name), std::move(text)});
      continue;
    }
    std::erase(text, ' ');
    response.zstd = ascii_lower(text) == "zstd";
    if (!response.zstd && ascii_lower(text) != "identity") {
      return malformed("has the unknown content-encoding '" + text + "'");
    }
  }
  nlohmann::json& body = payload["body"];
  if (body.is_null()) return response;
  if (!body.is_string()) return malformed("has a 'body' that is not a string");
  response.body = std::move(body.get_ref<std::string&>());
  if (payload["isBase64Encoded"] != true) return response;
  Result<std::string> decoded = wire::decode_base64(response.body);
  if (!decoded) return malformed("has a 'body' that is not base64");
  response.body = std::move(*decoded);
  return response;
}

}  // namespace perdure::serverless

#include "engine/registry/discovery.h"

#include <algorithm>
#include <array>

#include "engine/base/query_string.h"
#include "engine/io/media_type.h"
#include "engine/wire/response_text.h"
#include "engine/wire/time_text.h"

namespace perdure::registry {
namespace {

constexpr std::array<std::string_view, 5> manifest_types = {
    "application/vnd.restate.endpointmanifest.v1+json",
    "application/vnd.restate.endpointmanifest.v2+json",
    "application/vnd.restate.endpointmanifest.v3+json",
    "application/vnd.restate.endpointmanifest.v4+json",
    "application/vnd.restate.endpointmanifest.v5+json"};

std::string accepted() {
  std::string all;
  for (const std::string_view type : manifest_types) {
    all.append(all.empty() ? "" : ", ").append(type);
  }
  return all;
}

bool is_from_gateway(int status) { return status >= 502 && status <= 504; }

bool may_pass(int status) {
  return status == 408 || status == 429 || status == 500 || is_from_gateway(status);
}

// These say that they speak newer versions than they do.
bool is_too_old(std::string_view sdk) {
  constexpr std::string_view typescript = "restate-sdk-typescript/1.";
  if (!sdk.starts_with(typescript)) return false;
  const std::string_view minor = sdk.substr(typescript.size());
  return minor.starts_with("0.") || minor.starts_with("1.") || minor.starts_with("2.");
}

struct Parts {
  std::string scheme, authority, path, query;
};
Parts parts_of(const std::string& uri) {
  if (wire::is_lambda(uri)) return {.authority = uri, .path = "/"};
  const std::size_t colon = uri.find("://");
  CHECK(colon != std::string::npos);  // normalised
  const std::size_t slash = uri.find('/', colon + 3);
  CHECK(slash != std::string::npos);
  const std::size_t question = std::min(uri.find('?'), uri.size());
  return {.scheme = uri.substr(0, colon),
          .authority = uri.substr(colon + 3, slash - colon - 3),
          .path = uri.substr(slash, question - slash),
          .query = uri.substr(question)};
}

// Compression is not negotiated yet.
std::optional<io::CloudTarget> cloud_target_of(const Address& address) {
  const wire::CloudAccess& cloud = address.cloud;
  if (wire::is_lambda(address.uri)) return io::CloudTarget{.identity = cloud.assume_role_arn};
  if (!cloud.google) return std::nullopt;
  return io::CloudTarget{.kind = io::CloudTarget::Kind::google_id_token,
                         .identity = cloud.google->impersonate_service_account,
                         .audience = cloud.google->audience};
}

// The version of HTTP can be the cause only once there is a connection.
const char* advice_after(const Address& address, const Error& error) {
  if (error.code != Code::failed || !address.uri.starts_with("http:") || address.cloud.google)
    return "";
  if (error.detail.contains("cannot connect to "))
    return " (check that the service is running, and that this server can reach that host and "
           "port)";
  return address.http == wire::UsedHttp::http2
             ? " (if the deployment supports only HTTP/1.1, register it with use_http_11; if it "
               "uses TLS, with https://)"
             : " (if the deployment supports only HTTP/2, register it without use_http_11; if it "
               "uses TLS, with https://)";
}

std::string excerpt_of(const Address& address, std::string_view said) {
  return wire::masked_excerpt(said, address.uri, address.additional_headers);
}

std::string quoted_body(const Address& address, std::string_view body) {
  const std::string text = excerpt_of(address, body);
  return text.empty() ? "" : " Body: " + text;
}

std::string why_status(const Address& address, const io::Response& head) {
  std::string why = "got status code '" + std::to_string(head.status) + "'.";
  if (head.status == 404) {
    why +=
        " Make sure the provided URI has the correct path where the Restate SDK endpoint is "
        "mounted.";
  }
  if (const std::string* location = io::find_header(head.headers, "location")) {
    why += " It redirects to '" + excerpt_of(address, *location) +
           "'. Redirects are not followed: register the final address, without /discover.";
  }
  if (const std::string* challenge = io::find_header(head.headers, "www-authenticate"))
    why += " WWW-Authenticate: " + excerpt_of(address, *challenge) + ".";
  return why;
}

}  // namespace

OrSchemaError<Declared> Discovery::discover(Address address) {
  const Instant begun = fibers_.now();
  Duration pause = options_.pause;
  for (int tried = 1;; ++tried) {
    const Result<Answer> answer = ask_either(address, begun + options_.answer_within);
    if (!worth_another_try(answer, tried, fibers_.now() + pause - begun)) {
      if (answer) return understand(address, *answer);
      return refuse(500, "META0003", why_unreachable(address, answer.error()));
    }
    if (!fibers_.sleep_until(fibers_.now() + pause)) {
      return refuse(500, "META0003",
                    "discovery of '" + with_masked_query(address.uri) + "' was cancelled");
    }
    pause = std::min(pause * 2, options_.pause_max);
  }
}

// `elapsed` is the time from the first try to the next one.
bool Discovery::worth_another_try(const Result<Answer>& answer, int tried, Duration elapsed) const {
  if (elapsed >= options_.answer_within) return false;
  if (!answer) {
    const Code code = answer.error().code;
    return tried < options_.tries && code != Code::cancelled && code != Code::invalid;
  }
  if (is_from_gateway(answer->head.status) && elapsed < options_.gateway_wait) return true;
  return tried < options_.tries && may_pass(answer->head.status);
}

std::string Discovery::why_unreachable(const Address& address, const Error& error) const {
  const std::string start = "error when calling '" + with_masked_query(address.uri) + "': ";
  if (error.code == Code::timed_out) {
    const auto limit =
        std::chrono::duration_cast<std::chrono::milliseconds>(options_.answer_within);
    return start + "no response within " + wire::duration_text(limit) + " (--discovery-timeout)";
  }
  return start + error.detail + advice_after(address, error);
}

// Only the handshake's verdict counts. Any other failure may pass, and says nothing about HTTP/2.
Result<Discovery::Answer> Discovery::ask_either(Address& address, Instant deadline) {
  Result<Answer> answer = ask(address, deadline);
  if (answer || answer.error().code != Code::conflict) return answer;
  Address older = address;
  older.http = wire::UsedHttp::http1;
  TRY(another, ask(older, deadline));
  if (!may_pass(another.head.status)) address = std::move(older);
  return std::move(another);
}

Result<Discovery::Answer> Discovery::ask(const Address& address, Instant deadline) {
  Parts parts = parts_of(address.uri);
  io::Request request{.method = "GET",
                      .target = parts.path + "discover" + parts.query,
                      .authority = parts.authority};
  request.headers.push_back({.name = "accept", .value = accepted()});
  request.headers.push_back({.name = "x-restate-cluster-name", .value = options_.cluster_name});
  for (const wire::KeyValue& header : address.additional_headers) {
    if (header.key == "host") {
      request.authority = header.value;
    } else {
      request.headers.push_back({.name = header.key, .value = header.value});
    }
  }
  parts.path.pop_back();  // Without its last slash, it names the pool that invocations will use.
  const io::HttpTarget target{.scheme = std::move(parts.scheme),
                              .authority = std::move(parts.authority),
                              .version = address.http == wire::UsedHttp::http1
                                             ? io::HttpVersion::http1
                                             : io::HttpVersion::http2,
                              .deployment = parts.path + parts.query,
                              .cloud = cloud_target_of(address)};
  TRY(call, http_.call(target, std::move(request), deadline));
  call->finish();
  TRY(head, call->response(deadline));
  Answer answer{.head = std::move(head)};
  for (;;) {
    TRY(piece, call->read(deadline));
    if (piece.empty()) return answer;
    if (answer.body.size() + piece.size() > options_.manifest_bytes_max) {
      return fail(Code::invalid, "the manifest is larger than " +
                                     std::to_string(options_.manifest_bytes_max) + " bytes");
    }
    answer.body += piece;
  }
}

OrSchemaError<Declared> Discovery::understand(const Address& address, const Answer& answer) const {
  const int status = answer.head.status;
  if (status < 200 || status > 299) {
    if (const std::string* reason = io::find_header(answer.head.headers, io::cloud_error_header)) {
      return refuse(500, "META0003",
                    "error when calling '" + with_masked_query(address.uri) + "': " + *reason);
    }
    return refuse(500, "META0003",
                  why_status(address, answer.head) + quoted_body(address, answer.body));
  }
  const std::string* type = io::find_header(answer.head.headers, "content-type");
  const std::string expected = "Expected one of '\"" + accepted() + "\"'";
  if (!type) {
    return refuse(500, "META0013",
                  "received a bad response from the SDK: No content type header was specified. " +
                      expected + " content type." + quoted_body(address, answer.body));
  }
  if (std::ranges::find(manifest_types, io::media_type_of(*type)) == manifest_types.end()) {
    return refuse(500, "META0013",
                  "received a bad response from the SDK: Bad content type header: \"" + *type +
                      "\". " + expected + quoted_body(address, answer.body));
  }
  auto manifest = manifest_from_json(answer.body);
  if (!manifest) return std::unexpected(manifest.error());
  const std::string* sdk = io::find_header(answer.head.headers, "x-restate-server");
  if (sdk && is_too_old(*sdk)) {
    return refuse(500, "META0012",
                  "unsupported service protocol versions: '" + *sdk +
                      "' uses only versions that this runtime does not support. Please upgrade the "
                      "SDK and try registering again.");
  }
  const bool is_lambda = wire::is_lambda(address.uri);
  if (is_lambda && manifest->mode == wire::ProtocolMode::bidi_stream) {
    return refuse(500, "META0015",
                  "the function asks for a bidirectional stream, which Lambda does not offer; use "
                  "the Lambda handler of its SDK");
  }
  wire::CloudAccess cloud = address.cloud;
  cloud.zstd = is_lambda && manifest->lambda_zstd;
  return Declared{.uri = address.uri,
                  .manifest = std::move(*manifest),
                  .http = address.http,
                  .sdk_version = sdk ? *sdk : std::string(),
                  .additional_headers = address.additional_headers,
                  .cloud = std::move(cloud)};
}

}  // namespace perdure::registry

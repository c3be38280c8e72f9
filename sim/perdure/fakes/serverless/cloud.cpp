#include "sim/perdure/fakes/serverless/cloud.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "engine/base/percent.h"
#include "engine/io/random.h"
#include "engine/serverless/encoding.h"
#include "engine/wire/base64.h"
#include "engine/wire/ids.h"
#include "engine/wire/time_text.h"
#include "sim/framework/world/guests.h"

namespace perdure::sim {
namespace {

constexpr std::uint16_t cloud_api_port = 9000, own_service_port = 9001, other_service_port = 9002;
constexpr Duration cloud_transfer_max = std::chrono::seconds(20);
constexpr std::size_t cloud_body_bytes_max = 8 << 20;
constexpr const char* cloud_region = "eu-west-1";
constexpr const char* invoker_role = "arn:aws:iam::2:role/invoker";
constexpr const char* invoker_account = "invoker@example.test";
constexpr const char* node_identity = "node";

s3::Endpoint cloud_api(std::string path) {
  return {.scheme = "http",
          .authority = fmt::format("{}:{}", Cloud::host, cloud_api_port),
          .path = std::move(path)};
}

std::string service_origin(std::uint16_t port) {
  return fmt::format("http://{}:{}", Cloud::host, port);
}

std::string header_or_empty(const io::Headers& headers, std::string_view name) {
  const std::string* const value = io::find_header(headers, name);
  return value != nullptr ? *value : "";
}

std::string bearer_in(const io::Request& request, std::string_view name) {
  const std::string value = header_or_empty(request.headers, name);
  return value.starts_with("Bearer ") ? value.substr(value.find(' ') + 1) : "";
}

// Of a query or a form.
std::string form_field(const std::string& form, const std::string& name) {
  const std::size_t at = form.find(name + "=");
  if (at == std::string::npos) return "";
  const std::size_t from = at + name.size() + 1;
  return percent_decode(form.substr(from, form.find('&', from) - from));
}

template <class Stream>
Result<std::string> whole_body(Stream& stream, Instant deadline) {
  for (std::string body;;) {
    TRY(piece, stream.read(deadline));
    if (piece.empty()) return body;
    body += piece;
  }
}

Result<std::string> decompressed(std::string bytes) {
  serverless::Decompressor decompressor(std::move(bytes), cloud_body_bytes_max);
  for (std::string body;;) {
    TRY(piece, decompressor.next());
    if (piece.empty()) return body;
    body += piece;
  }
}

io::Response lambda_refusal(int status, std::string type) {
  return {.status = status, .headers = {{"x-amzn-errortype", std::move(type)}}};
}

}  // namespace

std::array<std::string, 4> Cloud::deployments() {
  return {fmt::format(R"("arn":"arn:aws:lambda:{}:1:function:plain:1")", cloud_region),
          fmt::format(R"("arn":"arn:aws:lambda:{}:2:function:zstd:$LATEST","assume_role_arn":"{}")",
                      cloud_region, invoker_role),
          fmt::format(R"("uri":"{}","auth":{{"GoogleIdToken":{{}}}})",
                      service_origin(own_service_port)),
          fmt::format(R"("uri":"{}","auth":{{"GoogleIdToken":{{"audience":"{}",)"
                      R"("impersonate_service_account":"{}"}}}})",
                      service_origin(other_service_port), service_origin(own_service_port),
                      invoker_account)};
}

void Cloud::start(Experiment& experiment, Options options) {
  experiment_ = &experiment;
  options_ = options;
  Host& machine = experiment.universe().add_host({.name = std::string(host), .helper = true});
  machine.start(on_shard_0([this](io::World& world) {
    std::vector<std::unique_ptr<io::HttpServer>> servers;
    for (const std::uint16_t port : {cloud_api_port, own_service_port, other_service_port}) {
      auto server = world.http.serve(
          fmt::format("0.0.0.0:{}", port), {},
          [this, &world, port](io::Exchange& exchange) { serve(world, exchange, port); });
      if (server) servers.push_back(std::move(*server));
    }
    (void)world.fibers.sleep_until(io::never);
  }));
}

void Cloud::revoke_all() {
  for (auto& [token, grant] : grants_) grant.revoked = true;
}

Result<serverless::AwsSetup> Cloud::aws(std::uint32_t /*shard*/, const std::string& /*region*/) {
  return serverless::AwsSetup{.source = s3::ContainerRole{.url = cloud_api("/agent")},
                              .lambda = cloud_api("/lambda"),
                              .sts = cloud_api("/sts")};
}

Result<serverless::GoogleSetup> Cloud::google(std::uint32_t /*shard*/) {
  serverless::GoogleSetup setup = {.source = serverless::MetadataServer{cloud_api("")},
                                   .iam = cloud_api("/iam")};
  if (options_.has_key_file) {
    setup.source = serverless::ServiceAccountKey{
        .email = node_identity,
        .token_url = cloud_api("/oauth"),
        .sign = [](std::string_view content) { return s3::sha256_hex(content); }};
  }
  return setup;
}

bool Cloud::is_unlucky(io::World& world, std::string_view fault) {
  if (world.random.below(fault, 300) >= options_.fault_percent) return false;
  experiment_->universe().recorder.count(fault, 1);
  return true;
}

void Cloud::serve(io::World& world, io::Exchange& exchange, std::uint16_t port) {
  Result<std::string> body = whole_body(exchange, world.fibers.now() + cloud_transfer_max);
  if (!body) return;
  if (is_unlucky(world, "cloud.unavailable")) {
    return exchange.respond(lambda_refusal(503, "ServiceException"), "");
  }
  Message reply = answer({world, exchange.request(), std::move(*body)}, port);
  if (is_unlucky(world, "cloud.delayed")) {
    const auto delay = std::chrono::milliseconds(world.random.below("cloud.delay", 12'000));
    if (!world.fibers.sleep_until(world.fibers.now() + delay)) return;
  }
  if (!is_unlucky(world, "cloud.cut_off")) {
    return exchange.respond(std::move(reply.head), std::move(reply.body));
  }
  exchange.start(std::move(reply.head));
  (void)exchange.write(reply.body.substr(0, reply.body.size() / 2),
                       world.fibers.now() + cloud_transfer_max);
  exchange.reset();
}

Cloud::Message Cloud::answer(const Visit& visit, std::uint16_t port) {
  if (port != cloud_api_port) return call_service(visit, port);
  const std::string& target = visit.request.target;
  if (target.starts_with("/lambda/")) return invoke_function(visit);
  if (target == "/agent" || target == "/sts/") return issue_aws_credentials(visit);
  return issue_google_token(visit);
}

// Every token looks like a JWT. For AWS, it is the session token, and the keys derive from it.
std::string Cloud::issue(const Visit& visit, std::string identity) {
  const auto expires =
      std::chrono::floor<std::chrono::seconds>(visit.world.clock.wall() + options_.lifetime);
  const std::string claims = fmt::format(R"({{"exp":{}}})", expires.time_since_epoch().count());
  const std::string token = fmt::format("e30.{}.{}", wire::base64url(claims), grants_.size());
  grants_[token] = {.identity = std::move(identity), .expires = expires};
  return token;
}

bool Cloud::admits(const Visit& visit, const std::string& token, const std::string& identity) {
  const std::string& target = visit.request.target;
  const auto found = grants_.find(token);
  if (found == grants_.end()) {
    report("cloud-unauthenticated", target + " has no credentials that were issued");
    return false;
  }
  const Grant& grant = found->second;
  if (grant.identity != identity) {
    report("cloud-wrong-identity",
           fmt::format("{} has credentials of '{}', not '{}'", target, grant.identity, identity));
  }
  const bool expired = visit.world.clock.wall() >= grant.expires;
  if (expired && forbids_expired_) {
    report("cloud-credentials-expired", target + " has expired credentials of " + identity);
  }
  return !expired && !grant.revoked;
}

// This uses the server's own signer. tests/e2e checks that one against another implementation.
bool Cloud::admits_signed(const Visit& visit, std::string_view service,
                          const std::string& identity) {
  const io::Request& request = visit.request;
  const std::string token = header_or_empty(request.headers, "x-amz-security-token");
  const std::string date = header_or_empty(request.headers, "x-amz-date");
  const auto digits = [&](std::size_t at, std::size_t size) {
    return date.size() >= at + size ? std::stoi(date.substr(at, size)) : 0;
  };
  using namespace std::chrono;
  const WallTime signed_at = sys_days(year(digits(0, 4)) / digits(4, 2) / digits(6, 2)) +
                             hours(digits(9, 2)) + minutes(digits(11, 2)) + seconds(digits(13, 2));
  io::Request again = {
      .method = request.method,
      .target = request.target,
      .authority = request.authority,
      .headers = {{"content-type", header_or_empty(request.headers, "content-type")}}};
  s3::sign_for(service, again, s3::sha256_hex(visit.body), {"key", "secret-" + token, token},
               cloud_region, signed_at);
  if (again.headers.back().value != header_or_empty(request.headers, "authorization")) {
    report("cloud-unauthenticated", request.target + " has a wrong signature");
  }
  return admits(visit, token, identity);
}

Cloud::Message Cloud::issue_aws_credentials(const Visit& visit) {
  const bool assumes = visit.request.target == "/sts/";
  if (assumes && (!admits_signed(visit, "sts", node_identity) ||
                  form_field(visit.body, "ExternalId") != external_id)) {
    return {{.status = 403}, "<ErrorResponse><Error><Code>Denied</Code></Error></ErrorResponse>"};
  }
  const std::string token =
      issue(visit, assumes ? form_field(visit.body, "RoleArn") : node_identity);
  const std::string expiry = wire::instant_text(grants_.at(token).expires, 0, "Z");
  if (!assumes) {
    return {{},
            fmt::format(R"({{"AccessKeyId":"key","SecretAccessKey":"secret-{0}","Token":"{0}",)"
                        R"("Expiration":"{1}"}})",
                        token, expiry)};
  }
  return {{},
          fmt::format("<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>key"
                      "</AccessKeyId><SecretAccessKey>secret-{0}</SecretAccessKey><SessionToken>{0}"
                      "</SessionToken><Expiration>{1}</Expiration></Credentials></AssumeRoleResult>"
                      "</AssumeRoleResponse>",
                      token, expiry)};
}

Cloud::Message Cloud::issue_google_token(const Visit& visit) {
  const std::string& target = visit.request.target;
  const auto json_of = [&](const char* name, std::string identity) {
    return Message{{}, fmt::format(R"({{"{}":"{}"}})", name, issue(visit, std::move(identity)))};
  };
  const std::string own = std::string(node_identity) + " for ";
  if (target.contains("/identity?"))
    return {{}, issue(visit, own + form_field(target, "audience"))};
  if (target.ends_with("/token")) return json_of("access_token", own + "IAM");
  if (target == "/oauth") {
    const std::string assertion = form_field(visit.body, "assertion");
    const std::size_t from = assertion.find('.') + 1;
    const std::string claims =
        wire::base64url_decode(assertion.substr(from, assertion.rfind('.') - from)).value_or("");
    const std::string audience =
        serverless::text_member(serverless::parse_object(claims), "target_audience");
    return audience.empty() ? json_of("access_token", own + "IAM")
                            : json_of("id_token", own + audience);
  }
  if (!admits(visit, bearer_in(visit.request, "authorization"), own + "IAM")) {
    return {{.status = 401}};
  }
  const std::size_t from = target.rfind('/') + 1;
  return json_of("token",
                 percent_decode(target.substr(from, target.rfind(':') - from)) + " for " +
                     serverless::text_member(serverless::parse_object(visit.body), "audience"));
}

Cloud::Message Cloud::invoke_function(const Visit& visit) {
  const bool zstd = visit.request.target.contains("zstd");
  if (!admits_signed(visit, "lambda", zstd ? invoker_role : node_identity)) {
    return {lambda_refusal(403, "ExpiredTokenException")};
  }
  if (is_unlucky(visit.world, "cloud.throttled")) {
    return {lambda_refusal(429, "TooManyRequestsException")};
  }
  nlohmann::json event = serverless::parse_object(visit.body);
  io::Request request = {.method = serverless::text_member(event, "httpMethod"),
                         .target = serverless::text_member(event, "path")};
  for (const auto& [name, value] : event["headers"].items()) {
    request.headers.push_back({name, value.get<std::string>()});
  }
  Result<std::string> body = wire::decode_base64(serverless::text_member(event, "body"));
  const bool is_compressed = header_or_empty(request.headers, "content-encoding") == "zstd";
  if (body && is_compressed) body = decompressed(std::move(*body));
  const bool is_due =
      zstd && body && !body->empty() && body->size() >= options_.compression_threshold_bytes;
  if (!body || is_compressed != is_due) {
    report("cloud-compression", visit.request.target + " has a body in the wrong encoding");
    return {lambda_refusal(400, "InvalidRequestContentException")};
  }
  const bool compresses = header_or_empty(request.headers, "accept-encoding") == "zstd" &&
                          visit.world.random.below("cloud.compresses", 2) == 0;
  Message result = forward(visit.world, std::move(request), *body, zstd);
  if (result.head.status == 502 || is_unlucky(visit.world, "cloud.function_crashed")) {
    return {{.headers = {{"x-amz-function-error", "Unhandled"}}}, R"({"errorType":"Crash"})"};
  }
  nlohmann::json response = {{"statusCode", result.head.status}, {"isBase64Encoded", true}};
  for (const io::Header& header : result.head.headers) {
    response["headers"][header.name] = header.value;
  }
  if (compresses) {
    result.body = *serverless::compress(result.body, cloud_body_bytes_max, [] {});
    response["headers"]["Content-Encoding"] = "zstd";
  }
  std::string encoded;
  wire::append_base64(encoded, result.body);
  response["body"] = std::move(encoded);
  return {{}, response.dump()};
}

Cloud::Message Cloud::call_service(const Visit& visit, std::uint16_t port) {
  const std::string identity =
      fmt::format("{} for {}", port == own_service_port ? node_identity : invoker_account,
                  service_origin(own_service_port));
  if (!admits(visit, bearer_in(visit.request, "x-serverless-authorization"), identity)) {
    return {{.status = 401}};
  }
  return forward(visit.world, visit.request, visit.body, false);
}

// Nothing streams here, so a manifest is changed to say that, and whether `zstd` is offered.
Cloud::Message Cloud::forward(io::World& world, io::Request request, std::string_view body,
                              bool zstd) {
  const Instant deadline = world.fibers.now() + cloud_transfer_max;
  const bool is_discovery = request.target == "/discover";
  const auto exchange = [&]() -> Result<Message> {
    TRY(call, world.http.call({.scheme = "http", .authority = "handlers:9080"}, std::move(request),
                              deadline));
    if (!body.empty()) TRY_VOID(call->write(body, deadline));
    call->finish();
    TRY(head, call->response(deadline));
    TRY(bytes, whole_body(*call, deadline));
    return Message{std::move(head), std::move(bytes)};
  };
  Message reply = exchange().value_or(Message{{.status = 502}});
  if (!is_discovery || reply.head.status != 200) return reply;
  nlohmann::json manifest = serverless::parse_object(reply.body);
  manifest["protocolMode"] = "REQUEST_RESPONSE";
  if (zstd) manifest["lambdaCompression"] = "zstd";
  reply.body = manifest.dump();
  return reply;
}

void Cloud::report(std::string check, std::string detail) {
  experiment_->report({.check = std::move(check), .subject = "cloud", .detail = std::move(detail)});
}

}  // namespace perdure::sim

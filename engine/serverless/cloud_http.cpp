#include "engine/serverless/cloud_http.h"

#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "engine/io/peers.h"
#include "engine/serverless/environment.h"
#include "engine/serverless/google_token.h"
#include "engine/serverless/lambda_call.h"
#include "engine/serverless/secret_cache.h"
#include "engine/wire/cloud_access.h"

namespace perdure::serverless {
namespace {

using CallOrError = Result<std::unique_ptr<io::HttpCall>>;

// Applies the deployments' HTTPS proxy to STS and to Google's token services. The metadata services
// use plain HTTP, and are reached directly.
class ProxiedIfSecure final : public io::Http {
 public:
  explicit ProxiedIfSecure(io::Http& http) : http_(http) {}

  Result<std::unique_ptr<io::HttpServer>> serve(std::string_view address, io::HttpLimits limits,
                                                Serve serve) override {
    return http_.serve(address, limits, std::move(serve));
  }
  CallOrError call(const io::HttpTarget& target, io::Request request, Instant deadline) override {
    io::HttpTarget routed = target;
    if (routed.scheme == "https" && !routed.deployment) routed.deployment = "";
    return http_.call(routed, std::move(request), deadline);
  }

 private:
  io::Http& http_;
};

// A call with an ID token. It notices when the token is refused.
class TokenCall final : public io::HttpCall {
 public:
  TokenCall(std::unique_ptr<io::HttpCall> call, std::function<void()> reject_token)
      : call_(std::move(call)), reject_token_(std::move(reject_token)) {}

  Result<io::Response> response(Instant deadline) override {
    Result<io::Response> head = call_->response(deadline);
    if (!head || (head->status != 401 && head->status != 403)) return head;
    if (head->status == 401) reject_token_();
    head->headers.insert(
        head->headers.begin(),
        {std::string(io::cloud_error_header),
         "the deployment refused a request with a Google ID token: HTTP " +
             std::to_string(head->status) +
             "; check the audience, and that the service account has the role roles/run.invoker"});
    return head;
  }

  Result<void> write(std::string_view bytes, Instant deadline) override {
    return call_->write(bytes, deadline);
  }
  Result<void> write_owned(std::string bytes, Instant deadline) override {
    return call_->write_owned(std::move(bytes), deadline);
  }
  std::size_t write_capacity() const override { return call_->write_capacity(); }
  void finish() override { call_->finish(); }
  Result<std::string> read(Instant deadline) override { return call_->read(deadline); }
  bool displaced() const override { return call_->displaced(); }

 private:
  const std::unique_ptr<io::HttpCall> call_;
  const std::function<void()> reject_token_;
};

// For the caller, the time that credentials take is no timeout of the deployment.
std::unexpected<Error> without(std::string_view what, const Error& error) {
  const bool keeps_code = error.code == Code::cancelled || error.code == Code::invalid;
  return fail(
      keeps_code ? error.code : Code::failed,
      "no " + std::string(what) + ": " +
          (error.code == Code::timed_out ? "the issuer did not respond in time" : error.detail));
}

}  // namespace

class CloudHttp::Clients {
 public:
  Clients(const io::World& host, const Options& options)
      : options_(options),
        environment_(*options.environment),
        shard_(host.peers.self().shard),
        http_(host.http),
        proxied_(host.http),
        context_{host.clock, host.fibers, proxied_, host.random, host.trace},
        aws_credentials_(context_),
        google_tokens_(context_),
        budget_(host.fibers, options.buffered_bytes_max) {}

  CallOrError call_lambda(const io::HttpTarget& target, io::Request request, Instant deadline) {
    TRY(region, wire::region_of_function(target.authority));
    const std::string& role = target.cloud->identity;
    const Result<s3::Credentials> credentials =
        role.empty() ? own_credentials(region, deadline) : role_credentials(region, role, deadline);
    if (!credentials) return without("AWS credentials", credentials.error());
    TRY(endpoints, endpoints_in(region));
    environment_.add_identity(request, context_.clock.wall());
    return lambda_call(
        context_, budget_,
        {.arn = target.authority,
         .region = region,
         .endpoint = endpoints.lambda,
         .credentials = *credentials,
         .reject_credentials = [this, name = aws_name(region, role),
                                used = *credentials] { aws_credentials_.reject(name, used); },
         .request = std::move(request),
         .zstd = target.cloud->zstd,
         .compression_threshold_bytes = options_.compression_threshold_bytes});
  }

  CallOrError call_with_token(io::HttpTarget target, io::Request request, Instant deadline) {
    const io::CloudTarget cloud = *std::exchange(target.cloud, std::nullopt);
    const std::string name = cloud.identity + " " + cloud.audience;
    const auto fetch = [this, cloud](Instant until) -> Result<s3::Lease> {
      TRY(setup, environment_.google(shard_));
      return fetch_id_token(context_, setup, cloud.audience, cloud.identity, until);
    };
    const Result<s3::Credentials> token = google_tokens_.get(name, fetch, deadline);
    if (!token) return without("Google ID token", token.error());
    request.headers.push_back({"x-serverless-authorization", "Bearer " + token->secret});
    if (target.scheme != "https") target.deployment.reset();  // A proxy would see the token.
    TRY(call, http_.call(target, std::move(request), deadline));
    return std::make_unique<TokenCall>(
        std::move(call), [this, name, used = *token] { google_tokens_.reject(name, used); });
  }

 private:
  struct Endpoints {
    s3::Endpoint lambda, sts;
  };

  static std::string aws_name(const std::string& region, const std::string& role) {
    return region + " " + role;
  }

  Result<AwsSetup> read_setup(const std::string& region) {
    TRY(setup, environment_.aws(shard_, region));
    if (endpoints_.size() >= SecretCache::entries_max) endpoints_.clear();
    endpoints_[region] = {.lambda = setup.lambda, .sts = setup.sts};
    return std::move(setup);
  }

  Result<Endpoints> endpoints_in(const std::string& region) {
    if (!endpoints_.contains(region)) TRY_VOID(read_setup(region));
    return endpoints_.at(region);
  }

  Result<s3::Credentials> own_credentials(const std::string& region, Instant deadline) {
    const auto fetch = [this, region](Instant until) -> Result<s3::Lease> {
      TRY(setup, read_setup(region));
      return s3::fetch_credentials(context_, setup.source, until);
    };
    return aws_credentials_.get(aws_name(region, ""), fetch, deadline);
  }

  Result<s3::Credentials> role_credentials(const std::string& region, const std::string& role,
                                           Instant deadline) {
    const auto fetch = [this, region, role](Instant until) -> Result<s3::Lease> {
      TRY(own, own_credentials(region, until));
      TRY(endpoints, endpoints_in(region));
      Result<s3::Lease> lease = s3::assume_role(context_,
                                                {.sts = endpoints.sts,
                                                 .region = region,
                                                 .role_arn = role,
                                                 .external_id = options_.external_id},
                                                own, until);
      if (!lease && lease.error().code == Code::invalid) {
        aws_credentials_.reject(aws_name(region, ""), own);
      }
      return lease;
    };
    return aws_credentials_.get(aws_name(region, role), fetch, deadline);
  }

  const Options& options_;
  Environment& environment_;
  const std::uint32_t shard_;
  io::Http& http_;
  ProxiedIfSecure proxied_;
  const s3::Context context_;
  SecretCache aws_credentials_, google_tokens_;
  std::map<std::string, Endpoints> endpoints_;  // by region
  BufferBudget budget_;
};

CloudHttp::CloudHttp(const io::World& host, Options options)
    : host_(host), options_(std::move(options)) {}
CloudHttp::~CloudHttp() = default;

io::World CloudHttp::world() {
  return {.clock = host_.clock,
          .disk = host_.disk,
          .fibers = host_.fibers,
          .http = *this,
          .names = host_.names,
          .objects = host_.objects,
          .peers = host_.peers,
          .random = host_.random,
          .streams = host_.streams,
          .tables = host_.tables,
          .trace = host_.trace};
}

Result<std::unique_ptr<io::HttpServer>> CloudHttp::serve(std::string_view address,
                                                         io::HttpLimits limits, Serve serve) {
  return host_.http.serve(address, limits, std::move(serve));
}

CallOrError CloudHttp::call(const io::HttpTarget& target, io::Request request, Instant deadline) {
  if (!target.cloud) return host_.http.call(target, std::move(request), deadline);
  if (options_.environment == nullptr) {
    return fail(Code::invalid, "this program gives its server no cloud credentials");
  }
  if (!clients_) clients_ = std::make_unique<Clients>(host_, options_);
  if (target.cloud->kind == io::CloudTarget::Kind::lambda) {
    return clients_->call_lambda(target, std::move(request), deadline);
  }
  return clients_->call_with_token(target, std::move(request), deadline);
}

}  // namespace perdure::serverless

#include "net/serverless/cloud_environment.h"

#include <utility>

#include "net/loop/offload.h"
#include "net/serverless/google_config.h"
#include "net/tls/trust.h"

namespace perdure::net {
namespace {

// Runs `job`, which blocks, on a thread of the pool.
template <class Job>
auto off_the_loop(Offload& offload, const Job& job) {
  decltype(job()) result = fail(Code::cancelled, "the process is stopping");
  offload.run([&] { result = job(); });
  return result;
}

}  // namespace

CloudEnvironment::CloudEnvironment(Process& process, std::span<const std::string> variables,
                                   std::shared_ptr<const RequestSigner> signer)
    : process_(process), signer_(std::move(signer)) {
  for (const std::string& variable : variables) {
    const std::size_t equals = variable.find('=');
    if (equals == std::string::npos) continue;
    variables_.emplace(variable.substr(0, equals), variable.substr(equals + 1));
  }
}

Result<serverless::AwsSetup> CloudEnvironment::aws(std::uint32_t shard, const std::string& region) {
  const BucketParts parts = process_.bucket_parts(shard);
  TRY(settings,
      off_the_loop(parts.offload, [&] { return resolve_lambda_settings(variables_, region); }));
  TRY(source,
      off_the_loop(parts.offload, [&] { return find_credential_source(variables_, region); }));
  for (const s3::Endpoint& endpoint : {settings.lambda, settings.sts}) {
    if (settings.ca_bundle.empty() || endpoint.scheme != "https") continue;
    const Result<void> trusted = parts.streams.trust_only(endpoint.authority, settings.ca_bundle);
    if (!trusted) return fail(Code::invalid, trusted.error().detail + "; check AWS_CA_BUNDLE");
  }
  return serverless::AwsSetup{
      .source = std::move(source), .lambda = settings.lambda, .sts = settings.sts};
}

Result<serverless::GoogleSetup> CloudEnvironment::google(std::uint32_t shard) {
  Offload& offload = process_.bucket_parts(shard).offload;
  TRY(setup, off_the_loop(offload, [&] { return find_google_setup(variables_); }));
  if (auto* const key = std::get_if<serverless::ServiceAccountKey>(&setup.source)) {
    key->sign = [&offload, sign = std::move(key->sign)](std::string_view content) {
      return off_the_loop(offload, [&] { return sign(content); });
    };
  }
  return std::move(setup);
}

void CloudEnvironment::add_identity(io::Request& request, WallTime now) {
  if (signer_ != nullptr) signer_->sign(request, now);
}

}  // namespace perdure::net

#include "net/serverless/cloud_environment.h"

#include <utility>

#include "net/objects/off_the_loop.h"
#include "net/serverless/google_config.h"
#include "net/tls/trust.h"

namespace perdure::net {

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
  return load_google_setup(process_.bucket_parts(shard).offload, variables_);
}

void CloudEnvironment::add_identity(io::Request& request, WallTime now) {
  if (signer_ != nullptr) signer_->sign(request, now);
}

}  // namespace perdure::net

// Finds the credentials and endpoints for serverless deployments where the tools of AWS and Google
// look for them. docs/user/serverless.md lists the variables.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "engine/serverless/environment.h"
#include "net/objects/aws_config.h"
#include "net/request_signer.h"
#include "net/world.h"

namespace perdure::net {

// Does no I/O until a serverless deployment is called.
class CloudEnvironment final : public serverless::Environment {
 public:
  // `variables` holds "NAME=value". `signer` may be null.
  CloudEnvironment(Process& process, std::span<const std::string> variables,
                   std::shared_ptr<const RequestSigner> signer);

  Result<serverless::AwsSetup> aws(std::uint32_t shard, const std::string& region) override;
  Result<serverless::GoogleSetup> google(std::uint32_t shard) override;
  void add_identity(io::Request& request, WallTime now) override;

 private:
  Process& process_;
  AwsVariables variables_;
  const std::shared_ptr<const RequestSigner> signer_;
};

}  // namespace perdure::net

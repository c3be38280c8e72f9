// A model of Lambda, STS, a container's credential agent, Google's token services and two Cloud Run
// services. Admitted requests are forwarded whole to the handlers at handlers:9080.
//
// Credentials expire and can be revoked. A request may be throttled, refused, delayed or cut off,
// and a function may crash after it has run. The model also checks its callers:
//
//     cloud-unauthenticated      a request has no credentials, or a wrong signature
//     cloud-wrong-identity       it has those of another role, account or audience
//     cloud-credentials-expired  it has expired ones, although renewals have been working
//     cloud-compression          it is compressed although the function does not offer that, or
//                                is not although it exceeds the threshold
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/io/world.h"
#include "engine/serverless/environment.h"
#include "sim/framework/scenario.h"

namespace perdure::sim {

class Cloud final : public serverless::Environment {
 public:
  static constexpr std::string_view host = "192.168.0.9";  // It may get tokens without TLS.
  static constexpr std::string_view external_id = "simulated";
  static constexpr Duration short_lifetime = std::chrono::seconds(40);

  struct Options {
    std::uint64_t fault_percent = 0;  // of the requests
    Duration lifetime = short_lifetime;
    bool has_key_file = false;  // Otherwise, Google's metadata server issues the tokens.
    std::size_t compression_threshold_bytes = 0;
  };

  // The fields of a registration, without braces: two functions and two services.
  static std::array<std::string, 4> deployments();

  // Adds the host. This object must outlive the experiment.
  void start(Experiment& experiment, Options options);
  void stop_faults() { options_.fault_percent = 0; }
  void forbid_expired_credentials() { forbids_expired_ = true; }
  void revoke_all();

  Result<serverless::AwsSetup> aws(std::uint32_t shard, const std::string& region) override;
  Result<serverless::GoogleSetup> google(std::uint32_t shard) override;
  void add_identity(io::Request& /*request*/, WallTime /*now*/) override {}

 private:
  struct Grant {
    std::string identity;
    WallTime expires;
    bool revoked = false;
  };
  struct Message {
    io::Response head;
    std::string body = {};
  };
  struct Visit {
    io::World& world;
    const io::Request& request;
    std::string body;
  };

  void serve(io::World& world, io::Exchange& exchange, std::uint16_t port);
  bool is_unlucky(io::World& world, std::string_view fault);
  Message answer(const Visit& visit, std::uint16_t port);
  Message issue_aws_credentials(const Visit& visit);
  Message issue_google_token(const Visit& visit);
  Message invoke_function(const Visit& visit);
  Message call_service(const Visit& visit, std::uint16_t port);
  static Message forward(io::World& world, io::Request request, std::string_view body, bool zstd);

  std::string issue(const Visit& visit, std::string identity);
  bool admits(const Visit& visit, const std::string& token, const std::string& identity);
  bool admits_signed(const Visit& visit, std::string_view service, const std::string& identity);
  void report(std::string check, std::string detail);

  Experiment* experiment_ = nullptr;
  Options options_;
  bool forbids_expired_ = false;
  std::map<std::string, Grant> grants_;  // by token
};

}  // namespace perdure::sim

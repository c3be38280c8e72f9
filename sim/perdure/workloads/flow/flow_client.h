// The HTTP requests of the flow workload. Each goes to a node drawn at random.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/wire/invocation.h"
#include "sim/framework/world/host.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {

struct GateRequest {
  wire::Target target;
  std::string steps;  // see gate_handlers.h
  std::string idempotency_key;
  std::string tag = {};
};

// The functions that return a bool return false once the run is over.
class FlowClient {
 public:
  FlowClient(io::World& world, std::vector<Host*> nodes)
      : world_(world), nodes_(std::move(nodes)) {}

  io::World& world() { return world_; }
  std::uint64_t below(std::uint64_t n);
  bool sleep(Duration span);
  bool sleep_up_to(Duration longest);

  // Both repeat the request until it has a lasting response.
  bool send(const GateRequest& request);
  std::optional<Answered> call(const GateRequest& request);

  // One try; returns its status, or 0 without a response.
  int admin(std::string method, std::string target, std::string body = {});
  bool admin_until_done(const std::string& method, const std::string& target,
                        const std::string& body = {});

 private:
  Result<Answered> request_once(std::uint16_t port, Asked asked);
  std::optional<Answered> invoke(const GateRequest& request, std::string_view verb);

  io::World& world_;
  const std::vector<Host*> nodes_;
};

}  // namespace perdure::sim

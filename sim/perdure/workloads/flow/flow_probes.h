// Checks of flow control in a cluster without faults, after the workload has ended. They wait for
// what handlers do, and measure no times.
//
//     flow-limit     more handlers are open than a limit allows
//     flow-unused    fewer are, although more invocations wait: a slot or a permit has leaked
//     flow-fairness  a small tenant waits for a large tenant's handlers, or for its backlog
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "sim/perdure/workloads/flow/flow_client.h"
#include "sim/perdure/workloads/flow/gate_handlers.h"

namespace perdure::sim {

// Each probe returns false if the run is over.
class FlowProbes {
 public:
  // `attempts_max` gives the fewest attempts that any shard has run at once since the probes began.
  FlowProbes(Universe& universe, FlowClient& client, LimitHistory& limits, Gates& gates,
             std::function<std::size_t()> attempts_max)
      : universe_(universe),
        client_(client),
        limits_(limits),
        gates_(gates),
        attempts_max_(std::move(attempts_max)) {}
  FlowProbes(Universe& universe, FlowClient& client, LimitHistory& limits, Gates& gates,
             std::size_t attempts_max)
      : FlowProbes(universe, client, limits, gates, [attempts_max] { return attempts_max; }) {}

  // Sends more blocking invocations than the lowest limit of the target allows.
  bool fill_limit(const wire::Target& target);
  // One tenant sends more blocking invocations than a shard has attempts; others must get through.
  bool overtake_hog();
  // Under a shared limit, small tenants start before a large one has worked off its backlog.
  bool take_turns();

 private:
  std::optional<std::uint32_t> lowest_limit(const wire::Target& target, std::uint64_t since) const;
  bool send(wire::Target target, std::string steps, std::string tag = {});
  bool send_as_small_tenants();
  std::size_t small_tenants_started() const;
  // Returns whether `is_true` held within the time that a handler may block.
  bool wait_until(const std::function<bool()>& is_true);
  bool finish();
  bool report(std::string check, std::string detail);

  Universe& universe_;
  FlowClient& client_;
  LimitHistory& limits_;
  Gates& gates_;
  const std::function<std::size_t()> attempts_max_;
  std::vector<GateRequest> open_;
  std::uint64_t sent_ = 0;
};

}  // namespace perdure::sim

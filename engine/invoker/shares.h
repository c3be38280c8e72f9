// Divides a shard's attempts and their memory between deployments.
//
// Far from the limits, any attempt may begin. Near them, invocations wait in one queue per
// deployment, and the deployment that uses the least goes first. Its services take turns.
//
// A hanging deployment frees nothing, and aborting its attempts could repeat a step's side effect.
// The others therefore get their capacity in one of two ways:
//
//     attempts_max   is never exceeded. If several deployments are registered, one that has
//                    attempts begins another only if a reserve stays free: one slot for every
//                    eight of its own, and at least one for each idle deployment, up to a quarter
//                    of the limit.
//     bytes_max      cannot be reserved, because an attempt's size is unknown until it has begun.
//                    Beyond it, a deployment may begin attempts up to its fair share: the limit
//                    divided by the number of deployments that run or wait.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/usage.h"
#include "engine/invoker/options.h"
#include "engine/wire/ids.h"

namespace perdure::invoker {

// What the whole shard uses, including attempts whose deployment is not known yet.
struct Load {
  std::size_t attempts = 0;
  std::uint64_t bytes = 0;
  std::size_t deployments = 0;  // that are registered and can be called
};

// The deployment that a running attempt counts against, once that is known.
using Slot = std::optional<wire::DeploymentId>;

class Shares {
 public:
  struct Admitted {
    wire::DeploymentId deployment;
    wire::InvocationId invocation;
  };

  explicit Shares(const Options& options) : options_(options) {}

  // True if an attempt may begin, whichever its deployment is.
  bool open_to_all(Load) const;

  void wait(wire::DeploymentId, const wire::InvocationId&);
  // The same, but behind at most `ahead_max` others.
  void wait(wire::DeploymentId, const wire::InvocationId&, std::size_t ahead_max);
  void wait(wire::DeploymentId, std::string_view service, const wire::InvocationId&,
            std::size_t ahead_max);
  // Removes and returns the waiting invocation that may begin next, if any may.
  std::optional<Admitted> admit(Load);
  std::size_t waiting() const { return waiting_; }
  // Moves all waiting invocations to the front of `queue`, and forgets idle deployments.
  void dissolve_into(std::deque<wire::InvocationId>& queue);

  void assign(Slot&, wire::DeploymentId);
  void release(Slot&);
  void change_bytes(wire::DeploymentId, std::uint64_t before, std::uint64_t after);

  // True if the deployment is below its share and has no waiting invocation.
  bool is_modest(wire::DeploymentId) const;

  // The shard's running attempts hold `slots` slots, and all its attempts hold `bytes`.
  void check_invariants(std::size_t slots, std::uint64_t bytes) const;

 private:
  struct Share {
    std::size_t attempts = 0;
    std::uint64_t bytes = 0;
    std::uint64_t last_turn = 0;
    // By service. None is empty, but some invocations may have been stopped since.
    std::map<std::string, std::deque<wire::InvocationId>, std::less<>> queues;
    std::string last_service;

    bool active() const { return attempts > 0 || bytes > 0 || !queues.empty(); }
  };

  std::size_t active_deployments() const;
  std::uint64_t bytes_of(const Share&) const;
  double fraction_used(const Share&) const;
  bool has_bytes(Load) const;
  bool has_slot(Load, std::size_t own, std::size_t active) const;
  bool may_begin(const Share&, Load, std::size_t active) const;

  const Options& options_;
  std::map<wire::DeploymentId, Share> shares_;
  Usage<"invoker.waiting"> waiting_;
  Usage<"invoker.assigned"> assigned_;  // attempts whose deployment is known
  std::uint64_t turns_ = 0;
};

}  // namespace perdure::invoker

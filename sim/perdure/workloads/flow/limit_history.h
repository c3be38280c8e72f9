// Every version of the limits and pauses that a node has had in its schema. The checks of flow
// control use it to tell which limits a leader can have known. It matches rules with code of its
// own, so that a bug in engine/flow/policy.h cannot hide here.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/wire/schema.h"
#include "sim/framework/world/host.h"

namespace perdure::sim {

// What a limit counts: the invocations of a scope or a limit key ("tenant/a"), or those of a
// service, a handler or a deployment.
struct FlowCounter {
  bool is_cluster_wide = false;
  std::string name;
  friend auto operator<=>(const FlowCounter&, const FlowCounter&) = default;
};

class LimitHistory {
 public:
  struct Versions {
    std::uint64_t first = 0, last = 0;
  };

  explicit LimitHistory(std::vector<Host*> nodes) : nodes_(std::move(nodes)) {}

  // Reads the schemas of the nodes. It may be called within an event.
  void sample();
  // `see` is called once for each version that a sample finds.
  void on_version(std::function<void(const wire::Schema&)> see) { see_ = std::move(see); }
  const wire::Schema& latest() const { return latest_; }
  // No node decides by an older version than this one any more.
  std::uint64_t settled() const { return settled_; }
  Versions since(std::uint64_t version) const { return {version, latest_.version}; }

  std::vector<FlowCounter> counters_of(const wire::Target& target) const;
  // Absent if one of the versions has no limit.
  std::optional<std::uint32_t> highest_concurrency(const FlowCounter& counter,
                                                   Versions versions) const;
  // Absent unless all the versions have the same rate.
  std::optional<wire::Rate> constant_rate(const FlowCounter& counter, Versions versions) const;
  bool is_always_paused(const wire::InvocationId& id, const wire::Target& target,
                        Versions versions) const;

 private:
  // Includes both neighbours of a version that was not sampled. Empty if nothing is known.
  std::vector<const wire::FlowRules*> rules_in(Versions versions) const;

  std::vector<Host*> nodes_;
  std::map<std::uint64_t, wire::FlowRules> rules_ = {{0, {}}};  // by version
  wire::Schema latest_;
  std::uint64_t settled_ = 0;
  std::function<void(const wire::Schema&)> see_;
};

}  // namespace perdure::sim

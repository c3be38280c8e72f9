// What operators have set to control the flow of invocations. It is a part of the schema.
// Needs `release_6`. engine/flow/policy.h says which of it applies to an invocation.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/wire/codec.h"

namespace perdure::wire {

// `count` invocations may start per `interval`, and `burst` of them at once. All are positive.
struct Rate {
  std::uint32_t count = 0;
  std::chrono::milliseconds interval{0};
  std::uint32_t burst = 0;
  friend bool operator==(const Rate&, const Rate&) = default;
  static constexpr auto fields =
      list(field(1, "count", &Rate::count), field(2, "interval", &Rate::interval),
           field(3, "burst", &Rate::burst));
};

struct Limits {
  std::optional<std::uint32_t> concurrency;  // positive; absent: unlimited
  std::optional<Rate> rate;
  friend bool operator==(const Limits&, const Limits&) = default;
  static constexpr auto fields =
      list(field(1, "concurrency", &Limits::concurrency), field(2, "rate", &Limits::rate));
};

// Limits for each scope or limit key that matches a pattern.
struct LimitRule {
  std::string pattern;  // "scope", "scope/l1" or "scope/l1/l2"; any part may be "*"
  Limits limits;
  bool is_disabled = false;
  std::string description;
  std::uint64_t version = 0;
  WallTime modified_at;
  static constexpr auto fields = list(
      field(1, "pattern", &LimitRule::pattern), field(2, "limits", &LimitRule::limits),
      field(3, "is_disabled", &LimitRule::is_disabled),
      field(4, "description", &LimitRule::description), field(5, "version", &LimitRule::version),
      field(6, "modified_at", &LimitRule::modified_at));
};

// Limits for one service, handler or deployment, across all partitions.
struct ClusterLimit {
  std::string subject;  // "Service", "Service/handler" or "/dp_..."; see flow::subject_of()
  Limits limits;
  bool is_paused = false;
  static constexpr auto fields =
      list(field(1, "subject", &ClusterLimit::subject), field(2, "limits", &ClusterLimit::limits),
           field(3, "is_paused", &ClusterLimit::is_paused));
};

// Each list is sorted by its first field, which is unique.
struct FlowRules {
  std::vector<LimitRule> rules;
  std::vector<ClusterLimit> cluster_limits;
  std::vector<std::string> paused_queues;  // as queue_id() returns them
  static constexpr auto fields = list(field(1, "rules", &FlowRules::rules),
                                      field(2, "cluster_limits", &FlowRules::cluster_limits),
                                      field(3, "paused_queues", &FlowRules::paused_queues));
};

}  // namespace perdure::wire

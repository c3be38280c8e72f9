// What a node gossips about its own disk writes and links. engine/cluster/node_health.h judges it.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "engine/base/ids.h"
#include "engine/wire/codec.h"

namespace perdure::membership {

struct HealthReport {
  std::chrono::milliseconds stalled{0};  // the age of the oldest write in flight
  // The median and the maximum of the latest probes of the disk.
  std::chrono::milliseconds typical{0}, slowest{0};
  bool is_failing = false;          // The disk keeps refusing an operation, and is not full.
  std::vector<NodeId> unreachable;  // live nodes to which one of its links is down
  // Deployments, by the text of their ids: those that it cannot connect to, and those of the other
  // nodes' lists that it can.
  std::vector<std::string> lost_deployments = {}, reached_deployments = {};
  std::vector<NodeId> flapping = {};         // nodes that it has seen fail several times in a row
  std::chrono::milliseconds clock_error{0};  // how far its clock is ahead, if that is wrong
  friend bool operator==(const HealthReport&, const HealthReport&) = default;
  static constexpr auto fields =
      wire::list(wire::field(1, "stalled", &HealthReport::stalled),
                 wire::field(2, "typical", &HealthReport::typical),
                 wire::field(3, "slowest", &HealthReport::slowest),
                 wire::field(4, "is_failing", &HealthReport::is_failing),
                 wire::field(5, "unreachable", &HealthReport::unreachable),
                 wire::field(6, "lost_deployments", &HealthReport::lost_deployments),
                 wire::field(7, "reached_deployments", &HealthReport::reached_deployments),
                 wire::field(8, "flapping", &HealthReport::flapping),
                 wire::field(9, "clock_error", &HealthReport::clock_error));
};

}  // namespace perdure::membership

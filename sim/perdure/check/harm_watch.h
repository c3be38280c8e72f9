// The check `no-harm`: each takeover, election, verdict and exit traces to an active fault. A
// takeover repeats every running closure, also when a leader takes over from itself.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "sim/framework/world/recorder.h"
#include "sim/perdure/check/obligations.h"

namespace perdure::sim {

class HarmWatch {
 public:
  // `status` is the response to GET /cluster/status, of a cluster at rest. If an operator
  // `moves_replicas`, leaders may follow.
  HarmWatch(const nlohmann::json& status, Obligations owed, bool moves_replicas);

  // Describes the event if it is harm without a cause, and is empty otherwise.
  std::string see(const TraceEvent& event);

 private:
  std::string see_takeover(std::uint64_t partition, const std::string& leader);

  const Obligations owed_;
  const bool moves_replicas_;
  std::map<std::uint64_t, std::string> names_;    // by node id
  std::map<std::uint64_t, std::string> leaders_;  // by partition
  bool is_upgrading_ = false;
};

}  // namespace perdure::sim

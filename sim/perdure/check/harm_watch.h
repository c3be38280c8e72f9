// The check `no-harm`: each takeover, election, verdict, exit and repeated closure traces to an
// active fault.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <set>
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
  std::string see_closure(const std::string& invocation);

  const Obligations owed_;
  const bool moves_replicas_;
  std::map<std::uint64_t, std::string> names_;               // by node id
  std::map<std::uint64_t, std::string> leaders_;             // by partition
  std::map<std::uint64_t, std::set<std::string>> closures_;  // begun under those leaders
  bool is_upgrading_ = false;
};

}  // namespace perdure::sim

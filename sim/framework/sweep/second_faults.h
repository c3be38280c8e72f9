// The faults that a sweep tries at one step.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "faults/fault.h"
#include "sim/framework/world/io_step.h"

namespace perdure::sim {

class Universe;

struct SecondFault {
  std::string name;  // KIND or KIND:HOST, as replay tokens have it
  std::vector<faults::Fault> faults = {};
  std::function<void()> action = {};  // what the catalogue of faults cannot express
  Duration lasts = {};                // Goals are owed from its end, or at once if it is for ever.
  bool loses_disk = false;

  std::string_view kind() const { return std::string_view(name).substr(0, name.find(':')); }
  std::string host() const;  // empty if the name has none
  bool is_lasting() const { return lasts == faults::for_ever; }
};

// These faults of one node also serve as first faults.
SecondFault death(const std::string& node);       // It stays down.
SecondFault outage(const std::string& node);      // It is down long enough for a failover.
SecondFault power_loss(const std::string& node);  // It is back before a failover.
SecondFault pause(const std::string& node);
// Only the other nodes lose it, so clients still reach a node that may believe that it leads.
SecondFault isolation(const std::string& node, const std::vector<std::string>& nodes);
SecondFault lost_disk(const std::string& node);
SecondFault blackout();

// Those of each node that takes part in the step, and those that fit its message or operation.
std::vector<SecondFault> second_faults_at(Universe& universe, const IoStep& step,
                                          const std::vector<std::string>& nodes);

}  // namespace perdure::sim

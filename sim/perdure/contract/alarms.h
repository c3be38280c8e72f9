// What an operator's alerts would see while the cases run on a cluster without faults: no warning
// in the log, and no counter of errors that grows, except for what the cases provoke.
#pragma once

#include <memory>

#include "sim/framework/world/universe.h"

namespace perdure::sim::contract {

class Alarms {
 public:
  // Watches the log for as long as this object lives.
  explicit Alarms(Universe& universe);

  void check_counters() const;

 private:
  Universe& universe_;
  const Recorder::Marks counters_at_start_;
  const std::shared_ptr<bool> lifetime_ = std::make_shared<bool>();
};

}  // namespace perdure::sim::contract

// sim/tools/service_test/triage.h
//
// Each run has a new cluster, but the endpoint may keep state from run to run: a variable, a mock,
// a database. This file keeps such state from producing a false failure or a false shrink.
//
// It relies on a control run: a schedule without faults that has passed on this endpoint. If the
// control fails later, then results depend on earlier runs. An endpoint that can be restarted is
// then restarted before each run.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "sim/tools/service_test/runner.h"

namespace perdure::sim::service_test {

struct ShrinkBudget {
  std::chrono::seconds time{30};
  std::uint64_t runs = 100;
};

class Triage {
 public:
  using Notify = std::function<void(const std::string& line)>;
  Triage(Runner& runner, Notify notify) : runner_(runner), notify_(std::move(notify)) {}

  // Makes two runs without faults. Returns the one that failed, or else the first, which becomes
  // the control. Error: failed, also if one healthy run makes the next one fail.
  Result<Recording> calibrate();

  // A restart also empties the fakes in the service's memory. So this repeats a failure without its
  // restart, and returns that run, unless the failure is a bug whatever the memory holds.
  Result<Recording> discount_restart(Recording failure);

  // Repeats a failure on a new process, if there can be one, and returns that run.
  Result<Recording> confirm(Recording failure);

  // False: the failed run has left state behind that makes even the control fail, so that no
  // further run on this endpoint means anything.
  Result<bool> endpoint_is_clean(const Recording& failure);

  // A run that fails in the same way under as few faults as the budget allows.
  Result<Recording> shrink(Recording failure, const ShrinkBudget& budget);

  // Call this when a failure has been dealt with, before more seeds run.
  Result<void> resume();

 private:
  Result<bool> control_passes();

  Runner& runner_;
  const Notify notify_;
  std::optional<Plan> control_;
  bool always_isolated_ = false, has_discounted_ = false;
};

// "2 cluster faults and 5 cut or delayed responses", or "no faults".
std::string faults_text(const Recording& recording);

}  // namespace perdure::sim::service_test

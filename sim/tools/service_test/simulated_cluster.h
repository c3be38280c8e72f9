// Three simulated nodes with the proxy and the operator, and the parts of a run that do not depend
// on where its requests come from.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/tools/service_test/operator.h"
#include "sim/tools/service_test/proxy.h"
#include "sim/tools/service_test/simulation.h"
#include "sim/tools/service_test/waits.h"

namespace perdure::sim::service_test {

// The simulated clocks count nanoseconds, so timers beyond this never fire.
inline constexpr std::chrono::days horizon{100 * 365};

// The largest message in a run whose requests come from outside.
inline constexpr std::uint64_t external_bytes_max = 2u << 20;

// Times in Nanos are the loop's, which do not include skips.
class SimulatedCluster {
 public:
  SimulatedCluster(const Services& services, const Workload& workload, const Config& config,
                   Responses& responses);
  ~SimulatedCluster() { experiment_.reset(); }  // ends the fibers, which use the other members
  SimulatedCluster(const SimulatedCluster&) = delete;
  SimulatedCluster& operator=(const SimulatedCluster&) = delete;

  // These return false if the run has failed.
  bool form();            // and register the endpoints
  bool configure();       // as --admin says
  bool await_recovery();  // between the workload and the check
  bool tick();            // lets a little time pass

  void start_faults();
  void stop_faults();
  // Whether the scheduled faults so far are long over, so that nothing waits for a retry.
  bool has_settled() const;
  Nanos quiet_for() const { return universe_.loop.now() - progressed_at_; }
  void note_progress() { progressed_at_ = universe_.loop.now(); }

  // Whether no invocation can go on before time skips, or a slow closure returns.
  bool is_idle(const Waits& waits) const;
  // The next timer, retry or opening of a rate limit; and the next tick of a schedule. Each is
  // WallTime::max() if there is none.
  WallTime next_wake_up(const Waits& waits) const;
  WallTime next_tick() const;
  WallTime end_of_time() const { return timeline_.now() - timeline_.elapsed() + horizon; }
  void skip_to(WallTime time);                     // does nothing if that time has come
  void pass_time(std::chrono::milliseconds span);  // that slow closures have taken
  // The first call for a process fixes how far its clock is from simulated time.
  WallTime service_time() { return responses_.follow(timeline_.now()); }
  std::uint64_t ticks_reached() const { return ticks_reached_; }

  // Ends all fibers, so nothing else may be called afterwards.
  Simulated finish();

  Experiment& experiment() { return *experiment_; }
  Universe& universe() { return universe_; }
  const Workload& workload() const { return workload_; }
  const std::vector<std::string>& nodes() const { return cluster_.fleet().names(); }
  Invocations& invocations() { return invocations_; }
  Timeline& timeline() { return timeline_; }
  const Operator& admin() const { return operator_; }
  Proxy& proxy() { return proxy_; }

 private:
  bool await_operator();
  void grow_segments();
  void restart_service();
  void keep_pace_with_closures();
  void count_outcomes(Simulated& result) const;

  const Services& services_;
  const Workload& workload_;
  const Plan& schedule_;
  Responses& responses_;
  std::uint64_t segment_bytes_;
  std::optional<Experiment> experiment_;
  Universe& universe_;
  Invocations invocations_;
  CheckedCluster cluster_;  // `invocations_` replaces its witness of the nodes.
  Timeline timeline_;
  Operator operator_;
  Proxy proxy_;
  std::optional<Nanos> faults_since_, last_fault_at_;
  std::uint64_t progress_ = 0, ticks_reached_ = 0;
  Nanos progressed_at_ = 0;
  WallTime last_change_;
  // The invocations between the setup and the check have the numbers in (before, after].
  std::size_t before_workload_ = 0, after_workload_ = SIZE_MAX;
};

}  // namespace perdure::sim::service_test

// An operator's requests about schedules, and the checks that need only the admin API.
//
//     tick-miscounted   the ticks before the next one are not all started, queued, skipped or
//                       missed
//     schedule-stuck    a schedule with a tick in the past makes no progress without faults
//     schedule-lost     a schedule whose creation was acknowledged does not exist
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/io/world.h"
#include "sim/framework/scenario.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {

// Of a time as the admin API writes it.
WallTime schedule_time_in(std::string_view text);

struct ScheduleStatus {
  WallTime created_at;
  std::optional<WallTime> next;
  std::uint64_t queued = 0, started = 0, skipped = 0, missed = 0;
  bool is_paused = false, is_running = false;

  static ScheduleStatus of(std::string_view json);
};

// The ticks of a schedule that was never paused, triggered or given another timing.
struct RegularTicks {
  std::chrono::seconds period{1};
  bool is_cron = false;  // The ticks are at multiples of the period since 1970.

  std::string json_member() const;
  WallTime first(WallTime created_at) const;
};

class ScheduleClient {
 public:
  ScheduleClient(Experiment& experiment, io::World& world, std::vector<std::string> nodes)
      : experiment_(experiment), world_(world), nodes_(std::move(nodes)) {}

  // One request to a node drawn at random. `path` follows "/schedules/".
  std::optional<Answered> attempt(std::string method, const std::string& path,
                                  std::string body = {});
  // Repeats the request until the response is final. Absent: the run is over.
  std::optional<Answered> insist(const std::string& method, const std::string& path);
  // False: the run is over.
  bool wait(Duration span);
  // Call this once the faults have ended. Returns false if there is no such schedule.
  bool audit(const std::string& name, const RegularTicks& ticks, bool must_exist);
  void report(std::string check, const std::string& name, std::string_view why);

  // True while invocations queue for a node's slots. An audit does not count that time.
  std::function<bool()> is_saturated = [] { return false; };

 private:
  Experiment& experiment_;
  io::World& world_;
  const std::vector<std::string> nodes_;
};

// Schedules that tick beside the other workloads of a scenario, in a share of its seeds.
class BackgroundSchedules {
 public:
  explicit BackgroundSchedules(Experiment& experiment);

  void start(const std::vector<std::string>& nodes);
  // Audits and deletes the schedules at `nodes`, which may be a restored cluster.
  void finish(const std::vector<std::string>& nodes, bool is_restored = false);
  bool finished() const { return running_ == 0; }

 private:
  Experiment& experiment_;
  const bool is_enabled_;
  std::vector<std::string> created_;
  std::uint64_t running_ = 0;  // clients
  Nanos settled_at_ = 0;       // Until then, a request that timed out may still take effect.
};

}  // namespace perdure::sim

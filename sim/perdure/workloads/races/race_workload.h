// sim/perdure/workloads/races/race_workload.h
//
// Makes operations on one invocation overtake each other, for as long as faults are injected.  Each
// burst sends several within milliseconds, to any nodes and without retries: sends under the same
// idempotency key, cancel, kill, pause, resume, purge, reads and SQL.  api_model.h checks every
// response.  A second client changes the schema (schema_client.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/model/timeline.h"
#include "sim/perdure/workloads/races/api_model.h"
#include "sim/perdure/workloads/races/schema_client.h"

namespace perdure::sim {

class RaceWorkload {
 public:
  // Draws the setting "limit.race_gap_ms", the longest pause between two bursts.  With 0 the
  // workload does nothing.
  RaceWorkload(Experiment& experiment, Timeline& timeline, std::vector<std::string> nodes);

  void start();
  void stop() { stopping_ = true; }
  // After stop(): every request has returned, and every invocation of this workload has ended.
  bool finished() const;
  // Reads the schema once more, after a restart.
  void start_reading();
  bool read_all() const { return clients_ == 0; }

 private:
  // An idempotency key of one handler.
  struct Name {
    std::string path, key;
    std::optional<wire::InvocationId> id;
  };

  void run_bursts(io::World& world);
  void operate(io::World& world, Name& name);
  void send(io::World& world, Name& name);
  void call(io::World& world, ApiCall call, const wire::InvocationId& id);
  void query(io::World& world, const std::optional<wire::InvocationId>& id);
  void resume_paused(io::World& world);
  std::vector<wire::InvocationId> invocations() const;
  std::optional<Answered> request(io::World& world, std::uint16_t port, Asked asked);
  void report(std::string_view subject, std::string wrong);

  Experiment& experiment_;
  Timeline& timeline_;
  const std::vector<std::string> nodes_;
  const Duration gap_;
  ApiModel model_;
  SchemaClient schema_;
  std::uint32_t clients_ = 0;  // that have not finished
  bool stopping_ = false;
  mutable Nanos next_look_ = 0;
  mutable std::optional<std::uint64_t> all_ended_after_;  // that many committed records
};

}  // namespace perdure::sim

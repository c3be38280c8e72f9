// Describes Perdure to the simulation framework.
#include "sim/framework/system.h"

#include <array>

#include "engine/build_info/build_info.h"
#include "sim/perdure/check/segment_frames.h"
#include "sim/perdure/cluster/frame_names.h"
#include "sim/perdure/http/shard_http.h"
#include "sim/perdure/libraries.h"
#include "sim/perdure/rocks/machine.h"
#include "sim/perdure/scenarios.h"
#include "sim/perdure/workloads/clients.h"
#include "sim/perdure/workloads/generator/shrink.h"

namespace perdure::sim {
namespace {

// Variants name a trigger by its position, so new ones go last.
constexpr auto all_triggers = [] {
  using enum Trigger::Where;
  return std::to_array<Trigger>({
      {"log.appended", 1000},
      {"log.committed", 1000},
      {"processor.applied", 1000},
      {"invoker.attempt.started", 200},
      {"invoker.attempt.failed", 20},
      {"processor.leader.announced", 8},
      {"processor.leader.ended", 4},
      {"processor.outbox.delayed", 3},
      {"log.chains.extended", 8},
      {"node.checkpoint.started", 30},
      {"node.checkpoint.done", 30},
      {"tables.snapshot.taken", 30},
      {"node.tables.dropped", 2},
      {"wal.segment.begun", 10},
      {"wal.segment.retired", 8},
      {"wal.opened", 4},
      {"wal.no_room", 2},
      {"log.seal.started", 6, cluster},
      {"log.copy.sealed", 12, cluster},
      {"log.ended", 4, cluster},
      {"log.hedged", 3, cluster},
      {"log.repair.started", 2, cluster},
      {"log.records.copied", 2, cluster},
      {"log.reader.met_a_gap", 2, cluster},
      {"log.reader.sealed", 2, cluster},
      {"raft.leads", 3, cluster},
      {"raft.installed", 2, cluster},
      {"node.joined", 1, cluster},
      {"node.plan.changed", 6, cluster},
      {"node.plan.reconfigured", 3, cluster},
      {"node.state.changed", 3, cluster},
      {"node.replica.leads_no_longer", 6, cluster},
      {"node.snapshot.fetched", 2, cluster},
      {"backup.log.uploaded", 40, backup},
      {"backup.snapshot.uploaded", 8, backup},
      {"backup.point.created", 15, backup},
      {"backup.cleanup.done", 6, backup},
      {"backup.restore.started", 1, backup},
      {"backup.restore.done", 1, backup},
      {"backup.restore.applied", 1, backup},
  });
}();

constexpr auto shrinkable_settings = std::to_array<SystemUnderTest::Shrinkable>({
    {"cluster.nodes", 1},
    {"cluster.partitions", 1},
    {"cluster.shards", 1},
    {"cluster.replication", 1},
    {"workload.keys", 1},
    {"workload.operations", 1},
    {"tour.tourists", 0},
    {"tour.sights", 1},
});

// The last batch of a WAL segment is spared. No later frame vouches for it, so recovery cannot tell
// its corruption from a write that a power loss cut short (engine/wal/recovery.h).
std::uint64_t corruptible_bytes(std::string_view path, const std::string& content) {
  if (!path.ends_with(".segment")) return content.size();
  SegmentFrames frames;
  (void)frames.goes_on(content);
  std::uint64_t batch = 0;
  frames.read_on(content, [&batch](const wal::Header& header, std::uint32_t at, std::string_view) {
    batch = at - header.since_durable;
  });
  return batch;
}

Result<void> validate_application(std::string_view scenario, const text::Application& application) {
  const bool is_preset = scenario == "scoped_objects" || scenario.starts_with("expiring_");
  if (scenario != "generated" && !is_preset) {
    return fail(Code::invalid, "'application' needs cluster { kind: \"generated\" }");
  }
  return generator::validate(application);
}

std::unique_ptr<TableEngine> start_rocksdb(Universe& universe, Host& host, Life life) {
  return std::make_unique<RocksMachine>(universe, host, life);
}

}  // namespace

extern "C" void perdure_describe_system(SystemUnderTest& system) {
  system.commit = build_info().commit;
  system.is_modified = build_info().modified;
  system.libraries = library_versions();
  system.scenarios = built_in_scenarios();
  system.scenario_files = embedded_scenario_files();
  system.mix = default_mix();
  system.procedures = swept_procedures();
  system.frame_namer = rpc_frame_namer;
  system.focus_table = focus_table();
  system.scenario_of_files = "single_node";
  for (std::size_t verb = 0; verb < verbs_of_workload; ++verb) {
    system.operations.push_back(name_of(static_cast<Verb>(verb)));
  }
  system.triggers = all_triggers;
  system.shrinkable = shrinkable_settings;
  system.http = make_shard_http;
  system.table_engine = start_rocksdb;
  system.corruptible_bytes = corruptible_bytes;
  system.validate_application = validate_application;
  system.shrink_application = generator::shrink;
}

}  // namespace perdure::sim

#include "sim/perdure/cluster/serving.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "engine/wal/frame.h"
#include "sim/framework/tables/tables.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/final_checks.h"
#include "sim/perdure/check/spec_check.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/fakes/handlers/deployment.h"
#include "sim/perdure/fakes/handlers/plain.h"
#include "sim/perdure/workloads/requests.h"
#include "sim/perdure/workloads/ttl_operator.h"

namespace perdure::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

Mischief draw_mischief(Experiment& experiment) {
  Dice dice = experiment.dice("handlers.mischief");
  const auto chance = [&](const std::string& what) {
    const std::uint64_t drawn = dice.below(2) == 0 ? 0 : 2000 * dice.below(30);
    const std::uint64_t ppm = experiment.setting("handlers." + what + "_ppm", drawn);
    return static_cast<double>(ppm) / 1e6;
  };
  Mischief mischief;
  mischief.vanish = chance("vanish");
  mischief.error = chance("error");
  mischief.nonsense = chance("nonsense");
  mischief.slow = chance("slow");
  mischief.suspend = chance("suspend");
  mischief.ask_ack =
      static_cast<double>(experiment.extra("limit.ask_ack_ppm", 300'000 * dice.below(2))) / 1e6;
  return mischief;
}

// Half of the partitions keep next to nothing in memory, so that little work is enough to make
// them turn to their rows again.
processor::Bounds draw_bounds(Experiment& experiment) {
  processor::Bounds bounds;
  Dice dice = experiment.dice("node.bounds");
  const bool tiny = experiment.setting("limit.tiny_bounds", dice.below(2)) != 0;
  const auto few = [&](std::size_t least, std::size_t most) {
    return static_cast<std::size_t>(dice.log_between(least, most));
  };
  // In half of the runs, the entries of ordinary workloads count as large payloads.
  Dice sizes = experiment.dice("node.payloads");
  if (experiment.setting("limit.small_payload_rows", sizes.below(2)) != 0) {
    bounds.payload_bytes_min = static_cast<std::size_t>(sizes.log_between(1, 64));
  }
  if (!tiny) return bounds;
  bounds.timers = few(2, 8);
  bounds.timers_fired = few(1, 16);
  bounds.outbox_messages = few(1, 32);
  bounds.outbox_batch = few(1, 8);
  bounds.purged = few(1, 16);
  bounds.scan_bytes = few(64, 4096);
  bounds.window_records = few(1, 256);
  bounds.replay_bytes = few(256, 64 << 10);
  bounds.index_tail_bytes = few(1, 1024);
  bounds.index_fill_sorted = few(1, 16);
  bounds.index_fill_batch = few(1, 8);
  bounds.window_bytes = few(64, 1 << 20);
  bounds.reader_bytes = few(64, 1 << 20);
  bounds.lane_entries = few(1, 8);
  bounds.waiting_entries = few(1, 32);
  bounds.dispatched = few(1, 16);
  return bounds;
}

// Registers a deployment of the handlers, however often that takes.
void register_handlers(io::World& world, const std::vector<std::string>& nodes,
                       std::string_view host, bool http1, bool& registered) {
  while (!registered) {
    const std::size_t node =
        nodes.size() == 1 ? 0 : world.random.below("operator.node", nodes.size());
    const Asked asked = {
        .authority = nodes[node] + ":9070",
        .method = "POST",
        .target = "/deployments",
        .headers = {{"content-type", "application/json"}},
        .body = fmt::format(R"({{"uri":"http://{}:9080","use_http_11":{}}})", host, http1)};
    const auto answer = ask(world, asked, world.fibers.now() + seconds(10));
    registered = answer && (answer->status == 200 || answer->status == 201);
    if (!registered && !world.fibers.sleep_until(world.fibers.now() + milliseconds(200))) return;
  }
}

}  // namespace

node::Options draw_node_options(Experiment& experiment) {
  Dice dice = experiment.dice("node.options");
  const auto limit = [&](const std::string& name, std::uint64_t drawn) {
    return experiment.setting("limit." + name, drawn);
  };
  const auto limit_ms = [&](const std::string& name, Duration drawn) {
    return experiment.setting_ms("limit." + name + "_ms", drawn);
  };
  node::Options options;
  options.partitions =
      static_cast<std::uint32_t>(experiment.setting("cluster.partitions", 1 + dice.below(4)));
  options.ingress_address = "0.0.0.0:8080";
  options.admin_address = "0.0.0.0:9070";
  options.node_address = "0.0.0.0:5122";
  options.protocol_v7 =
      experiment.setting("limit.protocol_v7", experiment.dice("node.protocol").below(3) == 0) != 0;
  const bool has_large_sectors =
      experiment.extra("limit.large_sectors", experiment.dice("node.sectors").below(2)) != 0;
  options.physical_sector_bytes =
      has_large_sectors ? wal::usual_physical_sector_bytes : wal::sector_bytes;
  options.segment_bytes = limit("segment_bytes", std::max((64u << 10) << dice.below(5),
                                                          wal::physical_sectors_per_segment_min *
                                                              options.physical_sector_bytes));
  options.log_bytes_max = limit("log_bytes_max", options.log_bytes_max);
  options.checkpoint_log_bytes = limit("checkpoint_log_bytes", (4u << 10) << dice.below(6));
  options.dirty_bytes_max = limit("dirty_bytes_max", (4u << 10) << dice.below(6));
  options.checkpoint_every = limit_ms("checkpoint_every", milliseconds(500 + dice.below(20'000)));
  options.concurrent_invocations_max =
      static_cast<std::uint32_t>(limit("concurrent_invocations", dice.log_between(2, 32)));
  // Some wait for longer than any run lasts: what a handler is not told, no second attempt tells.
  // Not where streams are few, though: who waits has one, and whom he waits for may need it.
  const Duration inactivity = milliseconds(200 + dice.below(5000));
  const bool waits = experiment.dice("node.inactivity").below(3) == 0 &&
                     !experiment.universe().http_over_streams();
  options.invocation_defaults.inactivity_timeout =
      limit_ms("inactivity_timeout", waits ? Duration(std::chrono::minutes(30)) : inactivity);
  options.invocation_defaults.abort_timeout =
      limit_ms("abort_timeout", milliseconds(2000 + dice.below(10'000)));
  options.invocation_defaults.retry_initial_interval =
      limit_ms("retry_initial_interval", milliseconds(20 + dice.below(300)));
  options.invocation_defaults.retry_max_interval = seconds(2);
  options.invocation_defaults.retry_max_attempts.reset();  // whatever happens, try again
  // Fewer than one run asks for, and more than ever wait at a time.
  options.concurrent_requests_max = static_cast<std::uint32_t>(
      limit("concurrent_requests", experiment.dice("node.requests").log_between(100, 2000)));
  options.drain = milliseconds(500);
  options.snapshot_piece_bytes =
      limit("snapshot_piece_bytes", 1024u << experiment.dice("node.snapshots").below(11));
  // In half of the runs whoever was away for a while is sent a snapshot of the metadata.
  if (experiment.dice("node.metadata").below(2) == 0) {
    options.metadata_log_bytes = 256;
    options.metadata_entries_kept = 2;
  }
  options.metadata_log_bytes = limit("metadata_log_bytes", options.metadata_log_bytes);
  options.metadata_entries_kept = limit("metadata_entries_kept", options.metadata_entries_kept);
  Dice scrub = experiment.dice("node.scrub");
  const auto scrub_every = milliseconds(2000 + scrub.below(15'000));
  options.scrub_every = limit_ms("scrub_every", scrub.below(3) == 0 ? scrub_every : seconds(0));
  options.scrub_bytes_per_second = limit("scrub_bytes_per_second", (256u << 10) << scrub.below(6));
  Dice erasure = experiment.dice("node.erasure");
  const std::uint64_t erases_soon = erasure.below(8) == 0 ? 1 : 0;
  const std::uint64_t erase_within_s =
      experiment.extra("limit.erase_within_s", erases_soon * erasure.between(60, 90));
  if (erase_within_s > 0) options.erase_within = seconds(erase_within_s);
  options.bounds = draw_bounds(experiment);
  return options;
}

HandlerProtocol draw_handler_protocol(Experiment& experiment) {
  // Half of them answer while they listen; the others in a second breath, or in HTTP/1.1.
  const std::uint64_t wire =
      experiment.setting("handlers.wire", experiment.dice("handlers.wire").below(4));
  return {.options = {.mischief = draw_mischief(experiment),
                      .mode = wire >= 2 ? sdk::Mode::request_response : sdk::Mode::bidirectional},
          .uses_http1 = wire == 3};
}

void add_handlers(Experiment& experiment, Journals& journals, std::vector<std::string> nodes,
                  bool& registered) {
  Universe& universe = experiment.universe();
  const HandlerProtocol drawn = draw_handler_protocol(experiment);
  const DeploymentOptions& handlers = drawn.options;
  const bool http1 = drawn.uses_http1;
  const bool plain =
      experiment.setting("handlers.plain", experiment.dice("handlers.kind").below(3) == 0) != 0;
  universe.add_host({.name = "handlers", .helper = true})
      .start(plain ? plain_deployment(handlers, journals) : deployment(handlers, journals));
  // Half the time another release of the same takes over, whose steps have other names: what
  // has begun on the first must end there.
  Dice release = experiment.dice("handlers.release");
  const bool two_releases = experiment.setting("handlers.releases", 1 + release.below(2)) > 1;
  const auto released_after = milliseconds(release.below(30'000));
  DeploymentOptions newer = handlers;
  newer.release = "-2";
  if (two_releases) {
    universe.add_host({.name = "handlers2", .helper = true})
        .start(plain ? plain_deployment(newer, journals) : deployment(newer, journals));
  }
  add_ttl_operator(experiment, nodes);
  universe.add_host({.name = "operator", .helper = true})
      .start(on_shard_0([=, &registered, &journals, nodes = std::move(nodes)](io::World& world) {
        register_handlers(world, nodes, "handlers", http1, registered);
        if (!two_releases) return;
        if (!world.fibers.sleep_until(world.fibers.now() + released_after)) return;
        bool released = false;
        register_handlers(world, nodes, "handlers2", http1, released);
        if (released) journals.released(newer.release);
      }));
}

void keep_looking_inside(Universe& universe, Host& node, LeaderRules* leaders) {
  const Nanos gap = universe.dice("check.inside", universe.loop.event())
                        .log_between(nanos(milliseconds(2)), nanos(milliseconds(300)));
  universe.loop.after(gap, Life(), Kind::nemesis, 0, [&universe, &node, leaders] {
    check_inside(node);
    if (leaders != nullptr) leaders->check(node);
    keep_looking_inside(universe, node, leaders);
  });
}

WorkloadOptions draw_workload(Experiment& experiment, WorkloadOptions otherwise) {
  if (experiment.explores()) {
    otherwise.gap = milliseconds(experiment.dice("workload.gap").log_between(100, 2000));
  }
  return workload_options(experiment, std::move(otherwise));
}

Duration chaos_of_servers(const Experiment& experiment) {
  return seconds(experiment.explores() ? 25 : 40);
}

void let_tables_rot(Experiment& experiment, const std::vector<Host*>& nodes, bool may) {
  const auto corrupt = [nodes](const faults::Fault& fault) {
    const auto node = std::ranges::find(nodes, host_of(fault), &Host::name);
    if (node == nodes.end()) return;
    for (const PartitionId id : replicated_on(**node))
      (*node)->tables().make_unreadable(fmt::format("partition-{}", id.raw()));
  };
  experiment.fault_hooks().injectors[faults::Kind::corrupt_tables] = corrupt;
  const bool drawn = experiment.dice("tables.rots").below(2) == 0;
  if (experiment.setting("limit.tables_rot", may && drawn ? 1 : 0) == 0) return;
  Universe& universe = experiment.universe();
  const auto is_allowed = [&experiment](const Host& node) {
    return experiment.budget().spend(faults::CorruptTables{.host = node.name()}).has_value();
  };
  Dice live = experiment.dice("tables.unreadable");
  constexpr std::string_view time_limit = "limit.corrupt_tables_at_ms";
  const std::uint64_t at_ms = experiment.extra(time_limit, live.below(20'000));
  const faults::CorruptTables fault{.host = nodes[live.below(nodes.size())]->name()};
  if (milliseconds(at_ms) > experiment.setting_ms("time.chaos_ms", chaos_of_servers(experiment))) {
    // The limit also applies after the heal, where the schedule ends.
    universe.loop.after(at_ms * millisecond, Life(), Kind::nemesis, 0,
                        [corrupt, fault] { corrupt(fault); });
  } else if (experiment.alias(time_limit, at_ms) != 0) {
    experiment.add_fault({.at = milliseconds(at_ms), .fault = fault});
  }
  for (Host* const node : nodes) {
    node->on_death([&universe, node, is_allowed](Death) {
      Dice dice =
          universe.dice("tables.rot", std::uint64_t{node->number()} << 32 | node->crashes());
      if (dice.below(8) != 0 || !is_allowed(*node)) return;
      node->tables().rot();
      universe.recorder.count("tables.rotted", 1);
    });
  }
}

void judge_the_end(Experiment& experiment, const std::vector<Host*>& nodes, Duration heal,
                   const History& history, Workload& workload, Tour& tour, const Timeline* timeline,
                   RaceWorkload* races) {
  tour.start_probing();
  if (!experiment.heal(heal, [&] { return tour.probed(); })) return;
  if (!leaves_nothing_undone(experiment, nodes, timeline)) return;
  restart_from_disks(experiment, nodes);
  workload.start_reading();
  tour.start_reading();
  if (races != nullptr) races->start_reading();
  const auto read_all = [&] {
    return workload.read_all() && tour.read_all() && (races == nullptr || races->read_all());
  };
  if (!experiment.heal(heal, read_all)) return;
  if (auto wrong = against_spec(history.operations(), history.final_reads())) {
    return experiment.report(std::move(*wrong));
  }
  check_for_leaked_rows(experiment, nodes, history.abandoned());
}

}  // namespace perdure::sim

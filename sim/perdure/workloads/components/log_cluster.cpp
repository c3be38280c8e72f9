#include "sim/perdure/workloads/components/log_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "sim/perdure/workloads/components/disk_losses.h"
#include "sim/perdure/workloads/components/log_hosts.h"
#include "sim/perdure/workloads/components/one_copy_away.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration chaos_usual = seconds(50);
constexpr Duration heal_usual = seconds(180);
constexpr std::uint64_t events_of_an_idle_host = 300;  // in a second

// How long writers write and rest, and how late the metadata store answers them.
void draw_terms(Experiment& experiment, LogArena& arena) {
  Dice dice = experiment.dice("log_cluster.terms");
  // Faster than it answers: whoever opens a log may be replaced before it hears that it has it.
  const bool fight = experiment.setting("limit.fight", dice.below(4) == 0 ? 1 : 0) != 0;
  const std::uint64_t term = fight ? 1'500 : 15'000, rest = fight ? 1'500 : 20'000;
  arena.term_most = experiment.setting_ms("limit.term_ms", milliseconds(500 + dice.below(term)));
  arena.rest_most = experiment.setting_ms("limit.rest_ms", milliseconds(500 + dice.below(rest)));
  arena.registers.lose_answers = dice.below(2) == 0 ? 0 : 0.1;
  arena.registers.delay_most =
      milliseconds(fight ? 500 + dice.below(3'000) : std::uint64_t{1} << dice.below(9));
}

void draw_arena(Experiment& experiment, LogArena& arena, std::uint64_t hosts) {
  Dice dice = experiment.dice("log_cluster.shape");
  const auto setting = [&experiment](std::string_view name, std::uint64_t drawn) {
    return static_cast<std::uint32_t>(experiment.setting(name, drawn));
  };
  arena.partitions = setting("cluster.partitions", 1 + dice.below(2));
  const std::uint32_t copies =
      setting("cluster.replication", 1 + dice.below(std::min<std::uint64_t>(3, hosts)));
  arena.replication.copies = std::clamp(copies, 1u, static_cast<std::uint32_t>(hosts));
  const bool in_zones = arena.replication.copies >= 2 && dice.below(3) == 0;
  arena.replication.zones =
      std::clamp(setting("limit.zones", in_zones ? 2 : 1), 1u, std::min(3u, copies));
  arena.nodeset_size = setting("limit.nodeset_size", dice.below(hosts + 1));
  arena.wal = draw_wal_options(experiment.dice("log_cluster.wal"));
  arena.window_records = setting("limit.window_records", 4 + dice.below(60));
  arena.trims = 0.03 * setting("limit.trims", dice.below(3) == 0 ? 0 : 1);
  // Down to nothing now and then: what is left in a file are seals and ends.
  Dice keeps = experiment.dice("log_cluster.keeps");
  arena.trim_keeps = setting("limit.trim_keeps", keeps.below(3) == 0 ? 0 : 20);
  // A stream that may not grow for ever: then what is trimmed has to make room.
  Dice tight = experiment.dice("log_cluster.tight");
  const bool is_tight = arena.trims > 0 && tight.below(2) == 0;
  const std::uint32_t segments = setting("limit.segments", is_tight ? 8 + tight.below(12) : 0);
  arena.may_be_full = segments > 0;
  if (segments > 0) arena.wal.bytes_max = std::uint64_t{segments} * arena.wal.segment_bytes;
  arena.large_record_bytes = setting("limit.large_record_bytes", arena.large_record_bytes);
  arena.reader_patience =
      experiment.setting_ms("limit.reader_patience_ms", milliseconds(500 + dice.below(5'000)));
  draw_terms(experiment, arena);
}

bool all_arrived(const LogArena& arena, const std::vector<Host*>& hosts) {
  if (arena.probes.size() < arena.partitions) return false;
  for (const auto& [partition, probe] : arena.probes) {
    for (const Host* host : hosts) {
      const auto read = arena.read_up_to.find({host->node(), partition});
      if (read == arena.read_up_to.end() || read->second <= probe) return false;
    }
  }
  return true;
}

// What no chain names takes no place for long, and what is wanted not much more than it is.
void check_what_is_kept(Experiment& experiment, const LogArena& arena) {
  Universe& universe = experiment.universe();
  const auto chains = arena.registers.chains;
  const Nanos looked = universe.loop.now() + nanos(2 * log_sweep_every + seconds(2));
  universe.run_until(looked, [] { return false; });
  const auto holds_too_much = [&arena](const auto& node_and_stream) {
    const auto& stream = node_and_stream.second;
    return stream->disk_bytes() > 4 * stream->live_bytes() + 8 * arena.wal.segment_bytes;
  };
  // The last sweep may have just retired files, which the WAL keeps for reuse during a burst.
  universe.run_until(looked + nanos(2 * arena.wal.burst_memory + seconds(1)),
                     [&] { return std::ranges::none_of(arena.streams, holds_too_much); });
  const auto report = [&](std::string_view subject, NodeId node, std::string detail) {
    experiment.report({.check = "log-disk-kept",
                       .subject = std::string(subject),
                       .detail = fmt::format("n{}: {}", node.raw(), detail)});
  };
  for (const auto& [node, stream] : arena.streams) {
    for (const wal::LogletState& state : stream->loglets()) {
      const auto chain = chains.find(log::partition_of(state.loglet));
      if (chain == chains.end() || state.loglet >= chain->second.chain.loglets.back().id) continue;
      const auto& named = chain->second.chain.loglets;
      if (std::ranges::find(named, state.loglet, &log::Loglet::id) != named.end()) continue;
      report(
          "loglet", node,
          fmt::format("loglet {} is still stored, but no chain refers to it", state.loglet.raw()));
    }
    if (holds_too_much(std::pair(node, stream))) {
      report("bytes", node,
             fmt::format("the WAL files hold {} bytes, of which only {} are live",
                         stream->disk_bytes(), stream->live_bytes()));
    }
  }
}

// With nothing to do only deadlines make something happen: a wait that is always over, or a
// period of nothing, would spin (museum 14).  Registers that are polled are most of it.
void rest(Experiment& experiment, LogArena& arena, std::uint64_t hosts, Duration lasts) {
  if (lasts == Duration(0)) return;
  arena.resting = true;
  Universe& universe = experiment.universe();
  const auto pass = [&universe](Duration span) {
    universe.run_until(universe.loop.now() + nanos(span), [] { return false; });
  };
  pass(seconds(10));  // what was begun ends
  const std::uint64_t before = universe.loop.event();
  pass(lasts);
  const std::uint64_t events = universe.loop.event() - before;
  const std::uint64_t most =
      events_of_an_idle_host * hosts * static_cast<std::uint64_t>(lasts / seconds(1));
  if (events <= most) return;
  experiment.report(
      {.check = "liveness.busy_while_idle",
       .subject = "rest",
       .detail = fmt::format("the idle cluster ran {} events, expected at most {}", events, most)});
}

// The time that the slowest reader chooses to sleep does not count against the log.
bool all_arrive(Experiment& experiment, LogArena& arena, const std::vector<Host*>& hosts,
                Duration within) {
  Universe& universe = experiment.universe();
  const auto arrived = [&] { return all_arrived(arena, hosts); };
  if (!experiment.heal(within, [] { return true; })) return false;
  arena.slept.clear();
  const Nanos began = universe.loop.now();
  for (Duration slept = {}; !universe.run_until(began + nanos(within + slept), arrived);) {
    const Duration granted = slept;
    for (const auto& [reader, total] : arena.slept) slept = std::max(slept, total);
    if (slept == granted) break;
  }
  return experiment.heal(Duration(), arrived);
}

}  // namespace

Verdict log_cluster(const Config& config) {
  LogHosts log(config);
  Experiment& experiment = log.experiment();
  Universe& universe = experiment.universe();
  LogArena& arena = log.arena();
  const std::uint64_t count = std::clamp<std::uint64_t>(
      experiment.setting("cluster.nodes", 3 + experiment.dice("log_cluster.hosts").below(5)), 1,
      20);
  const Duration chaos =
      experiment.setting_ms("time.chaos_ms", chaos_usual * (experiment.explores() ? 2 : 1));
  experiment.explore_races(Trigger::Where::cluster);
  const Duration heal = experiment.setting_ms("time.heal_ms", heal_usual);
  const Duration idle = experiment.setting_ms("time.idle_ms", Duration(0));
  draw_arena(experiment, arena, count);

  // Across three zones nearly any set of nodes spans two, which would leave the zone rule untested.
  const bool two_zones =
      experiment.extra("limit.two_zones", count >= 4 && arena.replication.zones == 2) != 0;

  log.start(count, two_zones ? 2 : 3);
  const std::vector<std::string>& names = log.names();
  const std::vector<Host*>& hosts = log.hosts();
  DiskLosses losses(universe, arena, names, experiment.dice("log_cluster.losses"));
  losses.plan(experiment.setting("limit.lost_disks", experiment.dice("log_cluster.wipes").below(4)),
              chaos);

  if (experiment.chaos({.nodes = names, .helpers = {}}, chaos)) {
    arena.calm = true;
    arena.heir = hosts[experiment.dice("log_cluster.heir").below(count)]->node();
    arena.registers.lose_answers = 0;
    arena.registers.delay_most = milliseconds(5);
    if (all_arrive(experiment, arena, hosts, heal)) {
      // A last start, so that nothing is only in memory; all read anew, of a writer who says no
      // more than he must.
      for (Host* host : hosts) host->crash(Death::power_loss);
      arena.quiet = true;
      arena.probes.clear();
      arena.read_up_to.clear();
      for (Host* host : hosts) host->restart();
      if (all_arrive(experiment, arena, hosts, heal)) {
        arena.quiet = false;
        if (!arena.may_be_full) OneCopyAway(experiment, arena).run();
        check_what_is_kept(experiment, arena);
        rest(experiment, arena, count, idle);
      }
    }
  }
  return experiment.verdict();
}

}  // namespace perdure::sim

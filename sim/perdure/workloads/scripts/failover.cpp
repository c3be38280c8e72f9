#include "sim/perdure/workloads/scripts/failover.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/framework/network/network.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/drill.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/requests.h"
#include "sim/perdure/workloads/scripts/loaded_cluster.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;

// Longer than the timeout of a connection, so that the run also covers what happens then.
constexpr Duration outage = milliseconds(3500);
// The load is full until the failure is detected, and light afterwards to keep a run cheap.
constexpr Duration full_load_after_failure = milliseconds(600);
constexpr Duration light_think_time = milliseconds(600);
constexpr Duration election_after_suspicion_max = milliseconds(300);

enum class Failure : std::uint8_t { freeze, power_loss, crash };
constexpr std::array failure_names = {"froze", "lost power", "crashed"};

class FailoverRun {
 public:
  explicit FailoverRun(const Config& config) : cluster_(config) {}

  Verdict run() {
    const LoadedCluster::Shape shape = draw_settings();
    if (cluster_.form(shape) &&
        cluster_.experiment().chaos({.nodes = cluster_.fleet().names()}, milliseconds(0))) {
      std::uint64_t round = 0;
      while (round < rounds_ && run_round(round)) ++round;
      // The drill comes first, because its links may be too slow for a large record.
      if (round == rounds_ && has_drill_) drill();
      if (round == rounds_ && large_call_bytes_ > 0) serve_large_call();
    }
    Verdict verdict = cluster_.experiment().verdict();
    if (true_time_) add_property_marks(verdict);
    verdict.drawn += fmt::format("; {} nodes, replication {}; longest waits in ms: {}", shape.nodes,
                                 shape.copies, fmt::join(waits_, ", "));
    return verdict;
  }

 private:
  LoadedCluster::Shape draw_settings() {
    Experiment& experiment = cluster_.experiment();
    Dice dice = experiment.dice("failover.settings");
    const auto setting = [&](std::string_view name, std::uint64_t drawn, std::uint64_t least) {
      return static_cast<std::uint32_t>(std::max(experiment.setting(name, drawn), least));
    };
    LoadedCluster::Shape shape;
    shape.nodes = setting("cluster.nodes", dice.below(2) == 0 ? 3 : dice.between(4, 6), 3);
    shape.all_vote = setting("limit.split_roles", dice.below(3), 0) == 0;
    shape.shards = setting("cluster.shards", dice.between(1, 2), 1);
    shape.partitions = setting("cluster.partitions", dice.between(3, 8), 1);
    // A new loglet has 2R - 1 nodes, and with fewer it could not be sealed without the failed one.
    shape.copies = setting("cluster.replication", shape.nodes < 5 ? 2 : dice.between(2, 3), 2);
    shape.checkpoint_log_bytes =
        setting("limit.checkpoint_log_bytes", dice.log_between(32 << 10, 8 << 20), 1);
    clients_ = setting("workload.clients", dice.log_between(8, 64), 1);
    rounds_ = setting("limit.failover_rounds", 2, 1);
    sync_time_ = experiment.setting_ms("limit.sync_ms", milliseconds(dice.between(4, 10)));
    stall_ = experiment.setting_ms("limit.harmless_stall_ms", milliseconds(dice.between(0, 300)));
    bound_ = experiment.setting_ms("limit.failover_within_ms", milliseconds(1200));
    only_freezes_ = setting("limit.only_freezes", 0, 0) != 0;
    const std::uint64_t large_kib = dice.below(3) == 0 ? 8192 : 2048;
    large_call_bytes_ = experiment.extra("limit.large_call_kib", shape.nodes == 3 ? large_kib : 0)
                        << 10;
    shape.segment_bytes = std::max(shape.segment_bytes, 2 * large_call_bytes_);
    has_drill_ = has_drill(experiment);
    // With all disks and checks in memory, a run needs about 80 times as much.
    copied_bytes_ =
        experiment.extra("limit.copied_kib",
                         has_drill_ && dice.below(3) == 0 ? dice.log_between(2 << 10, 8 << 10) : 0)
        << 10;
    has_drill_ = has_drill_ || copied_bytes_ > 0;
    return shape;
  }

  bool run_round(std::uint64_t round) {
    Dice dice = cluster_.universe().dice("failover.round", round);
    if (!cluster_.wait_until("liveness.at-rest", [this] { return cluster_.is_healthy(); })) {
      return false;
    }
    Host& victim = dice.below(2) == 0 ? cluster_.metadata_leader() : any_host(dice);
    const bool led_metadata = &victim == &cluster_.metadata_leader();
    const auto failure = static_cast<Failure>(only_freezes_ ? 0 : dice.below(5) % 3);
    // Slow syncs keep the rate low while every client has a request in flight.
    faults::Latency& disk_sync = cluster_.universe().weather.disk_sync;
    disk_sync = {sync_time_ / 2, sync_time_ / 2};
    cluster_.start_clients(clients_, &victim);
    if (round == 0 && !tolerates_a_stall(any_host(dice))) return false;
    if (!cluster_.run_for(milliseconds(dice.between(100, 400)))) return false;
    // With fast disks the followers lag, and a takeover can begin before its node has suspected the
    // victim. Such a rate is affordable only briefly.
    if (dice.below(2) == 0) {
      disk_sync = faults::Weather().disk_sync;
      if (!cluster_.run_for(milliseconds(dice.between(20, 40)))) return false;
      cluster_.set_think_time(milliseconds(100));
    }

    forbid_takeovers_by(victim);
    if (led_metadata && failure != Failure::crash) require_prompt_election();
    if (failure == Failure::freeze) {
      victim.pause(nanos(outage));
    } else {
      victim.crash(failure == Failure::crash ? Death::process_crash : Death::power_loss);
      victim.restart_after(nanos(outage));
    }
    cluster_.universe().recorder.count(
        led_metadata ? "check.failovers.metadata_leader" : "check.failovers.other_node", 1);
    if (!cluster_.run_for(full_load_after_failure)) return false;
    cluster_.set_think_time(light_think_time);
    if (!cluster_.run_for(outage - full_load_after_failure) || !cluster_.stop_clients()) {
      return false;
    }

    waits_.push_back(cluster_.longest_wait() / milliseconds(1));
    if (cluster_.longest_wait() <= bound_) return true;
    cluster_.experiment().report(
        {.check = "liveness.failover",
         .subject = "wait",
         .detail =
             fmt::format("{}{} {}, and a client of another node waited {} ms; the bound is {}",
                         victim.name(), led_metadata ? ", the metadata leader," : "",
                         failure_names.at(static_cast<std::size_t>(failure)), waits_.back(),
                         faults::show(bound_))});
    return false;
  }

  // The drills of the other scenarios have drawn settings, and this one has the defaults.
  void drill() {
    if (!cluster_.wait_until("liveness.at-rest", [this] { return cluster_.is_healthy(); })) return;
    true_time_.emplace(cluster_.universe(), cluster_.fleet().hosts(),
                       cluster_.checked().replicas());
    passes_drawn_drill(cluster_.experiment(), cluster_.checked(), *true_time_, copied_bytes_);
  }

  // Each transfer takes longer than any that the nodes have seen.
  void serve_large_call() {
    // Leaders return to the node of the last round in steps, and a move would hedge.
    if (!cluster_.run_for(std::chrono::seconds(3))) return;
    if (!cluster_.wait_until("liveness.at-rest", [this] { return cluster_.is_healthy(); })) return;
    cluster_.start_clients(clients_, nullptr);
    if (!cluster_.run_for(milliseconds(100)) || !cluster_.stop_clients()) return;
    Universe& universe = cluster_.universe();
    Dice dice = universe.dice("failover.large_call", 0);
    universe.network().set_bandwidth(dice.log_between(12 << 20, 48 << 20));
    for (Host* host : cluster_.fleet().hosts()) host->set_cpu_per_byte(dice.between(5, 30));
    const Recorder& recorder = universe.recorder;
    const auto alarms = [&] { return recorder.hits("node.health") + recorder.hits("raft.leads"); };
    const auto repeats = [&] { return recorder.hits("log.rewinds") + recorder.hits("log.hedged"); };
    const std::uint64_t before = alarms();
    // A log begins with small files. Each follower refuses the first record that needs a larger
    // one, and is then late.
    const std::uint64_t repeats_max =
        repeats() + (large_call_bytes_ > wal::Options().first_segment_bytes / 2 ? 4 : 0);
    std::string body(large_call_bytes_, ' ');
    for (char& letter : body) letter = static_cast<char>(dice.between('!', '~'));
    body.front() = 'x';  // The handler fails on purpose if its input begins with '!'.
    const Asked call{.authority = any_host(dice).name() + ":8080",
                     .method = "POST",
                     .target = "/Echo/echo",
                     .headers = {{"content-type", "text/plain"}},
                     .body = std::move(body)};
    const auto is_served = std::make_shared<bool>(false);
    universe.add_host({.name = "large", .helper = true}).start(on_shard_0([=](io::World& world) {
      const Result<Answered> response = ask(world, call, io::never);
      *is_served = response && response->body == call.body;
    }));
    if (!cluster_.wait_until("liveness.large-call", [&] { return *is_served; })) return;
    universe.recorder.count("check.large_calls", 1);
    if (alarms() == before && repeats() <= repeats_max) return;
    cluster_.experiment().report(
        {.check = "false-failover",
         .subject = "large call",
         .detail = "a large call caused a suspicion, an election or the repetition of a record"});
  }

  // A loaded machine stalls a process now and then, and a failover would only add to its load.
  bool tolerates_a_stall(Host& host) {
    const Recorder& recorder = cluster_.universe().recorder;
    const auto alarms = [&] { return recorder.hits("node.health") + recorder.hits("raft.leads"); };
    const std::uint64_t before = alarms();
    cluster_.set_think_time(light_think_time);
    host.pause(nanos(stall_));
    if (!cluster_.run_for(stall_ + milliseconds(300))) return false;
    cluster_.set_think_time(Duration(0));
    if (alarms() == before) return true;
    cluster_.experiment().report(
        {.check = "false-failover",
         .subject = "stall",
         .detail = fmt::format("{} stalled for only {}, and a node was suspected or the metadata "
                               "group held an election",
                               host.name(), faults::show(stall_))});
    return false;
  }

  // The clients' bound is above the election timeout, so it cannot show that gossip cuts that
  // short.
  void require_prompt_election() {
    Universe& universe = cluster_.universe();
    universe.recorder.observe([&universe, suspected_at = Nanos{0},
                               is_elected = false](const TraceEvent& event) mutable {
      if (event.name == "node.health" && event.text("is") == "suspect") suspected_at = event.at;
      if (event.name != "raft.leads" || std::exchange(is_elected, true)) return;
      if (suspected_at == 0 || event.at - suspected_at <= nanos(election_after_suspicion_max))
        return;
      universe.loop.report(
          {.check = "liveness.failover",
           .subject = "election",
           .detail = fmt::format(
               "a metadata leader was elected {} ms after the last node had suspected the old one",
               (event.at - suspected_at) / millisecond)});
    });
  }

  // The victim loses its partitions, and is given none in the first second after its return.
  void forbid_takeovers_by(Host& victim) {
    std::set<std::uint64_t> led;
    for (const ShardView& shard : shards_on(victim)) {
      for (const auto& [id, replica] : shard.replicas()->all()) {
        if (replica->partition() != nullptr && replica->partition()->leads()) led.insert(id.raw());
      }
    }
    Universe& universe = cluster_.universe();
    const Nanos until = universe.loop.now() + nanos(outage + milliseconds(500));
    universe.recorder.observe([&universe, &victim, led, until](const TraceEvent& event) {
      const bool tried_to_lead = event.name == "processor.leader.announced" ||
                                 (event.name == "node.replica.delayed" &&
                                  event.text("why").contains("already has a leader"));
      if (event.at > until || !tried_to_lead) return;
      if (event.host != victim.name() || !led.contains(event.number("partition"))) return;
      universe.loop.report(
          {.check = "false-failover",
           .subject = "return",
           .detail = fmt::format("{} returned and took partition {} back by an outdated placement",
                                 victim.name(), event.number("partition"))});
    });
  }

  Host& any_host(Dice& dice) {
    const std::vector<Host*>& hosts = cluster_.fleet().hosts();
    return *hosts[dice.below(hosts.size())];
  }

  std::optional<TrueTime> true_time_;  // It outlives the experiment.
  LoadedCluster cluster_;
  std::uint32_t clients_ = 0;
  std::uint64_t rounds_ = 0;
  std::uint64_t large_call_bytes_ = 0;
  std::uint64_t copied_bytes_ = 0;
  Duration sync_time_{0};
  Duration stall_{0};
  Duration bound_{0};
  bool only_freezes_ = false, has_drill_ = false;
  std::vector<Duration::rep> waits_;  // in ms, of each round
};

}  // namespace

Verdict failover(const Config& config) {
  // Simulated HTTP over byte streams allows few streams, so the clients would wait for each other.
  Config unthrottled = config;
  unthrottled.plan.framed_http = config.plan.framed_http.value_or(false);
  return FailoverRun(unthrottled).run();
}

}  // namespace perdure::sim

#include "sim/perdure/cluster/drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/io/fibers.h"
#include "engine/log/log.h"
#include "engine/processor/partition.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/network/network.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/harm_watch.h"
#include "sim/perdure/check/properties.h"
#include "sim/perdure/cluster/drill_deployments.h"
#include "sim/perdure/cluster/drill_plan.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration accepted_within = seconds(10);  // docs/user/cluster.md
constexpr Duration alerted_within = seconds(12), normal_within = seconds(20);
constexpr Duration quiet_before_drill = seconds(4);  // longer than a leader waits to renew a loglet
constexpr Duration drill_poll = milliseconds(250), drill_at_most = std::chrono::hours(1);
constexpr std::size_t drill_keys = 8;
constexpr int steps_at_fault = 4;
constexpr std::uint64_t lag_max = 16;  // records, of a replica that has caught up
constexpr std::uint64_t slowest_link_bytes_per_second = 1 << 20;  // that the harness draws
// On that link, this is twice the smallest window of a shard's copies (docs/design/cluster.md).
constexpr Duration link_queue_per_shard_max = milliseconds(250);
using Latencies = std::array<Duration, drill_keys>;

// What the recorder's observer, which outlives the drill, shares with it.
struct DrillState {
  std::optional<HarmWatch> harm;
  bool has_ended = false;
};

std::uint64_t gauge_in(std::string_view metrics, std::string_view series) {
  const std::string start = fmt::format("\n{} ", series);
  const std::size_t at = metrics.find(start);
  CHECK(at != std::string_view::npos);
  metrics.remove_prefix(at + start.size());
  return number_in(metrics.substr(0, metrics.find('\n'))).value();
}

// A follower may then get one record for each round trip, which is less than the drill appends.
bool has_small_log_reads() {
  constexpr std::size_t usual_bytes = 1 << 20, few_records_bytes = 4 << 10;
  return std::ranges::any_of(
      std::array{"log.read_bytes", "log.served_bytes", "log.ahead_bytes"},
      [&](const char* name) { return knob(name, usual_bytes) < few_records_bytes; });
}

// The drill's writes then collide, and the order of their retries decides each one's latency.
bool admits_few_writes_at_once() {
  constexpr std::size_t record_bytes_max = 256;
  return knob("processor.pending_records_max", processor::Options().pending_records_max) <
             drill_keys ||
         knob("log.window_records", log::Options().window_records) < drill_keys ||
         knob("log.window_bytes", log::Options().window_bytes) < drill_keys * record_bytes_max;
}

std::size_t snapshot_bytes_of_leaders(const Fleet& fleet) {
  std::size_t bytes = 0;
  for (Host* node : fleet.hosts()) {
    for (const ShardView& shard : shards_on(*node)) {
      if (!shard.replicas()) continue;
      for (const auto& [partition, replica] : shard.replicas()->all()) {
        if (!replica->log() || replica->snapshots()->kept().empty()) continue;
        for (const tables::SnapshotFile& file : replica->snapshots()->kept().back().files)
          bytes += file.size;
      }
    }
  }
  return bytes;
}

class Drill {
 public:
  struct Parts {
    Experiment& experiment;
    const Fleet& fleet;
    const FleetShape& shape;
    TrueTime& true_time;
    DrillPlan plan;
    std::shared_ptr<DrillState> state;
  };

  Drill(io::World& world, Parts parts)
      : world_(world),
        parts_(std::move(parts)),
        owed_(obligations_under(parts_.plan.faults, parts_.fleet.names())),
        serving_(parts_.fleet.names()) {
    std::erase_if(serving_, [this](const std::string& node) { return !owed_.owes_progress(node); });
    has_witness_ = !serving_.empty();
    if (!has_witness_) serving_ = parts_.fleet.names();
  }

  // Error: cancelled, or there was a finding.
  Result<void> run() {
    if (parts_.plan.copied_bytes > 0) add_state_and_slow_links();
    TRY_VOID(set_stage());
    TRY(normal, measure_latencies());
    const std::uint64_t takeovers_before = takeovers();
    const bool is_safe = node_port("GET", "/cluster/safe").has_value();
    if (is_safe && parts_.plan.lowers_replication_after) {
      TRY_VOID(end_outage_by_lower_replication(*parts_.plan.lowers_replication_after));
    } else if (parts_.plan.raises_replication) {
      TRY_VOID(serve_after_raise());
    } else if (parts_.plan.copied_bytes > 0) {
      TRY_VOID(serve_while_copying());
    } else if (must_serve(is_safe)) {
      TRY_VOID(serve_through_faults());
    } else {
      parts_.true_time.set_strict(true);
      inject_faults();
      TRY_VOID(sleep(seconds(1)));
      const bool is_stuck = !write_all(alerted_within);
      parts_.true_time.set_strict(false);
      if (is_stuck && has_witness_) TRY_VOID(expect_alert());
    }
    TRY_VOID(set_stage());
    // The way to another leader may be longer.
    if (parts_.plan.distance && takeovers() != takeovers_before) return {};
    return expect_latencies(normal);
  }

 private:
  Universe& universe() const { return parts_.experiment.universe(); }
  Instant now() const { return world_.fibers.now(); }
  Result<void> sleep(Duration time) { return world_.fibers.sleep_until(now() + time); }
  void count(std::string_view property) const { universe().recorder.count(property, 1); }
  std::uint64_t takeovers() const { return universe().recorder.hits("processor.leader.announced"); }

  Result<void> require(const Result<void>& outcome, const char* check, const char* subject,
                       std::string_view context) {
    if (outcome || outcome.error().code == Code::cancelled) return outcome;
    parts_.experiment.report(
        {.check = check,
         .subject = subject,
         .detail = fmt::format("in a drill with {}, {}: {}", describe(parts_.plan), context,
                               outcome.error().detail)});
    return outcome;
  }

  Result<void> retry_for(Duration time, const std::function<Result<void>()>& attempt) {
    for (const Instant deadline = now() + time;;) {
      Result<void> outcome = attempt();
      if (outcome || now() + drill_poll >= deadline) return outcome;
      TRY_VOID(sleep(drill_poll));
    }
  }

  // --- requests ---

  Result<std::string> request(const Asked& asked, Instant deadline) {
    TRY(response, ask(world_, asked, deadline));
    if (response.status / 100 == 2) return std::move(response.body);
    return fail(Code::failed, fmt::format("{} {}", response.status, response.body));
  }

  Result<std::string> node_port(const char* method, const char* target, std::string body = {}) {
    return request({.authority = serving_.front() + ":5122",
                    .method = method,
                    .target = target,
                    .body = std::move(body)},
                   now() + accepted_within);
  }

  Result<nlohmann::json> status() {
    TRY(text, node_port("GET", "/cluster/status"));
    return nlohmann::json::parse(text);
  }

  // A repeated key adds a record, but no invocation.
  Result<void> send(std::size_t key, Instant deadline, std::string body = "x") {
    TRY_VOID(request({.authority = serving_[key % serving_.size()] + ":8080",
                      .method = "POST",
                      .target = "/Echo/echo/send",
                      .headers = {{"content-type", "text/plain"},
                                  {"idempotency-key", fmt::format("drill{}", key)}},
                      .body = std::move(body)},
                     deadline));
    return {};
  }

  // A node with small budgets may refuse it.
  void start_step() {
    if (!parts_.plan.runs_steps) return;
    (void)request(
        {.authority = serving_.front() + ":8080", .method = "POST", .target = "/Drill/step/send"},
        now() + accepted_within);
  }

  Result<Latencies> write_all(Duration within) {
    Result<Latencies> latencies;
    const Instant began = now();
    io::Group writing(world_.fibers);
    for (std::size_t key = 0; key < drill_keys; ++key) {
      const auto write = [&, key] {
        const Result<void> sent = retry_for(within, [&] { return send(key, began + within); });
        if (!sent) latencies = std::unexpected(sent.error());
        if (latencies) latencies->at(key) = now() - began;
      };
      writing.start("drill.write", write, io::Stack::large);
    }
    writing.join();
    return latencies;
  }

  Result<Latencies> write_in_turn() {
    Latencies latencies;
    for (std::size_t key = 0; key < drill_keys; ++key) {
      const Instant began = now();
      TRY_VOID(send(key, began + accepted_within));
      latencies.at(key) = now() - began;
    }
    return latencies;
  }

  Result<Latencies> require_writes(const char* subject, std::string_view context) {
    Result<Latencies> written = write_all(accepted_within);
    if (!written) TRY_VOID(require(std::unexpected(written.error()), "its-word", subject, context));
    return written;
  }

  Result<void> set_replication(std::uint32_t copies) {
    const std::string text = log::to_text({copies, parts_.shape.zones, parts_.shape.regions});
    const auto post = [&]() -> Result<void> {
      TRY_VOID(node_port("POST", "/cluster/replication", text));
      return {};
    };
    return require(retry_for(accepted_within, post), "its-word", "replication",
                   "the replication cannot be changed");
  }

  // --- phases ---

  // "Safe" speaks of one node, and the manual says when a cluster can do without more.
  bool must_serve(bool is_safe) const {
    if (owed_.impaired.empty() && owed_.broken_links.empty()) return true;
    return (is_safe && owed_.named_max() == 1) || tolerates(parts_.shape, parts_.plan.faults);
  }

  void inject_faults() {
    universe().loop.after(0, Life(), Kind::nemesis, 0, [this] {
      for (const faults::Fault& fault : parts_.plan.faults) parts_.experiment.inject(fault);
    });
  }

  static std::size_t count_named(const nlohmann::json& cluster) {
    return static_cast<std::size_t>(std::ranges::count_if(
        cluster.at("nodes"),
        [](const nlohmann::json& node) { return node.at("health") != "alive"; }));
  }

  // Ends all faults but the distance, and waits until the cluster has been at rest for a while.
  Result<void> set_stage() {
    const auto changes = [this] {
      const Recorder& recorder = universe().recorder;
      return takeovers() + recorder.hits("node.plan.changed") + recorder.hits("node.health") +
             recorder.hits("node.recovered");
    };
    const auto is_at_rest = [&]() -> Result<void> {
      // In each round, because a node that was told to stop may exit only later.
      universe().loop.after(0, Life(), Kind::nemesis, 0, [this] {
        parts_.experiment.end_faults();
        if (parts_.plan.distance) parts_.experiment.inject(*parts_.plan.distance);
      });
      if (std::string unrest = parts_.fleet.unrest(); !unrest.empty())
        return fail(Code::failed, std::move(unrest));
      const std::uint64_t before = changes();
      TRY_VOID(sleep(quiet_before_drill));
      for (const std::string& node : parts_.fleet.names()) {
        TRY(text,
            request({.authority = node + ":5122", .method = "GET", .target = "/cluster/status"},
                    now() + accepted_within));
        if (count_named(nlohmann::json::parse(text)) > 0) return fail(Code::failed, text);
      }
      return changes() == before ? Result<void>() : fail(Code::failed, "it keeps changing");
    };
    // A return to the lower replication may move a replica, which copies its state again.
    return require(retry_for(rest_at_most + transfer_time_max(), is_at_rest), "back-to-normal",
                   "cluster", "the cluster does not come to rest");
  }

  Result<void> serve_through_faults() {
    TRY(before, status());
    parts_.state->harm.emplace(before, owed_, /*moves_replicas=*/parts_.plan.copied_bytes > 0);
    parts_.true_time.set_strict(true);
    for (int step = 0; step < steps_at_fault; ++step) start_step();
    inject_faults();
    for (const Instant end = now() + parts_.plan.lasts; now() < end || is_copying_;) {
      if (is_load_paused_) {
        TRY_VOID(sleep(seconds(1)));
        continue;
      }
      TRY_VOID(require_writes("safe", "a cluster that was safe and ready accepts no write"));
      (void)send(new_key_++, now() + accepted_within);  // It gives the deployment work.
      start_step();
      TRY_VOID(sleep(seconds(1)));
    }
    parts_.state->harm.reset();
    parts_.true_time.set_strict(false);
    count(property::no_harm);
    if (!owed_.impaired.empty()) count(property::its_word);
    if (!parts_.plan.removed_by_mistake.empty()) TRY_VOID(survive_mistaken_removal());
    return expect_named();
  }

  Result<void> survive_mistaken_removal() {
    TRY(cluster, status());
    for (const nlohmann::json& node : cluster.at("nodes")) {
      if (node.at("name") != parts_.plan.removed_by_mistake || node.at("state") == "gone") continue;
      const std::string target = fmt::format("/cluster/nodes/{}/lost", node.at("id").dump());
      if (node_port("POST", target.c_str()))
        return require(fail(Code::failed, "it was accepted"), "its-word", "removal", target);
      count("check.mistaken_removals");
    }
    return set_replication(parts_.shape.copies);  // A refusal must have left the quorum.
  }

  // The kept results are the state. A node with small budgets may refuse some of the calls.
  void add_state_and_slow_links() {
    const std::size_t body_bytes = std::max<std::size_t>(16 << 10, parts_.plan.copied_bytes / 512);
    Dice dice = universe().dice("drill.state");
    for (std::size_t bytes = 0; bytes < parts_.plan.copied_bytes; bytes += body_bytes) {
      std::string body(body_bytes, ' ');
      for (char& letter : body) letter = static_cast<char>(dice.between('!', '~'));
      (void)send(new_key_++, now() + accepted_within, std::move(body));
    }
    universe().network().set_bandwidth(slowest_link_bytes_per_second);
  }

  // Gossip, Raft and appends wait behind whatever a link has yet to send.
  Result<void> check_link_queues() {
    for (const Host* from : parts_.fleet.hosts()) {
      for (const Host* to : parts_.fleet.hosts()) {
        const Duration wait(universe().network().transmission(*from, *to, 0));
        if (wait <= link_queue_per_shard_max * to->shards()) continue;
        return fail(Code::failed, fmt::format("frames on {} wait for {}", link_name(*from, *to),
                                              faults::show(wait)));
      }
    }
    return sleep(milliseconds(20));
  }

  // Each call is stored with its result, in the log and in a snapshot, and one link may carry all.
  // Each piece takes a round trip, so a distant node may need minutes.
  Duration transfer_time_max() const {
    const std::size_t bytes = 4 * parts_.plan.copied_bytes + stored_bytes_;
    if (bytes == 0) return {};
    std::size_t piece_bytes = bytes;
    for (Host* node : parts_.fleet.hosts()) {
      for (const ShardView& shard : shards_on(*node))
        piece_bytes = std::min(piece_bytes, shard.options().snapshot_piece_bytes);
    }
    const Duration round_trip = parts_.plan.distance ? 2 * parts_.plan.distance->delay : Duration();
    return seconds(bytes / slowest_link_bytes_per_second) +
           round_trip * static_cast<Duration::rep>(bytes / piece_bytes);
  }

  Result<void> expect_copies() {
    const Instant began = now();
    std::uint64_t records = 0;
    const auto are_complete = [&]() -> Result<void> {
      TRY(cluster, status());
      std::map<std::uint64_t, std::vector<std::uint64_t>> applied;
      for (const nlohmann::json& replica : cluster.at("partitions"))
        applied[replica.at("id")].push_back(replica.value("applied", std::uint64_t{0}));
      for (const auto& [partition, lsns] : applied)
        records = std::max(records, std::ranges::max(lsns));
      for (const auto& [partition, lsns] : applied) {
        if (lsns.size() <= parts_.shape.copies ||
            std::ranges::min(lsns) + lag_max < std::ranges::max(lsns))
          return fail(Code::failed, cluster.at("partitions").dump());
      }
      return {};
    };
    Result<void> completed = retry_for(rest_at_most + transfer_time_max(), are_complete);
    if (!completed && parts_.plan.distance && has_small_log_reads()) {
      is_load_paused_ = true;
      const Duration round_trip = 2 * parts_.plan.distance->delay;
      completed =
          retry_for(rest_at_most + round_trip * static_cast<Duration::rep>(records), are_complete);
    }
    TRY_VOID(require(completed, "back-to-normal", "copy", "a new replica does not catch up"));
    if (now() - began >= std::chrono::minutes(1)) count("check.long_copies");
    return {};
  }

  Result<void> serve_while_copying() {
    TRY_VOID(set_replication(parts_.shape.copies + 1));
    io::Group watching(world_.fibers);
    watching.start("drill.links", [this] {
      while (require(check_link_queues(), "no-harm", "link", "copying delays all else")) {
      }
    });
    is_copying_ = true;
    watching.start("drill.copies", [this] { is_copying_ = !expect_copies(); }, io::Stack::large);
    const Result<void> served = serve_through_faults();
    watching.stop();
    TRY_VOID(served);
    return set_replication(parts_.shape.copies);
  }

  Result<void> serve_after_raise() {
    stored_bytes_ = snapshot_bytes_of_leaders(parts_.fleet);
    TRY_VOID(set_replication(parts_.shape.copies + 1));
    const auto is_safe = [this]() -> Result<void> {
      TRY_VOID(node_port("GET", "/cluster/safe"));
      return {};
    };
    TRY_VOID(require(retry_for(rest_at_most + transfer_time_max(), is_safe), "back-to-normal",
                     "cluster", "it does not become safe"));
    inject_faults();
    TRY_VOID(sleep(seconds(1)));
    TRY_VOID(require_writes("safe", "a cluster that was safe accepts no write"));
    // The other nodes must have all data on their disks, and not only in memory.
    universe().loop.after(0, Life(), Kind::nemesis, 0, [this] {
      for (const std::string& node : serving_)
        parts_.experiment.inject(faults::ProcessCrash{.host = node});
    });
    TRY_VOID(sleep(accepted_within));
    TRY_VOID(require_writes("safe", "the other nodes accept no write after their restart"));
    count(property::its_word);
    return set_replication(parts_.shape.copies);
  }

  Result<void> expect_named() {
    std::vector<faults::Fault> active = parts_.plan.faults;
    std::erase_if(active, [this](faults::Fault& fault) {
      return faults::lasting(fault) == nullptr || *faults::lasting(fault) <= parts_.plan.lasts;
    });
    const std::size_t named_min = obligations_under(active, parts_.fleet.names()).named_min;
    if (named_min == 0) return {};
    count(property::not_silent);
    TRY(cluster, status());
    if (count_named(cluster) >= named_min) return {};
    return require(fail(Code::failed, cluster.at("nodes").dump()), "not-silent", "status",
                   "the status names no node");
  }

  Result<void> end_outage_by_lower_replication(Duration outage) {
    const FleetShape& shape = parts_.shape;
    stored_bytes_ = snapshot_bytes_of_leaders(parts_.fleet);
    TRY_VOID(set_replication(shape.copies_max()));
    TRY_VOID(sleep(quiet_before_drill));
    inject_faults();
    TRY_VOID(sleep(seconds(1)));
    if (!write_all(outage) && outage >= alerted_within) TRY_VOID(expect_alert());
    TRY_VOID(set_replication(shape.copies));
    TRY_VOID(require_writes("replication", "writes do not resume with a lower replication"));
    count(property::its_word);
    return {};
  }

  // The conditions of PerdureNodeNotReady and PerdurePartitionsWithoutLeader.
  Result<void> expect_alert() {
    count(property::not_silent);
    std::uint64_t partitions = 0, leaders = 0;
    for (const std::string& node : serving_) {
      TRY(metrics, request({.authority = node + ":5122", .method = "GET", .target = "/metrics"},
                           now() + accepted_within));
      if (gauge_in(metrics, "perdure_ready") == 0) return {};
      partitions = gauge_in(metrics, "perdure_cluster_partitions");
      leaders += gauge_in(metrics, R"(perdure_partitions{mode="leader"})");
    }
    if (leaders < partitions) return {};
    return require(fail(Code::failed, "all nodes are ready, and all partitions are led"),
                   "not-silent", "metrics", "writes are stuck without an alert");
  }

  // The worst of a few rounds. The first round also opens the connections, and does not count.
  Result<Latencies> measure_latencies() {
    Latencies worst = {};
    for (int round = 0; round < 4; ++round) {
      TRY(latencies, require_writes("ready", "a cluster at rest accepts no write"));
      for (std::size_t key = 0; round > 0 && key < drill_keys; ++key)
        worst.at(key) = std::max(worst.at(key), latencies.at(key));
    }
    return worst;
  }

  Result<void> expect_latencies(const Latencies& normal) {
    count(property::back_to_normal);
    bool takes_turns = false;
    const auto is_normal = [&]() -> Result<void> {
      TRY(latencies, takes_turns ? write_in_turn() : write_all(accepted_within));
      for (std::size_t key = 0; key < drill_keys; ++key) {
        if (latencies.at(key) <= 2 * normal.at(key) + milliseconds(20)) continue;
        return fail(Code::failed, fmt::format("{} instead of {}", faults::show(latencies.at(key)),
                                              faults::show(normal.at(key))));
      }
      return {};
    };
    Result<void> outcome = retry_for(normal_within, is_normal);
    takes_turns = !outcome && admits_few_writes_at_once();
    if (takes_turns) outcome = retry_for(seconds(2), is_normal);
    return require(outcome, "back-to-normal", "latency", "a write stays slow after the fault");
  }

  io::World& world_;
  const Parts parts_;
  const Obligations owed_;
  std::vector<std::string> serving_;
  bool has_witness_ = false;  // a node that no fault impairs
  bool is_copying_ = false, is_load_paused_ = false;
  std::size_t new_key_ = drill_keys;
  std::size_t stored_bytes_ = 0;  // of the workload, if a raise of the replication copies it
};

}  // namespace

bool passes_drill(Experiment& experiment, const Fleet& fleet, const FleetShape& shape,
                  TrueTime& true_time, DrillPlan plan) {
  // Damage that no node has read yet would be a second fault.
  const auto is_damaged = [](Host* host) { return host->disk().damaged(); };
  if (std::ranges::any_of(fleet.hosts(), is_damaged)) return true;
  Universe& universe = experiment.universe();
  experiment.budget().refund_ended_faults();
  const Drill::Parts parts{.experiment = experiment,
                           .fleet = fleet,
                           .shape = shape,
                           .true_time = true_time,
                           .plan = std::move(plan),
                           .state = std::make_shared<DrillState>()};
  universe.recorder.observe([parts](const TraceEvent& event) {
    const std::string harm = parts.state->harm ? parts.state->harm->see(event) : "";
    if (harm.empty()) return;
    parts.experiment.report(
        {.check = "no-harm",
         .subject = std::string(event.name),
         .detail = fmt::format("in a drill with only {}, {}", describe(parts.plan), harm)});
  });
  // A cut that has healed would otherwise hold back frames until its planned end.
  universe.network().reset_connections_among(universe.hosts());
  universe.add_host({.name = fmt::format("drill{}", universe.hosts().size()), .helper = true})
      .start(on_shard_0([parts](io::World& world) {
        const Result<void> done = Drill(world, parts).run();
        parts.state->has_ended = true;
        if (!done && done.error().code != Code::cancelled)
          parts.experiment.report(
              {.check = "liveness.served", .subject = "drill", .detail = done.error().detail});
      }));
  if (!comes_to_be(experiment, drill_at_most, "liveness.served",
                   [&] { return parts.state->has_ended ? "" : "the drill does not end"; }))
    return false;
  experiment.end_faults();
  return comes_to_rest(experiment, fleet);
}

bool passes_drawn_drill(Experiment& experiment, const CheckedCluster& cluster, TrueTime& true_time,
                        std::size_t copied_bytes) {
  const std::optional<std::string> echo = deploy_for_drill(experiment, cluster.fleet());
  if (!echo) return false;
  DrillPlan plan = copied_bytes > 0
                       ? DrillPlan{.copied_bytes = copied_bytes}
                       : draw_drill(experiment.dice("cluster.drill"), cluster.shape(), *echo);
  plan.runs_steps = true;
  return passes_drill(experiment, cluster.fleet(), cluster.shape(), true_time, std::move(plan));
}

bool has_drill(Experiment& experiment) { return experiment.extra("limit.fault_drill", 1) != 0; }

void add_property_marks(Verdict& verdict) {
  for (const std::string_view mark : property::all) verdict.marks.try_emplace(std::string(mark), 0);
}

}  // namespace perdure::sim

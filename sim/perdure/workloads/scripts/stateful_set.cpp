#include "sim/perdure/workloads/scripts/stateful_set.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/io/random.h"
#include "sdk/sdk.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/perdure/cluster/serving.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/fakes/handlers/serve_handlers.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint32_t pods_max = 5;  // The host after these runs the stateless node.
constexpr std::uint32_t pods_least = 3;
constexpr Duration scale_down_chaos = seconds(15);
constexpr Duration leave_timeout = seconds(120);
constexpr Duration termination_grace = leave_timeout + seconds(30);
constexpr Duration step_timeout = seconds(240);
constexpr Duration pod_poll = milliseconds(100);

constexpr std::uint64_t side_effect_ms_max = 2500;  // within the default drain time

sdk::Service counter_service() {
  return sdk::object("Counter").exclusive("add", [](sdk::ObjectContext& context) {
    const auto before = context.get<sdk::Bytes>("count").value_or(sdk::Bytes{"0"});
    sdk::Bytes after{std::to_string(std::stoull(before.content) + 1)};
    context.set("count", after);
    return after;
  });
}

class UnwatchedHandlers final : public HandlerWatch {
 public:
  void mismatched(std::string_view /*invocation*/, std::string_view /*detail*/) override {}
  void replayed(std::string_view /*invocation*/, std::string_view /*frames*/) override {}
  void ran(std::string_view /*invocation*/, std::string_view /*name*/) override {}
  void awakeable(std::string_view /*token*/, std::string_view /*id*/) override {}
  void ended(std::string_view /*invocation*/) override {}
};

class StatefulSetRun {
 public:
  explicit StatefulSetRun(const Config& config)
      : experiment_(std::in_place, config,
                    std::set{faults::Kind::wipe_disk, faults::Kind::bit_rot,
                             faults::Kind::misdirected_write}),
        dice_(experiment_->dice("stateful_set")) {}

  Verdict run() {
    const std::uint64_t drawn = experiment_->setting("cluster.replication", 2 + dice_.below(2));
    FleetShape shape{.nodes = pods_max + 1,
                     .copies = std::clamp(static_cast<std::uint32_t>(drawn), 2U, pods_least)};
    for (std::uint32_t i = 0; i < shape.nodes; ++i) {
      shape.shards.push_back(static_cast<std::uint32_t>(1 + dice_.below(2)));
    }
    UnwatchedHandlers watch;
    const CheckedCluster cluster(*experiment_, shape, {.invocations = false},
                                 draw_node_options(*experiment_),
                                 std::bind_front(&StatefulSetRun::prepare, this));
    const Fleet& fleet = cluster.fleet();
    hosts_ = fleet.hosts();
    Host& handlers = universe().add_host({.name = "handlers", .helper = true});
    const auto services = [this, &handlers] {
      return std::vector{counter_service(), side_effect_service(handlers)};
    };
    handlers.start(serve_handlers(services, {}, watch));
    universe()
        .add_host({.name = "client", .helper = true})
        .start(on_shard_0([this](io::World& world) { run_client(world); }));
    run_steps(fleet.names());
    Verdict verdict = experiment_->verdict();
    verdict.drawn += fmt::format("; replication {}, {} increments", shape.copies, increments_);
    experiment_.reset();  // ends the fibers that use the objects above
    return verdict;
  }

 private:
  Universe& universe() { return experiment_->universe(); }
  static std::uint32_t ordinal_of(const Host& host) {
    return static_cast<std::uint32_t>(std::stoul(host.name().substr(1)) - 1);
  }
  std::string stateless_name() const { return fmt::format("ingress-{}", stateless_generation_); }

  sdk::Service side_effect_service(Host& host) {
    return sdk::service("Effect").handler("once", [this, &host](sdk::Context& context, int number) {
      return context.run("effect", [this, &host, number] {
        if (!side_effects_.insert(number).second && is_restarting_) {
          experiment_->report({.check = "planned-stop",
                               .subject = "step",
                               .detail = fmt::format("a rolling restart repeats step {}", number)});
        }
        const io::World& world = host.shard(0).world();
        const milliseconds takes(world.random.below("effect.takes", side_effect_ms_max));
        return world.fibers.sleep_until(world.fibers.now() + takes).has_value();
      });
    });
  }

  // --- the orchestrator ---

  bool restart_pods_in_turn() {
    is_restarting_ = true;
    for (std::uint32_t ordinal = 0; ordinal < replicas_; ++ordinal) {
      Host& host = *hosts_[ordinal];
      const std::uint32_t incarnation = host.incarnation();
      host.tell_to_stop(nanos(termination_grace), dice_.below(2 * second));
      (void)universe().run_until(universe().loop.now() + nanos(step_timeout),
                                 [&] { return host.incarnation() != incarnation; });
      if (!settles("a restart")) return false;
      // As the chart's minReadySeconds does.
      (void)universe().run_until(universe().loop.now() + 4 * second, [] { return false; });
    }
    is_restarting_ = false;
    return true;
  }

  bool prepare(Host& host, node::Options& options) {
    const std::uint32_t ordinal = ordinal_of(host);
    options.join.clear();
    for (std::uint32_t pod = 1; pod <= replicas_; ++pod) {
      options.join.push_back(fmt::format("n{}:5122", pod));
    }
    options.provision_timeout = Duration::max();
    options.drain = node::Options().drain;
    options.stop_delay = milliseconds(300);
    options.leave_timeout = leave_timeout;
    options.remove_stateless_after = seconds(10);
    options.rejoin = true;
    options.leaves_on_stop = [this, ordinal] { return ordinal >= replicas_; };
    if (ordinal == pods_max) {
      options.node_name = stateless_name();
      options.roles = static_cast<std::uint32_t>(membership::NodeRole::ingress);
    }
    return has_begun_ && (ordinal < replicas_ || ordinal == pods_max);
  }

  void restart_within(Host& host, Duration longest) {
    host.crash(Death::power_loss);
    host.restart_after(dice_.below(nanos(longest)));
  }

  void scale_to(std::uint32_t replicas) {
    replicas_ = replicas;
    for (std::uint32_t ordinal = 0; ordinal < pods_max; ++ordinal) {
      Host& host = *hosts_[ordinal];
      const bool has_pod = !shards_on(host).empty();
      if (ordinal >= replicas && has_pod) host.tell_to_stop(nanos(termination_grace), 0);
      if (ordinal < replicas && host.up() && !has_pod) restart_within(host, seconds(2));
    }
  }

  // The node with the empty disk starts first, and finds the others silent for up to 20 s.
  void lose_a_disk() {
    Host& victim = *hosts_[dice_.below(3) != 0 ? 0 : dice_.below(replicas_)];
    for (Host* host : hosts_) {
      if (host != &victim) restart_within(*host, seconds(20));
    }
    victim.crash(Death::power_loss);
    victim.wipe();
    victim.restart_after(0);
    universe().recorder.count("stateful_set.disk_lost", 1);
  }

  void replace_stateless_node() {
    Host& host = *hosts_[pods_max];
    host.crash(Death::power_loss);
    host.wipe();
    ++stateless_generation_;
    host.restart_after(0);
  }

  void run_steps(const std::vector<std::string>& names) {
    experiment_->have_fair_weather(true);
    has_begun_ = true;
    for (Host* host : hosts_) restart_within(*host, seconds(12));
    if (!settles("the first start")) return;
    scale_to(pods_max);
    if (!settles("scaling up")) return;
    if (experiment_->extra("limit.rolling_restart", 1) != 0 && !restart_pods_in_turn()) return;

    // A fault may end a pod before it has left. It is then still a member when it comes back.
    experiment_->have_fair_weather(false);
    universe().loop.after(dice_.below(nanos(scale_down_chaos)), Life(), Kind::nemesis, 0, [this] {
      if (is_in_chaos_) scale_to(pods_least);
    });
    is_in_chaos_ = true;
    const faults::Victims victims = {.nodes = names,
                                     .helpers = {"handlers"},
                                     .marks = {"node.leave.began", "node.state.changed"}};
    if (!experiment_->chaos(victims, scale_down_chaos)) return;
    is_in_chaos_ = false;
    if (!experiment_->heal(step_timeout, [] { return true; })) return;
    scale_to(pods_max);
    if (!settles("an interrupted scale-down")) return;

    scale_to(pods_least);
    if (!settles("scaling down")) return;
    lose_a_disk();
    if (!settles("the loss of a disk")) return;
    replace_stateless_node();
    settles("the replacement of the stateless node");
  }

  // --- checks ---

  // Waits until the cluster is what the orchestrator wants, and then serves two more calls.
  bool settles(std::string_view step) {
    const Nanos deadline = universe().loop.now() + nanos(step_timeout);
    std::uint64_t goal = increments_ + 2;
    while (!universe().loop.stopped()) {
      check_one_cluster();
      std::string obstacle = membership_obstacle();
      if (!obstacle.empty()) {
        goal = increments_ + 2;
      } else if (increments_ < goal) {
        obstacle = "the client's call does not return";
      } else if (std::ranges::any_of(log_nodes_, [this](NodeId id) { return is_removed(id); })) {
        obstacle = "a log still has records on a removed node";
      }
      if (obstacle.empty()) return true;
      if (universe().loop.now() >= deadline) {
        experiment_->report({.check = "liveness.membership",
                             .subject = "cluster",
                             .detail = fmt::format("after {}, {}", step, obstacle)});
      }
      (void)universe().run_until(universe().loop.now() + nanos(pod_poll), [] { return false; });
    }
    return false;
  }

  std::optional<ShardView> serving_on(std::uint32_t ordinal) const {
    const auto shards = shards_on(*hosts_[ordinal]);
    return !shards.empty() && shards.front().is_serving() ? std::optional(shards.front())
                                                          : std::nullopt;
  }
  bool is_removed(NodeId node) const {
    return serving_on(0).value().state()->nodes().was_removed(node);
  }

  void check_one_cluster() {
    for (Host* host : hosts_) {
      const auto shards = shards_on(*host);
      if (shards.empty() || shards.front().layout().partitions == 0) continue;
      const std::uint64_t fingerprint = shards.front().layout().fingerprint;
      if (fingerprint == fingerprint_.value_or(fingerprint)) {
        fingerprint_ = fingerprint;
        continue;
      }
      experiment_->report({.check = "one-cluster",
                           .subject = "cluster",
                           .detail = host->name() + " belongs to a second cluster"});
    }
  }

  // Empty if the running pods are the members, all active, and the stateful ones are the voters.
  std::string membership_obstacle() const {
    std::set<NodeId> pods;
    for (std::uint32_t ordinal = 0; ordinal <= pods_max; ++ordinal) {
      const std::optional<ShardView> pod = serving_on(ordinal);
      const bool is_wanted = ordinal < replicas_ || ordinal == pods_max;
      if (is_wanted != (pod && !pod->is_stopping()) || (!is_wanted && pod)) {
        return hosts_[ordinal]->name() + (is_wanted ? " does not serve" : " has not stopped");
      }
      if (pod) pods.insert(pod->layout().node);
    }
    const ShardView first = serving_on(0).value();
    for (const membership::NodeEntry& node : first.state()->nodes().nodes) {
      const auto wanted =
          pods.erase(node.id) != 0 ? membership::NodeState::active : membership::NodeState::gone;
      if (node.state != wanted) {
        return fmt::format("{} is {}", node.name, membership::name_of(node.state));
      }
    }
    if (!pods.empty()) return "a pod is not in the node list";
    const raft::Configuration& group = first.metadata_member()->raft().configuration();
    for (std::uint32_t ordinal = 0; ordinal < replicas_; ++ordinal) {
      if (!group.is_voter(serving_on(ordinal).value().layout().node)) return "a pod is not a voter";
    }
    return group.voters.size() == replicas_ ? "" : "a removed node is still a voter";
  }

  // --- the client ---

  // Repeats the request at random nodes until one succeeds. Absent if the run is over.
  std::optional<std::string> succeed(io::World& world, int port, Asked request) const {
    while (world.fibers.sleep_until(world.fibers.now() + milliseconds(200))) {
      const std::uint64_t pod = world.random.below("client.ingress", replicas_ + 1);
      request.authority = fmt::format("n{}:{}", pod < replicas_ ? pod + 1 : pods_max + 1, port);
      const Result<Answered> answer = ask(world, request, world.fibers.now() + seconds(3));
      if (answer && answer->status / 100 == 2) return answer->body;
    }
    return std::nullopt;
  }

  // One call at a time and none in doubt, so each response must be the next number.
  void run_client(io::World& world) {
    if (!succeed(world, 9070,
                 {.method = "POST",
                  .target = "/deployments",
                  .headers = {{"content-type", "application/json"}},
                  .body = R"({"uri":"http://handlers:9080"})"})) {
      return;
    }
    while (read_log_nodes(world)) {
      const std::string expected = std::to_string(increments_ + 1);
      const auto count = succeed(world, 8080,
                                 {.method = "POST",
                                  .target = "/Counter/k/add",
                                  .headers = {{"idempotency-key", expected}}});
      if (!count) return;
      if (*count != expected) {
        return experiment_->report(
            {.check = "exactly-once",
             .subject = "Counter",
             .detail = fmt::format("increment {} returned '{}'", expected, *count)});
      }
      ++increments_;
      if (is_restarting_) start_side_effect(world);
    }
  }

  void start_side_effect(io::World& world) const {
    const std::string number = std::to_string(increments_);
    succeed(world, 8080,
            {.method = "POST",
             .target = "/Effect/once/send",
             .headers = {{"content-type", "application/json"}, {"idempotency-key", number}},
             .body = number});
  }

  bool read_log_nodes(io::World& world) {
    const auto body = succeed(world, 5122, {.method = "GET", .target = "/cluster/logs"});
    if (!body) return false;
    log_nodes_.clear();
    const nlohmann::json logs = nlohmann::json::parse(*body).at("logs");
    for (const nlohmann::json& log : logs) {
      for (const nlohmann::json& loglet : log.at("loglets")) {
        for (const nlohmann::json& node : loglet.at("nodeset")) {
          log_nodes_.emplace(node.get<std::uint64_t>());
        }
      }
    }
    return true;
  }

  std::optional<Experiment> experiment_;
  Dice dice_;
  std::vector<Host*> hosts_;
  bool has_begun_ = false;
  bool is_in_chaos_ = false;
  bool is_restarting_ = false;
  std::set<int> side_effects_;  // that have begun
  std::uint32_t replicas_ = pods_least;
  std::uint32_t stateless_generation_ = 1;
  std::optional<std::uint64_t> fingerprint_;
  std::set<NodeId> log_nodes_;  // in the nodeset of any loglet, as the client last saw them
  std::uint64_t increments_ = 0;
};

}  // namespace

Verdict stateful_set(const Config& config) { return StatefulSetRun(config).run(); }

}  // namespace perdure::sim

#include "sim/perdure/workloads/flow/flow_workload.h"

#include <fmt/format.h>

#include <array>

#include "engine/io/fibers.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/flow/flow_probes.h"

namespace perdure::sim {
namespace {

constexpr std::uint64_t flow_clients = 3, backlog_senders = 8;
constexpr Duration flow_poll = std::chrono::milliseconds(250);

template <class Choices>
std::string one_of_flow(FlowClient& client, const Choices& choices) {
  return choices.at(client.below(choices.size()));
}

}  // namespace

FlowWorkload::FlowWorkload(Experiment& experiment, Replicas& replicas, std::vector<Host*> nodes,
                           Use use)
    : experiment_(experiment),
      replicas_(replicas),
      nodes_(std::move(nodes)),
      is_alone_(use == Use::alone),
      limits_(nodes_),
      records_(experiment.universe(), limits_, {"Gate", "Turnstile", "Open"}),
      count_(experiment.universe(), limits_, records_) {
  Dice dice = experiment.dice("flow.workload");
  if (use == Use::never) return;
  if (!is_alone_ && experiment.extra("limit.flow", dice.below(4) == 0) == 0) return;
  operator_.emplace(experiment, limits_, records_, is_alone_);
  operations_ = experiment.setting("limit.flow_operations", is_alone_ ? 40 : 15);
  gap_ = experiment.setting_ms("limit.flow_gap_ms",
                               std::chrono::milliseconds(dice.log_between(200, 3000)));
  const std::uint64_t backlog = dice.log_between(10, is_alone_ ? 120 : 30);
  backlog_ = experiment.setting("limit.flow_backlog", dice.below(2) == 0 ? backlog : 0);
  callers_percent_ = experiment.setting("limit.flow_callers_percent", dice.below(40));
  const double mischief =
      static_cast<double>(experiment.setting("limit.flow_mischief_ppm", 20'000 * dice.below(3))) /
      1e6;
  gates_.mischief = {.vanish = mischief / 2, .error = mischief, .suspend = 3 * mischief};
  gates_.is_request_response =
      experiment.setting("limit.flow_request_response", dice.below(4) == 0) != 0;
  gates_.count = &count_;
}

void FlowWorkload::start() {
  if (!operator_) return;
  Universe& universe = experiment_.universe();
  replicas_.on_committed([this](const CommittedRecord& committed) {
    if (!is_restored_) records_.follow(committed);
  });
  universe.add_host({.name = std::string(gates_host), .helper = true})
      .start(gate_deployment(universe, gates_));
  running_ = 1;
  universe.add_host({.name = "tenants", .helper = true}).start(on_shard_0([this](io::World& world) {
    FlowClient client(world, nodes_);
    if (!operator_->set_up(client)) return;
    is_set_up_ = true;
    run_clients(client);
    while (!is_stopping_ && client.sleep(flow_poll)) {
    }
    if (is_restored_) return;
    run_with_resumes(client, [&] {
      while (!records_.live().empty()) {
        if (!client.sleep(flow_poll)) return false;
      }
      return run_probes(client);
    });
  }));
}

wire::Target FlowWorkload::draw_target(FlowClient& client) const {
  static constexpr std::array scopes = {"", "", "red", "red", "red", "blue", "green"};
  static constexpr std::array limit_keys = {"", "east", "west", "east/one", "east/two", "west/one"};
  wire::Target target{.service = "Gate",
                      .handler = client.below(4) == 0 ? "solo" : "work",
                      .scope = one_of_flow(client, scopes)};
  if (!target.scope.empty()) target.limit_key = one_of_flow(client, limit_keys);
  if (client.below(4) != 0) return target;
  target.service_type = wire::ServiceType::virtual_object;
  target.service = "Turnstile";
  target.key = fmt::format("k{}", client.below(3));
  target.handler = "work";
  return target;
}

bool FlowWorkload::submit(FlowClient& client, wire::Target target, std::string steps) {
  if (is_stopping_) return false;
  const GateRequest request{std::move(target), std::move(steps), std::to_string(requests_.size())};
  requests_.push_back(request);
  return client.send(request);
}

void FlowWorkload::run_clients(FlowClient& client) {
  static constexpr std::array plans = {"w",  "w",  "w",   "ww",  "ww", "",
                                       "ws", "sw", "wSw", "wfw", "Fw", "wFw"};
  static constexpr std::array calls = {"c", "wcw", "Cw", "wCc"};
  io::Group clients(client.world().fibers);
  const auto run_one = [&] {
    for (std::uint64_t left = operations_; left > 0 && client.sleep_up_to(gap_); --left) {
      const bool is_caller = client.below(100) < callers_percent_;
      std::string steps = is_caller ? one_of_flow(client, calls) : one_of_flow(client, plans);
      if (!submit(client, draw_target(client), std::move(steps))) return;
    }
  };
  for (std::uint64_t i = 0; i < flow_clients; ++i) {
    clients.start("flow.client", run_one, io::Stack::large);
  }
  const wire::Target crowded = draw_target(client);
  std::uint64_t unsent = backlog_;
  const auto send_backlog = [&] {
    while (unsent > 0) {
      --unsent;
      if (!submit(client, crowded, "w")) return;
    }
  };
  for (std::uint64_t i = 0; i < backlog_senders; ++i) {
    clients.start("flow.backlog", send_backlog, io::Stack::large);
  }
  operator_->operate_until(client, is_stopping_);
  clients.join();
}

// The resumes go on until the run ends, because a request that timed out may still pause something.
void FlowWorkload::run_with_resumes(FlowClient& client, const std::function<bool()>& body) {
  io::Group resumer(client.world().fibers);
  const auto resume = [&] {
    while (client.sleep(4 * flow_poll)) operator_->resume_all(client);
  };
  resumer.start("flow.resume", resume, io::Stack::large);
  if (body()) --running_;
  resumer.join();
}

bool FlowWorkload::run_probes(FlowClient& client) {
  gates_.mischief = {};
  // A node that is down runs no attempts, but it may return during a probe with another setting.
  std::size_t fewest = SIZE_MAX;
  const auto attempts_max = [&] {
    for (Host* const node : nodes_) {
      for (const ShardView& shard : shards_on(*node)) {
        fewest = std::min<std::size_t>(fewest, shard.options().concurrent_invocations_max);
        if (shard.invoker()) fewest = std::min(fewest, shard.invoker()->attempts_that_fit());
      }
    }
    // Other workloads may keep attempts for longer than a probe lasts.
    return is_alone_ ? fewest : fewest / 2;
  };
  FlowProbes probes(experiment_.universe(), client, limits_, gates_, attempts_max);
  for (int round = 0; round < (is_alone_ ? 4 : 2); ++round) {
    if (!probes.fill_limit(draw_target(client))) return false;
  }
  return !is_alone_ || (probes.overtake_hog() && probes.take_turns());
}

void FlowWorkload::forget_history() {
  is_stopping_ = is_restored_ = true;
  gates_.count = nullptr;
}

void FlowWorkload::audit_restored(std::vector<Host*> nodes) {
  CHECK(is_restored_);
  running_ = 0;
  if (!operator_) return;
  // The first clients read the limits of the original cluster, and may never get a response.
  if (Host& first = experiment_.universe().host("tenants"); first.up())
    first.crash(Death::process_crash);
  nodes_ = std::move(nodes);
  running_ = 1;
  experiment_.universe()
      .add_host({.name = "tenants2", .helper = true})
      .start(on_shard_0([this](io::World& world) {
        FlowClient client(world, nodes_);
        run_audit(client);
      }));
}

void FlowWorkload::run_audit(FlowClient& client) {
  limits_ = LimitHistory(nodes_);
  limits_.sample();
  if (limits_.latest().find_service("Gate") == nullptr) {  // The restore point is older.
    running_ = 0;
    return;
  }
  run_with_resumes(client, [&] {
    if (!operator_->resume_restored(client)) return false;
    for (const GateRequest& request : requests_) {
      if (!client.call(request)) return false;
    }
    experiment_.universe().recorder.count("check.flow.restored_requests", requests_.size());
    return run_probes(client);
  });
}

}  // namespace perdure::sim

#include "sim/perdure/workloads/flow/flow_operator.h"

#include <fmt/format.h>

#include <array>

#include "engine/io/fibers.h"
#include "engine/wire/queue_id.h"
#include "sim/perdure/workloads/flow/gate_handlers.h"

namespace perdure::sim {
namespace {

std::string limit_route(const std::string& subject) {
  const std::size_t slash = subject.find('/');
  if (slash == 0) return "/limits/deployments" + subject;
  if (slash == std::string::npos) return "/limits/services/" + subject;
  return fmt::format("/limits/services/{}/handlers{}", subject.substr(0, slash),
                     subject.substr(slash));
}

std::string pause_route(const std::string& subject) {
  return (subject.starts_with('/') ? "/deployments" : "/services/") + subject;
}

}  // namespace

FlowOperator::FlowOperator(Experiment& experiment, LimitHistory& limits, const FlowChecker& records,
                           bool is_alone)
    : experiment_(experiment), limits_(limits), records_(records), is_alone_(is_alone) {
  Dice dice = experiment.dice("flow.operator");
  const auto percent = [&](std::string_view name, std::uint64_t most) {
    return experiment.setting(name, dice.below(5) == 0 ? 0 : dice.between(20, most));
  };
  rules_ = percent("limit.flow_rules_percent", 90);
  cluster_limits_ = percent("limit.flow_cluster_limits_percent", 90);
  rates_ = percent("limit.flow_rates_percent", 60);
  concurrency_max_ = std::max<std::uint64_t>(
      experiment.setting("limit.flow_concurrency_max", dice.between(1, 5)), 1);
  const auto gap = [&](std::string_view name, std::uint64_t least) {
    const std::uint64_t drawn = dice.below(2) == 0 ? 0 : dice.log_between(least, 10 * least);
    return experiment.setting_ms(name, std::chrono::milliseconds(drawn));
  };
  change_gap_ = gap("limit.flow_change_gap_ms", 1000);
  pause_gap_ = gap("limit.flow_pause_gap_ms", 1000);
  intervention_gap_ = gap("limit.flow_intervention_gap_ms", 200);
}

std::string FlowOperator::deployment() const {
  return "/" + limits_.latest().find_service("Gate")->deployment.text();
}

std::vector<FlowCounter> FlowOperator::subjects() const {
  std::vector<FlowCounter> subjects = {
      {true, "Gate"}, {true, "Gate/solo"}, {true, "Turnstile"}, {true, deployment()}};
  for (const char* pattern : {"red", "blue", "red/east", "red/*", "*/east", "red/east/one",
                              "red/*/*", "*/east/*", "*/*/one"}) {
    subjects.push_back({false, pattern});
  }
  if (is_alone_) subjects.push_back({false, "*"});
  return subjects;
}

std::string FlowOperator::draw_limits(FlowClient& client, const FlowCounter& subject) const {
  const std::uint64_t concurrency =
      subject.name == "Gate/solo" ? 1 : 1 + client.below(concurrency_max_);
  if (client.below(100) >= rates_) return fmt::format(R"({{"concurrency":{}}})", concurrency);
  const std::uint64_t count = 3 + client.below(12);
  const std::string rate = fmt::format(R"("rate":{{"count":{},"interval":"1s","burst":{}}})", count,
                                       1 + client.below(4));
  if (client.below(2) == 0) return "{" + rate + "}";
  return fmt::format(R"({{"concurrency":{},{}}})", concurrency, rate);
}

FlowOperator::Change FlowOperator::setting_of(FlowClient& client,
                                              const FlowCounter& subject) const {
  const std::string limits = draw_limits(client, subject);
  if (subject.is_cluster_wide) return {"PUT", limit_route(subject.name), limits};
  return {"PUT", "/limits/rules",
          fmt::format(R"([{{"pattern":"{}","limits":{},"disabled":{}}}])", subject.name, limits,
                      client.below(8) == 0)};
}

bool FlowOperator::set_up(FlowClient& client) {
  const std::string registration = fmt::format(R"({{"uri":"http://{}:9080"}})", gates_host);
  if (!client.admin_until_done("POST", "/deployments", registration)) return false;
  for (limits_.sample(); limits_.latest().find_service("Gate") == nullptr; limits_.sample()) {
    if (!client.sleep(std::chrono::milliseconds(50))) return false;
  }
  for (const FlowCounter& subject : subjects()) {
    if (client.below(100) >= (subject.is_cluster_wide ? cluster_limits_ : rules_)) continue;
    const Change change = setting_of(client, subject);
    if (!client.admin_until_done(change.method, change.target, change.body)) return false;
    limits_.sample();
  }
  return true;
}

void FlowOperator::operate_until(FlowClient& client, const bool& stop) {
  io::Group operators(client.world().fibers);
  const auto repeat = [&](Duration gap, void (FlowOperator::*operation)(FlowClient&)) {
    if (gap == Duration()) return;
    const auto run = [this, &client, &stop, gap, operation] {
      while (client.sleep_up_to(gap) && !stop) {
        (this->*operation)(client);
        limits_.sample();
      }
    };
    operators.start("flow.operator", run, io::Stack::large);
  };
  repeat(change_gap_, &FlowOperator::change_limit);
  repeat(pause_gap_, &FlowOperator::pause_for_a_while);
  repeat(intervention_gap_, &FlowOperator::intervene);
  operators.join();
}

void FlowOperator::change_limit(FlowClient& client) {
  const std::vector<FlowCounter> all = subjects();
  const FlowCounter& subject = all[client.below(all.size())];
  Change change = setting_of(client, subject);
  if (client.below(4) == 0) {
    change = subject.is_cluster_wide ? Change{"DELETE", limit_route(subject.name), ""}
                                     : Change{"POST", "/limits/rules/bulk-delete",
                                              fmt::format(R"([{{"pattern":"{}"}}])", subject.name)};
  }
  if (client.admin(change.method, change.target, change.body) / 100 != 2) return;
  experiment_.universe().recorder.count("check.flow.limit_changed", 1);
}

std::optional<wire::InvocationId> FlowOperator::draw_live(FlowClient& client) const {
  const std::set<wire::InvocationId>& live = records_.live();
  if (live.empty()) return std::nullopt;
  return *std::next(live.begin(), static_cast<std::ptrdiff_t>(client.below(live.size())));
}

void FlowOperator::pause_for_a_while(FlowClient& client) {
  const std::array<std::string, 3> subjects = {"Gate", "Turnstile", deployment()};
  std::string route = pause_route(subjects.at(client.below(subjects.size())));
  if (const auto id = draw_live(client); id && client.below(2) == 0) {
    route = "/vqueues/" + wire::queue_id(*id, records_.find(*id)->target);
  }
  if (client.admin("POST", route + "/pause") / 100 == 2) {
    experiment_.universe().recorder.count("check.flow.paused", 1);
  }
  limits_.sample();
  if (client.sleep_up_to(std::chrono::seconds(3))) resume_all(client);
}

void FlowOperator::intervene(FlowClient& client) {
  static constexpr std::array<std::string_view, 6> verbs = {"cancel", "kill",   "pause",
                                                            "pause",  "resume", "resume"};
  const std::optional<wire::InvocationId> id = draw_live(client);
  if (!id) return;
  const FlowChecker::Invocation& invocation = *records_.find(*id);
  const std::string_view verb =
      invocation.is_paused ? "resume" : verbs.at(client.below(verbs.size()));
  const bool waits = invocation.flow.stage != tables::FlowStage::running &&
                     invocation.flow.stage != tables::FlowStage::idle;
  if (verb == "pause") ever_paused_.insert(*id);
  const int status = client.admin("PATCH", fmt::format("/invocations/{}/{}", id->text(), verb));
  if (status / 100 != 2 || !waits) return;
  experiment_.universe().recorder.count(fmt::format("check.flow.{}_of_waiting", verb), 1);
}

void FlowOperator::resume_all(FlowClient& client) {
  limits_.sample();
  const wire::FlowRules rules = limits_.latest().flow;
  for (const std::string& queue : rules.paused_queues) {
    client.admin("POST", "/vqueues/" + queue + "/resume");
  }
  for (const FlowCounter& subject : subjects()) {
    const auto limit =
        std::ranges::find(rules.cluster_limits, subject.name, &wire::ClusterLimit::subject);
    if (limit == rules.cluster_limits.end() || !limit->is_paused) continue;
    client.admin("POST", pause_route(subject.name) + "/resume");
  }
  for (const wire::InvocationId& id : std::set(ever_paused_)) {
    if (records_.find(id)->is_paused)
      client.admin("PATCH", "/invocations/" + id.text() + "/resume");
  }
}

bool FlowOperator::resume_restored(FlowClient& client) {
  for (const wire::InvocationId& id : std::exchange(ever_paused_, {})) {
    for (;;) {
      const Answered response{.status =
                                  client.admin("PATCH", "/invocations/" + id.text() + "/resume")};
      if (response.status != 0 && !response.is_for_now()) break;
      if (!client.sleep(std::chrono::milliseconds(200))) return false;
    }
  }
  return true;
}

}  // namespace perdure::sim

#include "sim/perdure/workloads/generator/draw.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <vector>

namespace perdure::sim::generator {
namespace {

// The arguments of a call are evaluated in any order, so no call here has two that draw.
class Generator {
 public:
  Generator(Dice dice, Choices* choices) : dice_(dice), choices_(choices) {}

  Application draw(Duration span) && {
    draw_services();
    const std::vector<Action> actions = draw_features();
    const auto span_us = static_cast<std::uint32_t>(
        std::clamp<std::int64_t>(span / std::chrono::microseconds(1), 1, INT32_MAX));
    for (std::uint32_t bursts = choice("bursts").scaled(15, 50); bursts > 0; --bursts) {
      at_us_ = below(span_us);
      draw_burst(actions);
    }
    auto& operations = *application_.mutable_operation();
    std::stable_sort(operations.pointer_begin(), operations.pointer_end(),
                     [](const auto* a, const auto* b) { return a->at_us() < b->at_us(); });
    return std::move(application_);
  }

 private:
  using Action = void (Generator::*)();  // adds one operation

  // Names the next draw, whose ordinal in the stream varies, so that a focus can force it.
  Generator& choice(const std::string& name) {
    if (choices_ != nullptr) dice_.chosen_by(choices_->stream("generator." + name), 1);
    return *this;
  }
  std::uint32_t below(std::uint64_t n) { return static_cast<std::uint32_t>(dice_.below(n)); }
  std::uint32_t scaled(std::uint32_t low, std::uint32_t high) {
    return static_cast<std::uint32_t>(dice_.log_between(low, high));
  }
  bool one_in(std::uint32_t n) { return below(n) == 0; }
  template <class Item>
  Item one_of(std::initializer_list<Item> items) {
    return items.begin()[below(items.size())];
  }
  std::uint32_t size() { return one_in(3) ? scaled(1, bytes_max_) : 0; }
  std::uint32_t retention() { return one_in(3) ? 0 : scaled(20, 60'000); }

  // --- services ---

  void draw_services() {
    for (std::uint32_t count = 1 + choice("services").below(4), i = 0; i < count; ++i) {
      text::Service& service = *application_.add_service();
      service.set_name(std::string(1, static_cast<char>('A' + i)));
      choice("service_" + service.name());
      service.set_kind(one_of({text::Service::SERVICE, text::Service::OBJECT, text::Service::OBJECT,
                               text::Service::WORKFLOW}));
      draw_options(*service.mutable_options());
      for (std::uint32_t handlers = 2 + below(2); handlers > 0; --handlers) add_handler(service);
    }
    std::vector<Step::Kind> kinds = {Step::GET, Step::SET, Step::SET, Step::CALL, Step::SLEEP};
    for (int kind = Step::Kind_MIN; kind <= Step::Kind_MAX; ++kind) {
      choice("step." + Step::Kind_Name(static_cast<Step::Kind>(kind)));
      kinds.insert(kinds.end(), below(3), static_cast<Step::Kind>(kind));
    }
    for (int i = 0; i < application_.service_size(); ++i) {
      for (text::Handler& handler : *application_.mutable_service(i)->mutable_handler()) {
        draw_program(i, handler, kinds);
        if (has_failing_calls_ && handler.reads().empty() && !one_in(4))
          add_failing_call(i, handler);
      }
    }
  }

  // A failure then ends a chain of callers, which a retry must repair as a whole.
  void add_failing_call(int service, text::Handler& handler) {
    const bool calls = service + 1 < application_.service_size() && !one_in(4);
    Step& step = *handler.add_step() = draw_step(calls ? Step::CALL : Step::FAIL_ONCE, service);
    if (!calls) return;
    step.set_async(one_in(4));
    step.set_must_succeed(!step.async());
    if (step.async()) *handler.add_step() = draw_step(Step::FAIL_ONCE, service);
  }

  void add_handler(text::Service& service) {
    text::Handler& handler = *service.add_handler();
    handler.set_name(fmt::format("h{}", service.handler_size()));
    const bool is_workflow = service.kind() == text::Service::WORKFLOW;
    handler.set_shared(service.handler_size() > 1 &&
                       (is_workflow || (service.kind() == text::Service::OBJECT && one_in(2))));
    if (handler.shared() && one_in(2)) handler.set_reads(one_of({"follower", "follower", "stale"}));
    handler.set_result_bytes(size());
    draw_options(*handler.mutable_options());
    if (!is_workflow || handler.shared()) return;
    handler.mutable_options()->clear_idempotency_retention_ms();  // A run has its own retention.
    if (!one_in(4)) handler.set_workflow_retention_ms(retention());
  }

  void draw_options(text::HandlerOptions& options) {
    if (one_in(3)) options.set_journal_retention_ms(retention());
    if (one_in(3)) options.set_idempotency_retention_ms(retention());
    if (one_in(4)) options.set_inactivity_timeout_ms(scaled(20, 3000));
    if (one_in(4)) options.set_abort_timeout_ms(scaled(2000, 20'000));
    if (one_in(4)) options.set_retry_interval_ms(one_in(3) ? 1100 : scaled(10, 1000));
    if (one_in(5)) options.set_max_attempts(1 + below(4));
    if (one_in(3)) options.set_kill_at_max_attempts(!one_in(3));
    if (one_in(4)) options.set_lazy_state(!one_in(3));
    if (options.lazy_state() && one_in(2)) options.set_eager_key("x");
    if (one_in(4)) options.set_failure_retention_ms(retention());
  }

  void draw_program(int service, text::Handler& handler, const std::vector<Step::Kind>& kinds) {
    constexpr int calls_max = 2;  // so that one request starts at most 15 invocations
    const DeclaredHandler declared = {application_.service(service), handler};
    const bool only_reads = !handler.reads().empty() && !one_in(4);
    const bool is_last = service + 1 == application_.service_size();
    int calls = 0;
    for (std::uint32_t tries = scaled(2, only_reads ? 4 : 20); tries > 0; --tries) {
      const Step::Kind kind =
          only_reads ? one_of({Step::GET, Step::GET, Step::KEYS}) : kinds[below(kinds.size())];
      const bool is_call = kind == Step::CALL || kind == Step::SEND;
      const bool needs_callee = kind >= Step::ATTACH && kind <= Step::SIGNAL;
      if (!declared.may_take(kind) || (needs_callee && calls == 0)) continue;
      if (is_call && (is_last || ++calls > calls_max)) continue;
      *handler.add_step() = draw_step(kind, service);
      if (kind == Step::FAIL) return;
    }
  }

  Step draw_step(Step::Kind kind, int service) {
    const auto is = [kind](std::initializer_list<Step::Kind> kinds) {
      return std::ranges::count(kinds, kind) > 0;
    };
    Step step;
    step.set_kind(kind);
    if (is({Step::GET, Step::SET, Step::CLEAR, Step::AWAIT_PROMISE, Step::PEEK_PROMISE,
            Step::RESOLVE_PROMISE, Step::AWAIT_SIGNAL}) ||
        (kind == Step::SIGNAL && one_in(2))) {
      step.set_name(one_of({"x", "x", "y"}));
    }
    if (is({Step::SLEEP, Step::AWAIT_PROMISE, Step::AWAIT_SIGNAL}) ||
        (is({Step::SEND, Step::ERROR}) && one_in(3))) {
      step.set_ms(scaled(2, 1500));
    }
    if (kind == Step::RUN) step.set_ms(scaled(1, 200));
    if (is({Step::RUN, Step::SET, Step::RESOLVE_PROMISE, Step::CALL, Step::SEND, Step::SIGNAL})) {
      step.set_bytes(size());
    }
    if (is({Step::CALL, Step::SEND}))
      *step.mutable_target() = draw_target(any_handler(service + 1));
    if (is({Step::SLEEP, Step::CALL, Step::ATTACH})) step.set_async(one_in(2));
    if (kind == Step::CALL && !step.async()) step.set_must_succeed(one_in(2));
    if (is({Step::ATTACH, Step::GET_OUTPUT})) step.set_by_name(one_in(2));
    if (is({Step::RUN, Step::RESOLVE_PROMISE, Step::SIGNAL})) step.set_rejects(one_in(4));
    return step;
  }

  DeclaredHandler any_handler(int first_service = 0) {
    const text::Service& service =
        application_.service(first_service + below(application_.service_size() - first_service));
    return {service, service.handler(below(service.handler_size()))};
  }

  text::Target draw_target(const DeclaredHandler& declared) {
    text::Target target;
    target.set_service(declared.service.name());
    target.set_handler(declared.handler.name());
    if (declared.is_keyed()) target.set_key(fmt::format("k{}", below(keys_)));
    if (has_scopes_ && one_in(2)) {
      target.set_scope(one_of({"red", "red", "blue"}));
      target.set_limit_key(one_of({"", "", "east", "west", "east/one"}));
    }
    if (!declared.is_workflow_run() && one_in(3)) {
      target.set_idempotency_key(fmt::format("i{}", below(keys_)));
    }
    if (has_labels_ && one_in(2)) target.set_label(one_of({"tag=a", "tag=a", "tag=b", "other=a"}));
    return target;
  }

  // --- operations ---

  // Adds the setup of the features that the seed has, and returns their actions, each as often as
  // its weight.
  std::vector<Action> draw_features() {
    struct Feature {
      const char* name;
      Action action;
      std::uint32_t percent_of_seeds, weight, uses_in_setup;
    };
    std::vector<Action> actions(5, &Generator::invoke);
    for (const auto& [name, action, percent_of_seeds, weight, uses_in_setup] :
         std::initializer_list<Feature>{
             {"set_limit", &Generator::set_limit, 65, 1, 3},
             {"set_time_to_live", &Generator::set_time_to_live, 60, 1, 2},
             {"change_schedule", &Generator::change_schedule, 50, 1, 2},
             {"produce", &Generator::produce, 50, 3, 0},
             {"act_on_invocation", &Generator::act_on_invocation, 80, 6, 0},
             {"restart", &Generator::restart, 50, 1, 0},
             {"retry", &Generator::retry, has_failing_calls_ ? 100U : 60U,
              has_failing_calls_ ? 8U : 3U, 0},
             {"change_hook", &Generator::change_hook, 50, 1, 2},
             {"pause_or_resume", &Generator::pause_or_resume, 40, 1, 0},
             {"patch_state", &Generator::patch_state, 50, 1, 0},
             {"start_job", &Generator::start_job, 35, 1, 0},
             {"release", &Generator::release, 35, 1, 1},
             {"read", &Generator::read, 70, 3, 0},
             {"query", &Generator::query, 50, 1, 0}}) {
      if (choice(name).below(100) >= percent_of_seeds) continue;
      actions.insert(actions.end(), weight, action);
      for (std::uint32_t use = 0; use < uses_in_setup; ++use) {
        target_ = draw_target(any_handler());
        (this->*action)();
      }
    }
    is_setup_ = false;
    return actions;
  }

  // The operations of a burst concern one object and mostly one invocation. They are apart by
  // anything from microseconds to the whole life of an invocation.
  void draw_burst(const std::vector<Action>& actions) {
    const std::uint32_t gap_us = scaled(50, 300'000);
    target_ = draw_target(any_handler());
    invoke();
    at_us_ += scaled(1000, 200'000);
    for (std::uint32_t count = scaled(1, 12); count > 0; --count) {
      at_us_ += below(gap_us);
      (this->*actions[below(actions.size())])();
    }
  }

  Operation& add(Operation::Kind kind) {
    Operation& operation = *(is_setup_ ? application_.add_setup() : application_.add_operation());
    operation.set_at_us(at_us_);
    operation.set_kind(kind);
    const bool may_be_team = kind == Operation::JOB || kind == Operation::QUERY_INVOCATIONS ||
                             kind == Operation::QUERY_STATE || kind == Operation::INVOCATION;
    if (may_be_team && !target_.service().empty() && application_.operation_size() % 2 == 0) {
      operation.set_as_team(true);
      operation.mutable_target()->set_service(target_.service());
    }
    if (kind >= Operation::INVOCATION) {
      operation.set_pick(one_in(3) ? below(8) : 0);
      operation.set_unfinished(kind != Operation::RESTART && kind != Operation::RETRY && one_in(2));
    }
    return operation;
  }

  void add_admin(const std::string& request, const nlohmann::json& body = nullptr) {
    Operation& operation = add(Operation::ADMIN);
    operation.set_request(request);
    if (!body.is_null()) operation.set_body(body.dump());
  }

  DeclaredHandler handler_of(const text::Target& target) const {
    return find_handler(application_, target.service(), target.handler()).value();
  }

  void invoke() {
    Operation& operation = add(one_in(3) ? Operation::SEND : Operation::CALL);
    text::Target& target = *operation.mutable_target() = target_;
    if (one_in(2)) {
      const text::Service& service = handler_of(target).service;
      target.set_handler(service.handler(below(service.handler_size())).name());
      target.clear_idempotency_key();
    }
    if (has_scopes_ && one_in(8)) target.set_scope(one_of({"red", "blue"}));  // the same names
    if (!target.scope().empty() && one_in(3)) target.set_limit_key(one_of({"", "east", "west"}));
    operation.set_bytes(size());
    if (operation.kind() == Operation::SEND && one_in(3)) operation.set_delay_ms(scaled(1, 5000));
  }

  // Only a call without a scope or an idempotency key can run on a follower.
  void read() {
    for (const text::Handler& handler : handler_of(target_).service.handler()) {
      if (handler.reads().empty()) continue;
      text::Target& target = *add(Operation::CALL).mutable_target();
      target.set_service(target_.service());
      target.set_key(target_.key());
      target.set_handler(handler.name());
    }
  }

  void produce() {
    if (!application_.has_kafka_sink()) {
      application_.mutable_kafka_sink()->set_service(target_.service());
      application_.mutable_kafka_sink()->set_handler(target_.handler());
    }
    if (one_in(8)) add(Operation::REBALANCE).set_delay_ms(below(3000));
    Operation& operation = add(Operation::PRODUCE);
    *operation.mutable_target() = draw_target(handler_of(application_.kafka_sink()));
    operation.mutable_target()->clear_idempotency_key();
    operation.set_bytes(size());
  }

  void act_on_invocation() {
    if (one_in(10)) add(Operation::RESOLVE);
    const char* request =
        one_of({"cancel", "cancel", "kill", "kill", "pause", "pause", "resume", "resume", "purge",
                "purge-journal", "output", "attach", "status"});
    add(Operation::INVOCATION).set_request(request);
  }

  void restart() { add(Operation::RESTART).set_from(below(4)); }

  void retry() {
    if (one_in(2)) add(Operation::INVOCATION).set_request(one_of({"cancel", "kill"}));
    at_us_ += scaled(100, 200'000);
    Operation& operation = add(one_in(6) ? Operation::JOB : Operation::RETRY);
    if (one_in(3)) operation.set_from(1 + below(6));
    operation.set_force(one_in(3));
    if (operation.kind() == Operation::RETRY) return;
    operation.set_request("retry");
    operation.mutable_target()->set_service(target_.service());
  }

  // The target may fail or pause too, which must start no further hook.
  void change_hook() {
    const std::string path = fmt::format("/hooks/hook{}", below(2));
    if (!is_setup_ && one_in(3)) return add_admin("DELETE " + path);
    const text::Target callee = draw_target(any_handler());
    const std::string key = callee.key().empty() ? "" : "/" + callee.key();
    const bool is_echo = handler_of(callee).is_workflow_run() || one_in(2);
    // A slow target gets only the application's events: a drill's thousands would take hours.
    const std::string handler = one_in(3) ? target_.handler() : is_echo ? "*" : "h*";
    nlohmann::json body = {
        {"source", (one_in(2) ? target_.service() : "*") + "/" + handler},
        {"target", is_echo ? "Echo/echo" : callee.service() + key + "/" + callee.handler()}};
    for (const char* event : {"failed", "paused", "killed"}) {
      if (!one_in(3)) body["on"].push_back(event);
    }
    if (!body.contains("on") || one_in(2)) {
      body["on"].push_back("overdue");
      body["after"] = fmt::format("{}ms", scaled(1000, 5000));
    }
    add_admin("PUT " + path, body);
  }

  void query() {
    const auto kind = one_in(2) ? Operation::QUERY_INVOCATIONS : Operation::QUERY_STATE;
    text::Target& target = *add(kind).mutable_target();
    target.set_service(target_.service());
    if (kind == Operation::QUERY_STATE && !target_.key().empty() && one_in(2))
      target.set_key(target_.key());
  }

  void start_job() {
    Operation& operation = add(Operation::JOB);
    if (one_in(2)) operation.set_delay_ms(scaled(1, 2000));
    operation.set_request(one_of({"cancel", "kill", "pause", "resume", "purge", "purge-journal"}));
    if (one_in(4)) operation.set_rate(scaled(20, 2000));
    operation.mutable_target()->set_service(target_.service());
  }

  // The second deployment names its runs differently, so it cannot replay a journal of the first.
  void release() {
    const int percent = one_of({0, 30, 70, 100});
    if (is_setup_ || one_in(3)) {
      return add_admin("POST /deployments",
                       {{"uri", second_deployment_uri}, {"traffic_percent", percent}});
    }
    one_in(4) ? add_admin("POST /deployments/{v2}/rollback")
              : add_admin("PUT /deployments/{v2}/traffic", {{"percent", percent}});
  }

  void set_limit() {
    nlohmann::json limits;
    if (one_in(3)) {
      limits["rate"] = {{"count", scaled(4, 50)}, {"interval", "1s"}, {"burst", scaled(1, 4)}};
    }
    if (limits.is_null() || one_in(2)) limits["concurrency"] = 1 + below(3);
    const bool removes = !is_setup_ && one_in(4);
    if (has_scopes_ && one_in(2)) {
      nlohmann::json rule = {
          {"pattern", one_of({"*", "red", "red/*", "*/east", "*/*", "red/east/*"})}};
      if (!removes) rule["limits"] = limits;
      nlohmann::json rules = nlohmann::json::array({rule});
      std::string wider = rule["pattern"];
      if (!removes && wider.starts_with("red") && one_in(2)) {  // It must not win.
        rules.push_back({{"pattern", wider.replace(0, 3, "*")}, {"limits", {{"concurrency", 4}}}});
      }
      return add_admin(removes ? "POST /limits/rules/bulk-delete" : "PUT /limits/rules", rules);
    }
    std::string path = "/limits/services/" + target_.service();
    if (one_in(3)) path += "/handlers/" + target_.handler();
    if (one_in(5)) path = "/limits/deployments/{v2}";
    removes ? add_admin("DELETE " + path) : add_admin("PUT " + path, limits);
  }

  void pause_or_resume() {
    if (one_in(3)) return add_admin("POST /services/" + target_.service() + "/pause");
    add(one_in(3) ? Operation::PAUSE_QUEUE : Operation::RESUME_ALL);
  }

  void set_time_to_live() {
    if (handler_of(target_).service.kind() != text::Service::OBJECT) return;
    nlohmann::json ttl = fmt::format("{}ms", scaled(1000, 8000));
    if (!is_setup_ && one_in(3)) ttl = nullptr;
    add_admin("PATCH /services/" + target_.service(), {{"state_ttl", ttl}});
  }

  void patch_state() {
    if (target_.key().empty()) return;
    nlohmann::json body = {{"object_key", target_.key()}, {"new_state", nlohmann::json::object()}};
    if (!target_.scope().empty()) body["scope"] = target_.scope();
    if (!one_in(4)) body["new_state"][one_of({"x", "y"})] = fmt::format("patch{}", at_us_);
    add_admin("POST /services/" + target_.service() + "/state", body);
  }

  void change_schedule() {
    const std::string path = fmt::format("/schedules/s{}", below(2));
    if (!is_setup_ && !one_in(3)) {
      if (one_in(5)) return add_admin("DELETE " + path);
      return add_admin("POST " + path + one_of({"/pause", "/resume", "/resume", "/trigger"}));
    }
    const std::string key = target_.key().empty() ? "" : "/" + target_.key();
    nlohmann::json body = {{"target", target_.service() + key + "/" + target_.handler()},
                           {"input", "tick"},
                           {"overlap", one_of({"allow", "skip", "queue"})}};
    if (one_in(3)) {
      body["cron"] = fmt::format("*/{} * * * * *", 1 + below(5));
    } else {
      body["every"] = fmt::format("{}ms", scaled(700, 5000));
    }
    // After a clock step of hours, `allow` with `all` would start more than a run can finish.
    body["catch_up"] = body["overlap"] != "allow" && one_in(2) ? "all" : one_of({"latest", "none"});
    if (!target_.scope().empty()) body["scope"] = target_.scope();
    if (!target_.limit_key().empty()) body["limit_key"] = target_.limit_key();
    add_admin("PUT " + path, body);
  }

  Dice dice_;
  Choices* const choices_;
  const bool has_scopes_ = !choice("scopes").one_in(3);
  const bool has_labels_ = !choice("labels").one_in(3);
  const bool has_failing_calls_ = choice("failing_calls").one_in(5);
  const std::uint32_t keys_ = choice("keys").scaled(1, 8);
  const std::uint32_t bytes_max_ = choice("small_payloads").one_in(2) ? 100 : 20'000;
  Application application_;
  bool is_setup_ = true;
  std::uint32_t at_us_ = 0;
  text::Target target_;  // of the current burst
};

}  // namespace

Application draw_application(Dice dice, Duration span, Choices* choices) {
  return Generator(dice, choices).draw(span);
}

}  // namespace perdure::sim::generator

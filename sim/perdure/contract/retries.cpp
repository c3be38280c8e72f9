// Fails the attempts of one invocation in a drawn sequence of ways, under a drawn retry policy.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

using wire::MessageType;

constexpr Rule starts_at_once = {"concepts.md#how-a-call-runs", "A call starts an attempt."};
constexpr Rule backs_off = {"deployments.md#retries",
                            "The delay grows by the policy, with up to 30% of jitter."};
constexpr Rule obeys_delay = {"deployments.md#retries",
                              "A delay that is asked for is kept, and costs no attempt."};
constexpr Rule counts_failures = {"deployments.md#retries",
                                  "An attempt is told how many of its step have failed."};
constexpr Rule gives_up = {"concepts.md#errors",
                           "After its attempts of one step, an invocation is paused or killed."};
constexpr Rule shows_failure = {"sql.md#sys_invocation",
                                "The row has the last failure and the next retry."};
constexpr Rule frees_slot = {"flow_control.md#what-counts",
                             "A wait for a retry frees the slot if it takes a second or more."};
constexpr Rule counts_outcomes = {"monitoring.md#metrics",
                                  "Calls, failed attempts and completions are counted."};

constexpr Duration retries_take = std::chrono::seconds(6);
constexpr int free_own_runs = 4;

class RetriesCase {
 public:
  explicit RetriesCase(Session& session) : s_(session) {}

  void run() {
    deploy();
    id_ = s_.send(s_.name + "/work", "", s_.draw_scope());
    AttemptPtr attempt = s_.expect_attempt(starts_at_once, "work");
    if (is_limited_) s_.send(s_.name + "/auto");
    const Instant end = s_.now() + retries_take;
    for (int round = 0; attempt && s_.now() < end && round < 16; ++round) attempt = fail(*attempt);
    const bool succeeds = attempt != nullptr;
    if (succeeds) attempt->complete("done");
    const Response result = s_.ingress("GET /restate/invocation/" + id_ + "/attach");
    s_.expect(gives_up, (result.status == 200) == succeeds, result.body);
    if (!succeeds && !last_error_.message.empty()) {
      s_.expect_members(gives_up, result.json,
                        {{"code", last_error_.code},
                         {"message", last_error_.message},
                         {"stacktrace", last_error_.stacktrace}});
    }
    const auto counted = [this](std::string_view series, std::string_view label = "") {
      return s_.counter(
          fmt::format(R"({}{{service="{}",handler="work"{}}})", series, s_.name, label));
    };
    const auto counters = [&]() -> Json {
      return {counted("ingress.calls", R"(,status="2xx")"), counted("invocation.attempt_failures"),
              counted("invocations.completed", R"(,outcome="success")"),
              counted("invocations.completed", R"(,outcome="failure")")};
    };
    s_.eventually(counts_outcomes, counters, {1, failures_, succeeds ? 1 : 0, succeeds ? 0 : 1});
  }

 private:
  enum class Way { error, asks_delay, retry_after, status, reset, violation, own_run, stops };
  struct StepCounts {
    int spent = 0, delays = 0, own_runs = 0, told = 0;
  };

  void deploy() {
    const wire::EffectiveOptions& defaults = s_.setup().options.invocation_defaults;
    Json service = service_of(s_.name, "SERVICE", {handler_of("work"), handler_of("auto")});
    // A handler's option wins over its service's, which wins over the server's.
    const auto declare = [&](const char* option, const Json& value, const Json& other) {
      const std::uint64_t level = s_.below(4);
      if (level > 0) service[option] = level == 1 ? value : other;
      if (level > 1) service["handlers"][0][option] = value;
      return level > 0;
    };
    const Ms initial = s_.draw_ms(20, 1500), longest = initial + s_.draw_ms(1, 1500);
    const double factor = s_.one_of({1.0, 1.5, 3.0});
    const std::uint64_t attempts = 1 + s_.below(6);
    const bool kills = s_.one_in(2);
    initial_ = declare("retryPolicyInitialInterval", initial.count(), 7)
                   ? initial
                   : defaults.retry_initial_interval;
    longest_ = declare("retryPolicyMaxInterval", longest.count(), 9000)
                   ? longest
                   : defaults.retry_max_interval;
    factor_ = declare("retryPolicyExponentiationFactor", factor, 10) ? factor : 2;
    attempts_max_ =
        declare("retryPolicyMaxAttempts", attempts, 20) ? attempts : defaults.retry_max_attempts;
    kills_ =
        declare("retryPolicyOnMaxAttempts", kills ? "KILL" : "PAUSE", kills ? "PAUSE" : "KILL") &&
        kills;
    const Deployment& deployment = s_.deploy(Json::array({service}), s_.one_of({5, 6, 7, 7}));
    deployment_ = deployment.id;
    is_limited_ = s_.one_in(3);
    if (is_limited_) s_.admin_ok("PUT /limits/services/" + s_.name, {{"concurrency", 1}});
  }

  // Returns the next attempt, or null if the invocation is killed.
  AttemptPtr fail(Attempt& attempt) {
    s_.expect_equal(counts_failures, attempt.start.retry_count_since_last_stored_entry, step_.told);
    const Way way = s_.one_in(3) ? favourite_ : draw_way();
    const Instant failed_at = s_.now();
    last_error_ = {};
    ++failures_;
    ++attempts_;
    std::optional<Ms> asked;
    switch (way) {
      case Way::error: return fail_with_error(attempt, wire::ErrorBehavior::retry);
      case Way::stops:
        return fail_with_error(attempt,
                               s_.one_of({wire::ErrorBehavior::pause, wire::ErrorBehavior::fail}));
      case Way::asks_delay:
        asked = s_.draw_ms(100, 1500);
        attempt.fail({.code = 500, .next_retry_delay = asked->count()});
        break;
      case Way::retry_after:
        asked = Ms(1000);
        attempt.refuse({.status = s_.one_of({429, 503}), .headers = {{"retry-after", "1"}}});
        break;
      case Way::status: attempt.refuse(draw_bad_response()); break;
      case Way::reset: attempt.reset(); break;
      case Way::violation:
        attempt.send(MessageType::end, wire::Void());
        attempt.finish();
        break;
      case Way::own_run:
        if (runs_ == 0) begin_step(attempt);
        attempt.send(MessageType::suspension, own_run_suspension(attempt));
        attempt.finish();
        return follow_policy(failed_at, /*counts=*/++step_.own_runs > free_own_runs);
    }
    ++step_.told;
    return asked ? await_retry(obeys_delay, failed_at, *asked, *asked)
                 : follow_policy(failed_at, true);
  }

  // A proxy may answer in the deployment's place, also with a success.
  io::Response draw_bad_response() {
    io::Response response = {
        .status = s_.one_of({200, 200, 400, 404, 413, 429, 500, 502, 503, 504}),
        .headers = {{"retry-after", s_.one_of({"0", "soon"})}}};
    if (s_.one_in(2)) response.headers.push_back({"content-type", "text/html"});
    return response;
  }

  Way draw_way() {
    if (s_.one_in(12)) return Way::stops;
    return s_.one_in(3) ? Way::error : static_cast<Way>(s_.below(std::to_underlying(Way::stops)));
  }

  void begin_step(Attempt& attempt) {
    attempt.send(MessageType::run_command, wire::CompletableCommand{++runs_, "step"});
    step_ = {};
  }

  wire::SuspensionMessage own_run_suspension(const Attempt& attempt) const {
    if (attempt.version < 7) return {.waiting_completions = {runs_}};
    return {.awaiting_on = wire::Future{.completions = {runs_}}};
  }

  // Before version 7, the behavior is an unknown field.
  AttemptPtr fail_with_error(Attempt& attempt, wire::ErrorBehavior behavior) {
    if (s_.one_in(4)) begin_step(attempt);
    last_error_ = {.code = s_.one_of({500U, 503U, 570U}),
                   .message = fmt::format("failure {}", failures_),
                   .stacktrace = "at work",
                   .related_command_index = runs_,
                   .related_command_name = "step",
                   .related_command_type = std::to_underlying(MessageType::run_command),
                   .behavior = behavior};
    attempt.fail(last_error_);
    ++step_.told;
    if (behavior == wire::ErrorBehavior::retry || attempt.version < 7)
      return follow_policy(s_.now(), true);
    return await_end(behavior == wire::ErrorBehavior::fail);
  }

  AttemptPtr follow_policy(Instant failed_at, bool counts) {
    if (counts && attempts_max_ && std::cmp_greater_equal(++step_.spent, *attempts_max_))
      return await_end(kills_);
    const double grown = static_cast<double>(initial_.count()) * std::pow(factor_, step_.delays++);
    const Ms delay(
        static_cast<std::int64_t>(std::min(grown, static_cast<double>(longest_.count()))));
    return await_retry(backs_off, failed_at, delay, delay * 13 / 10);
  }

  AttemptPtr await_retry(const Rule& rule, Instant failed_at, Ms least, Ms most) {
    if (least > 3 * lateness_max) check_row(failed_at + least);
    AttemptPtr next = s_.expect_attempt(rule, "work", failed_at + least, failed_at + most);
    if (!is_limited_) return next;
    const bool has_passed = s_.next_attempt("auto", s_.now()) != nullptr;
    s_.expect(frees_slot, has_passed ? most >= Ms(1000) : least < Ms(1000),
              fmt::format("another invocation has {}run during a wait of {} to {} ms",
                          has_passed ? "" : "not ", least.count(), most.count()));
    is_limited_ = !has_passed;
    return next;
  }

  void check_row(Instant retry_from) {
    s_.sleep(lateness_max);
    const Json row = s_.invocation(id_, "*");
    if (s_.now() + lateness_max > retry_from) return;  // The query was slow.
    s_.expect_members(shows_failure, row,
                      {{"status", "backing-off"},
                       {"retry_count", attempts_},
                       {"last_attempt_deployment_id", deployment_}});
    s_.expect(shows_failure, row.contains("next_retry_at") && row.contains("last_failure"),
              row.dump());
    if (last_error_.message.empty()) return;
    s_.expect_members(shows_failure, row,
                      {{"last_attempt_server", "contract/1"},
                       {"last_failure_related_command_index", runs_},
                       {"last_failure_related_command_name", "step"},
                       {"last_failure_related_command_type", "Run"}});
    s_.expect(shows_failure, row.value("last_failure", "").contains(last_error_.message),
              row.dump());
  }

  AttemptPtr await_end(bool is_killed) {
    s_.eventually(
        gives_up, [this] { return s_.status_of(id_); }, is_killed ? "completed" : "paused");
    s_.expect_no_attempt(gives_up, "work", 2 * lateness_max);
    if (std::exchange(is_limited_, false)) s_.expect_attempt(frees_slot, "auto");
    if (is_killed) return nullptr;
    const Json row = s_.invocation(id_, "last_failure");
    s_.expect(shows_failure,
              row.at("last_failure").get<std::string>().contains(last_error_.message), row.dump());
    s_.admin_ok("PATCH /invocations/" + id_ + "/resume");
    step_ = {};
    attempts_ = 0;
    return s_.expect_attempt(gives_up, "work");
  }

  Session& s_;
  const Way favourite_ = draw_way();
  Ms initial_{}, longest_{};
  double factor_ = 2;
  std::optional<std::uint64_t> attempts_max_;
  bool kills_ = false;
  bool is_limited_ = false;  // Another invocation waits for the one slot.
  std::string id_, deployment_;
  StepCounts step_;
  std::uint32_t runs_ = 0;
  int failures_ = 0, attempts_ = 0;
  wire::ErrorMessage last_error_;  // empty after any other failure
};

}  // namespace

void check_retries(Session& session) { RetriesCase(session).run(); }

}  // namespace perdure::sim::contract

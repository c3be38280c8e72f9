// What an operator does about failed or waiting work: retry in place, send a signal, cancel.
#include <fmt/format.h>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

using wire::MessageType;

constexpr Rule keeps = {
    "repair.md#retry-in-place",
    "A retry keeps the id, the key, the seed and the earlier steps, and runs the latest code."};
constexpr Rule refuses = {"repair.md#retry-in-place",
                          "A retry that would be wrong is refused, and a preview says so."};
constexpr Rule has_new_outcome = {
    "repair.md#retry-in-place", "attach gives the new outcome, and the history keeps the old one."};
constexpr Rule keeps_failures = {"repair.md#keep-failures-longer",
                                 "failure_retention applies to failures only."};
constexpr Rule signals = {"http_api.md#manage-invocations",
                          "SQL shows what a running handler awaits, and an operator can send it."};
constexpr Rule cancels = {"http_api.md#manage-invocations", "A cancel ends a retry delay."};

class RetryInPlaceCase {
 public:
  explicit RetryInPlaceCase(Session& session) : s_(session) {}

  void run() {
    const Deployment& broken = deploy();
    id_ = s_.send(s_.name + "/key/work", "input", scope_);
    const AttemptPtr first = s_.expect_attempt(keeps, "work");
    s_.expect_status(refuses, s_.admin(route()), 409);
    fail(*first);
    const Deployment& fixed = deploy();
    const bool stays = s_.one_in(3);
    Json options = {{"from", s_.one_of({"failed", "failed", "start", "4"})}};
    if (stays) options["deployment"] = s_.one_of<std::string>({"keep", broken.id});
    const bool is_from_start = options["from"] == "start";
    if (obstacle_ == Obstacle::state) {
      Json patch = {{"object_key", "key"}, {"new_state", {{"paid", {'n', 'o'}}}}};
      if (!scope_.empty()) patch["scope"] = scope_;
      s_.admin_ok("POST /services/" + s_.name + "/state", patch);
    }
    if (obstacle_ == Obstacle::compensation || (obstacle_ == Obstacle::state && !is_from_start)) {
      s_.expect_equal(refuses, retry(options), false);
      options["force"] = true;
    }
    s_.expect_equal(keeps, retry(options), true);

    const AttemptPtr second = s_.expect_attempt(keeps, "work");
    s_.expect_equal(
        keeps, {second->id(), second->start.key, second->start.random_seed, second->deployment},
        {id_, "key", first->start.random_seed, stays ? broken.name : fixed.name});
    s_.expect_equal(keeps, {second->received.size(), second->notification<1>(1U).has_value()},
                    {is_from_start ? 1 : 4, !is_from_start});
    const Json event = s_.rows(
        "SELECT event_json FROM sys_journal_events WHERE event_type = 'Retried' AND id = '" + id_ +
        "'");
    s_.expect(has_new_outcome, event.size() == 1 && event.dump().contains("declined"),
              event.dump());
    s_.expect_equal(has_new_outcome, s_.invocation(id_, "retries_in_place").at("retries_in_place"),
                    1);
    second->complete("shipped");
    if (!keeps_successes_)
      return s_.eventually(keeps_failures, [this] { return Json(s_.status_of(id_)); }, "");
    s_.expect_equal(has_new_outcome, s_.ingress("GET /restate/attach/" + id_).body, "shipped");
    s_.expect_status(refuses, s_.admin(route() + "?force=true"), 409);
  }

 private:
  enum class Obstacle { none, compensation, state };

  const Deployment& deploy() {
    Json service = service_of(s_.name, is_workflow_ ? "WORKFLOW" : "VIRTUAL_OBJECT",
                              Json::array({handler_of("work", is_workflow_ ? "WORKFLOW" : "")}));
    if (!keeps_successes_) {
      service.update({{"journalRetention", 0},
                      {"idempotencyRetention", 0},
                      {"metadata", {{"perdure.failure_retention", "1h"}}}});
      if (is_workflow_) service["handlers"][0]["workflowCompletionRetention"] = 0;
    }
    return s_.deploy(Json::array({service}));
  }

  std::string route() const { return "PATCH /invocations/" + id_ + "/retry"; }

  // Its journal is: the input, a run and its result, a write, a run and its failure.
  void fail(Attempt& attempt) {
    const wire::Failure failure = {.code = 402, .message = "declined"};
    attempt.send(MessageType::run_command, wire::CompletableCommand{1, "charge"});
    attempt.send(MessageType::propose_run_completion,
                 wire::ProposeRunCompletionMessage{1, std::string("charged")});
    attempt.send(MessageType::set_state_command, wire::SetStateCommand{"paid", {"yes"}});
    attempt.send(MessageType::run_command, wire::CompletableCommand{2, "ship"});
    attempt.send(MessageType::propose_run_completion,
                 wire::ProposeRunCompletionMessage{2, failure});
    if (obstacle_ == Obstacle::compensation)
      attempt.send(MessageType::run_command, wire::CompletableCommand{3, "refund"});
    attempt.complete({.result = failure});
    s_.eventually(keeps_failures, [this] { return Json(s_.status_of(id_)); }, "completed");
  }

  // Returns whether it was retried.
  bool retry(Json options) {
    if (s_.one_in(3)) return retry_by_job(std::move(options));
    std::string request = route() + "?force=" + options.value("force", Json(false)).dump();
    for (const char* name : {"from", "deployment"}) {
      if (options.contains(name))
        request += fmt::format("&{}={}", name, options[name].get<std::string>());
    }
    const Response response = s_.admin(request);
    if (response.status != 200) s_.expect_status(refuses, response, 409);
    return response.status == 200;
  }

  bool retry_by_job(Json request) {
    request.update({{"action", "retry"},
                    {"filter", "target_service_name = '" + s_.name + "'"},
                    {"rate", 100},
                    {"dry_run", true}});
    const Json preview = s_.admin_ok("POST /jobs", request);
    request.erase("dry_run");
    Response created = s_.admin("POST /jobs", request);
    for (; created.status == 429; created = s_.admin("POST /jobs", request)) s_.sleep(lateness_max);
    const std::string path = "GET /jobs/" + created.json.at("id").get<std::string>();
    s_.eventually(
        keeps, [&] { return s_.admin_ok(path).at("state"); }, "done", std::chrono::seconds(5));
    const Json job = s_.admin_ok(path);
    s_.expect_members(keeps, job, request);
    s_.expect_members(refuses, job,
                      {{"succeeded", preview.at("would_succeed")},
                       {"skipped", preview.at("would_skip")},
                       {"failed", 0},
                       {"reasons", preview.at("reasons")}});
    return job.at("succeeded") == 1;
  }

  Session& s_;
  const std::string scope_ = s_.draw_scope();
  const bool is_workflow_ = s_.one_in(2), keeps_successes_ = s_.one_in(2);
  const Obstacle obstacle_ = s_.one_of({Obstacle::none, Obstacle::compensation, Obstacle::state});
  std::string id_;
};

}  // namespace

void check_retry_in_place(Session& session) { RetryInPlaceCase(session).run(); }

void check_signals(Session& s) {
  s.deploy(Json::array({service_of(s.name, "SERVICE", Json::array({handler_of("work")}))}));
  const std::string id = s.send(s.name + "/work", "", s.draw_scope());
  const AttemptPtr attempt = s.expect_attempt(signals, "work");
  const wire::Future awaited = {.signals = {wire::first_awakeable_signal},
                                .named_signals = {"approval"},
                                .combinator = wire::Combinator::first_completed};
  attempt->send(MessageType::awaiting_on, wire::AwaitingOnMessage{.awaiting_on = awaited});
  s.eventually(
      signals,
      [&] {
        return Json(s.invocation(id, "last_awaiting_on_future_json").dump().contains("approval"));
      },
      true);
  const bool is_named = s.one_in(2), rejects = s.one_in(2);
  Json body = is_named ? Json{{"name", "approval"}} : Json{{"index", wire::first_awakeable_signal}};
  body[rejects ? "failure" : "value"] = "no";
  s.expect_status(signals, s.admin("POST /invocations/" + id + "/signals", body), 202);
  const auto received = [&] {
    return is_named ? attempt->notification<3>(std::string("approval"))
                    : attempt->notification<2>(wire::first_awakeable_signal);
  };
  s.expect(signals, s.wait_for([&] { return received().has_value(); }, s.now() + lateness_max),
           "no signal has come");
  const wire::NotificationResult result = received().value();
  const auto* value = std::get_if<wire::Value>(&result);
  s.expect_equal(signals,
                 value != nullptr ? value->content : std::get<wire::Failure>(result).message,
                 rejects ? "no" : R"("no")");
  attempt->complete("");
}

void check_prompt_cancel(Session& s) {
  Json service = service_of(s.name, "VIRTUAL_OBJECT", Json::array({handler_of("work")}));
  service.update({{"retryPolicyInitialInterval", 300'000},
                  {"retryPolicyMaxInterval", 300'000},
                  {"retryPolicyMaxAttempts", 5}});
  s.deploy(Json::array({service}));
  if (s.one_in(2)) s.admin_ok("PUT /limits/services/" + s.name, {{"concurrency", 1}});
  const std::string id = s.send(s.name + "/key/work", "", s.draw_scope());
  const AttemptPtr first = s.expect_attempt(cancels, "work", Instant(), s.now() + 2 * lateness_max);
  first->send(MessageType::run_command, wire::CompletableCommand{1, "charge"});
  first->fail({.code = 503, .message = "the bank is down"});
  if (s.one_in(2)) s.sleep(lateness_max);
  s.admin_ok("PATCH /invocations/" + id + "/cancel");
  const AttemptPtr second =
      s.expect_attempt(cancels, "work", Instant(), s.now() + 2 * lateness_max);
  s.expect(cancels, second->notification<2>(wire::cancel_signal).has_value(),
           "the attempt has no cancel signal");
  second->complete({.result = wire::Failure{.code = 409, .message = "cancelled"}});
}

}  // namespace perdure::sim::contract

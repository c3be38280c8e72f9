// Pauses of one invocation, and of a service, a deployment or a queue.
#include <fmt/format.h>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule pauses_attempts = {"http_api.md#manage-invocations",
                                  "pause stops the attempts, and resume restarts them."};
constexpr Rule finishes_closure = {"differences.md#different-behaviour",
                                   "A closure that runs at a pause finishes, and is recorded."};
constexpr Rule cancels = {"http_api.md#manage-invocations",
                          "cancel raises a terminal error in the handler."};
constexpr Rule holds_back = {"flow_control.md#pause",
                             "A pause lets running attempts finish, and starts no new ones."};
constexpr Rule lists_pauses = {"flow_control.md#queues", "The API and SQL show a pause."};

constexpr Ms retry_soon(30);

void deploy_pausable(Session& s, const std::string& type) {
  Json service = service_of(s.name, type, Json::array({handler_of("work")}));
  service["retryPolicyInitialInterval"] = retry_soon.count();
  service["retryPolicyMaxAttempts"] = 100;
  service["retryPolicyExponentiationFactor"] = 1;
  s.deploy(Json::array({service}), s.one_of({5, 7}));
}

// Takes a running attempt through one pause, and returns the one after it.
AttemptPtr pause_once(Session& s, Attempt& attempt, std::uint32_t run) {
  const std::string id = attempt.id(), path = "PATCH /invocations/" + id;
  const auto status = [&] { return s.status_of(id); };
  attempt.send(wire::MessageType::run_command, wire::CompletableCommand{run});
  s.expect_status(pauses_attempts, s.admin(path + "/pause"), 202);
  s.expect(pauses_attempts,
           s.wait_for([&] { return attempt.request_ended.has_value(); }, s.now() + lateness_max),
           "the attempt was not asked to suspend");
  const bool is_taken_back = s.one_in(3), fails = s.one_in(3);
  if (is_taken_back) s.admin_ok(path + "/resume");
  s.sleep(s.draw_ms(1, 300));
  attempt.send(wire::MessageType::propose_run_completion,
               wire::ProposeRunCompletionMessage{run, "result"});
  fails ? attempt.fail({.code = 500}) : attempt.suspend({.completions = {run}});
  if (!is_taken_back) {
    s.eventually(pauses_attempts, status, "paused");
    s.expect_no_attempt(pauses_attempts, "work", lateness_max);
    s.admin_ok(path + "/resume");
  }
  AttemptPtr next = s.expect_attempt(pauses_attempts, "work", Instant(), s.now() + 2 * retry_soon);
  s.expect(finishes_closure, next->notification<1>(run).has_value(),
           "the journal lacks its result");
  return next;
}

}  // namespace

void check_invocation_pauses(Session& s) {
  deploy_pausable(s, "SERVICE");
  if (s.one_in(3)) s.admin_ok("PUT /limits/services/" + s.name, {{"concurrency", 1}});
  const std::string id = s.send(s.name + "/work", "", s.draw_scope());
  const std::string path = "PATCH /invocations/" + id;
  AttemptPtr attempt = s.expect_attempt(pauses_attempts, "work");
  for (std::uint32_t run = 1; run <= 3; ++run) attempt = pause_once(s, *attempt, run);

  attempt->suspend_on_awakeable();
  s.eventually(pauses_attempts, [&] { return s.status_of(id); }, "suspended");
  s.expect_status(pauses_attempts, s.admin(path + "/pause"), 200);
  s.resolve_awakeable(id);
  s.expect_no_attempt(pauses_attempts, "work", lateness_max);
  const bool is_cancelled = s.one_in(2);
  s.admin_ok(path + (is_cancelled ? "/cancel" : "/resume"));
  attempt = s.expect_attempt(is_cancelled ? cancels : pauses_attempts, "work");
  s.expect_equal(cancels, attempt->notification<2>(wire::cancel_signal).has_value(), is_cancelled);
  attempt->complete("done");
}

void check_flow_pauses(Session& s) {
  deploy_pausable(s, "VIRTUAL_OBJECT");
  const std::string scope = s.draw_scope(), target = s.name + "/key/work";
  const std::string id = s.send(target, "", scope);
  AttemptPtr attempt = s.expect_attempt(holds_back, "work");
  const Json row = s.invocation(id, "vqueue_id, last_attempt_deployment_id");
  const std::string queue = row.at("vqueue_id"), deployment = row.at("last_attempt_deployment_id");
  const std::string subject = s.one_of({s.name, deployment, queue});
  const std::string path = fmt::format("POST /{}/{}",
                                       subject == queue    ? "vqueues"
                                       : subject == s.name ? "services"
                                                           : "deployments",
                                       subject);
  const auto is_listed = [&] {
    const Json limits = s.admin_ok("GET /limits");
    const Json listed = item_with(limits.at("cluster_limits"),
                                  subject == s.name ? "service" : "deployment_id", subject);
    return limits.at("paused_vqueues").dump().contains(subject) ||
           (listed.is_object() && listed.at("paused") == true);
  };
  s.admin_ok(path + "/pause");
  s.expect(lists_pauses, is_listed(), "GET /limits lacks it");

  // What comes next is a new invocation, a retry or a resumption.
  const std::uint64_t next = s.below(3);
  std::string waiting = id;
  if (next == 0) {
    attempt->complete("done");
    s.expect_status(holds_back, s.ingress("GET /restate/invocation/" + id + "/attach"), 200);
    waiting = s.send(target, "", scope);
  } else if (next == 1) {
    attempt->fail({.code = 500});
  } else {
    attempt->suspend_on_awakeable();
    s.eventually(holds_back, [&] { return s.status_of(id); }, "suspended");
    s.resolve_awakeable(id);
  }
  s.expect_no_attempt(holds_back, "work", 2 * lateness_max);
  const std::string status = s.status_of(waiting);
  s.expect(lists_pauses, status == "pending" || (next != 0 && status == "ready"),
           "it is " + status);
  s.expect_equal(
      lists_pauses,
      s.rows("SELECT num_inbox, blocked_on FROM sys_scheduler WHERE id = '" + queue + "'"),
      subject == queue ? Json::array()
                       : Json::array({{{"num_inbox", 1}, {"blocked_on", "pause"}}}));
  s.admin_ok(path + "/resume");
  s.expect_attempt(holds_back, "work")->complete("done");
  s.expect(lists_pauses, !is_listed(), "GET /limits still has it");
}

}  // namespace perdure::sim::contract

// Hooks and labels: how failed work is noticed and found.
#include <fmt/format.h>

#include <algorithm>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule shows_hook = {"repair.md#hooks",
                             "PUT creates or replaces a hook, GET returns it, DELETE removes it."};
constexpr Rule reports = {"repair.md#hooks",
                          "Each event that a hook watches sends one call, which describes it."};
constexpr Rule stays_silent = {"repair.md#hooks",
                               "No other event, and no work that a hook has started, sends one."};
constexpr Rule finds = {"repair.md#labels",
                        "SQL finds exactly the invocations that have a label, callees included."};

constexpr Ms overdue_after(1500);

class HookCase {
 public:
  explicit HookCase(Session& session) : s_(session) {}

  void run() {
    Json service = service_of(s_.name, "SERVICE", {handler_of("work"), handler_of("alert")});
    service.update({{"retryPolicyMaxAttempts", 1}, {"retryPolicyOnMaxAttempts", "PAUSE"}});
    s_.deploy(Json::array({service}));
    for (const char* event : {"failed", "paused", "killed", "overdue"}) {
      if (event == event_ || (event != std::string_view("overdue") && s_.one_in(2)))
        hook_["on"].push_back(event);
    }
    if (event_ == "overdue") hook_["after"] = "1s 500ms";
    s_.expect_status(shows_hook, s_.admin("PUT " + path_, hook_), 201);
    s_.expect_members(shows_hook,
                      s_.one_in(2)
                          ? s_.admin_ok("GET " + path_)
                          : item_with(s_.admin_ok("GET /hooks").at("hooks"), "name", s_.name),
                      hook_);
    s_.sleep(lateness_max);

    const Instant sent = s_.now();
    const std::string id =
        s_.send(s_.name + "/work", "", s_.draw_scope(), {{"x-perdure-label", "order=7"}});
    const AttemptPtr attempt = s_.expect_attempt(reports, "work");
    attempt->send(wire::MessageType::run_command, wire::CompletableCommand{1, "charge"});
    const Json error = cause_event(*attempt);
    const Instant latest =
        s_.now() + lateness_max + (event_ == "overdue" ? overdue_after + s_.clock_skew() : Ms(0));
    const AttemptPtr alert = s_.expect_attempt(
        reports, "alert", event_ == "overdue" ? sent + overdue_after - s_.clock_skew() : sent,
        latest);
    const Json report = Json::parse(alert->input.value.content);
    s_.expect_members(reports, report,
                      {{"hook", s_.name},
                       {"event", event_},
                       {"id", id},
                       {"target", s_.name + "/work"},
                       {"labels", {{"order", "7"}}},
                       {"step", "charge"}});
    s_.expect_equal(reports, report.at("error").is_null() ? Json() : report["error"].at("code"),
                    error);
    s_.expect_members(reports, s_.invocation(alert->id(), "invoked_by, invoked_by_hook"),
                      {{"invoked_by", "hook"}, {"invoked_by_hook", s_.name}});
    alert->complete({.result = wire::Failure{.code = 500, .message = "the pager is down"}});
    s_.expect_no_attempt(stays_silent, "alert", 2 * lateness_max);

    s_.expect_status(shows_hook, s_.admin("DELETE " + path_), 204);
    s_.expect_status(shows_hook, s_.admin("GET " + path_), 404);
    s_.sleep(lateness_max);
    s_.admin("PATCH /invocations/" + id + "/kill");
    s_.expect_no_attempt(stays_silent, "alert", lateness_max);
  }

 private:
  // Returns the code of the error that the report must have.
  Json cause_event(Attempt& attempt) {
    if (event_ == "paused") {
      attempt.fail({.code = 503, .message = "the bank is down"});
      return 503;
    }
    if (event_ == "overdue") return nullptr;
    const wire::Failure failure = {.code = 402, .message = "declined"};
    if (event_ == "failed") {
      attempt.send(wire::MessageType::propose_run_completion,
                   wire::ProposeRunCompletionMessage{1, failure});
      attempt.complete({.result = failure});
      return failure.code;
    }
    s_.eventually(
        reports, [&] { return s_.invocation(attempt.id(), "journal_size").at("journal_size"); }, 2);
    s_.admin_ok("PATCH /invocations/" + attempt.id() + "/kill");
    return 409;
  }

  Session& s_;
  const std::string path_ = "/hooks/" + s_.name;
  const std::string event_ = s_.one_of({"failed", "paused", "killed", "overdue"});
  Json hook_ = {{"source", s_.name + s_.one_of({"/*", "/work", "/w*"})},
                {"target", s_.name + "/alert"}};
};

}  // namespace

void check_hooks(Session& session) { HookCase(session).run(); }

void check_labels(Session& s) {
  Json work = handler_of("work");
  work["metadata"] = {{"perdure.label.order", "$.order.id"}, {"perdure.label.none", "$.items[3]"}};
  s.deploy(Json::array({service_of(s.name, "SERVICE", {work, handler_of("auto")})}));
  const std::string value = s.name + " ü";
  const bool is_in_header = s.one_in(2);
  const Json input = {{"order", {{"id", is_in_header ? "overridden" : value}}}};
  const std::string id = s.send(
      s.name + "/work", input.dump(), s.draw_scope(),
      {{"x-perdure-label", is_in_header ? fmt::format("a=b, order={}%20%C3%BC", s.name) : "a=b"}});
  const std::string other =
      s.send(s.name + "/auto", "", "", {{"x-perdure-label", "tag=" + s.name + "%20%C3%BC"}});
  const AttemptPtr attempt = s.expect_attempt(finds, "work");
  attempt->send(
      wire::MessageType::one_way_call_command,
      wire::OneWayCallCommand{
          .service_name = s.name, .handler_name = "auto", .invocation_id_notification_idx = 1});
  s.expect(finds,
           s.wait_for([&] { return attempt->notification<1>(1U).has_value(); },
                      s.now() + 2 * lateness_max),
           "the call has no id");
  const std::string callee = std::get<std::string>(attempt->notification<1>(1U).value());
  if (s.one_in(2)) attempt->complete("");

  const auto expect_found = [&s](const std::string& condition, std::vector<std::string> ids) {
    std::ranges::sort(ids);
    s.eventually(
        finds,
        [&] {
          Json found = Json::array();
          for (const Json& row :
               s.rows("SELECT id FROM sys_invocation WHERE " + condition + " ORDER BY id"))
            found.push_back(row.at("id"));
          return found;
        },
        ids);
  };
  expect_found("label('order') = '" + value + "'", {id, callee});
  expect_found("has_label_value('" + value + "')", {id, callee, other});
  s.expect_equal(finds, Json::parse(s.invocation(callee, "labels").value("labels", "")),
                 {{"a", "b"}, {"order", value}});
  s.admin("PATCH /invocations/" + id + "/kill");
  s.admin_ok("PATCH /invocations/" + id + "/purge");
  expect_found("label('order') = '" + value + "'", {callee});
}

}  // namespace perdure::sim::contract

// How long results, journals and state are kept, and the routes that read them.
#include <fmt/format.h>

#include <algorithm>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule keeps_result = {"configuration.md#invocations",
                               "A result is kept for its retention, and no longer."};
constexpr Rule keeps_journal = {"configuration.md#invocations",
                                "A journal is kept for its retention, and no longer."};
constexpr Rule deduplicates = {"concepts.md#guarantees",
                               "Requests with the same key share one invocation."};
constexpr Rule retrieves = {"http_api.md#call-a-handler",
                            "attach, output and status find an invocation."};
constexpr Rule replaces_state = {"flow_control.md#scopes-and-limit-keys",
                                 "An object in each scope has its own state, which SQL finds."};
constexpr Rule expires_state = {"state_expiry.md#when-the-time-runs",
                                "State is deleted within two seconds after its time to live."};

class RetentionCase {
 public:
  explicit RetentionCase(Session& session) : s_(session) {}

  void run() {
    deploy();
    id_ = s_.send(target(), "first", scope_, headers());
    const AttemptPtr attempt = s_.expect_attempt(retrieves, "work");
    s_.expect_status(retrieves, retrieve("output"), 470);
    s_.expect_equal(retrieves, retrieve("status").json, {{"stage", "started"}});
    const Instant ended_from = s_.now() - 2 * s_.clock_skew();
    attempt->complete("result");
    s_.expect_equal(retrieves, retrieve("attach").body, "result");
    const Instant ended_by = s_.now() + 2 * s_.clock_skew();
    const Ms journal = std::min(journal_, result_);
    if (s_.one_in(2)) s_.sleep_until(ended_from + journal - lateness_max);
    const Json entries = count_entries();
    if (s_.now() < ended_from + journal) s_.expect_equal(keeps_journal, entries, 2);
    s_.sleep_until(ended_from + result_ - lateness_max);
    const Response output = retrieve("output");
    if (s_.now() < ended_from + result_) s_.expect_equal(keeps_result, output.body, "result");
    if (kind_ != Kind::plain && s_.now() + lateness_max / 2 < ended_from + result_) {
      s_.expect_equal(deduplicates, s_.send(target(), "second", scope_, headers()), id_);
      if (s_.now() > ended_from + result_) return;  // It may have started again.
      s_.expect_no_attempt(deduplicates, "work", lateness_max);
    }
    s_.sleep_until(ended_by + journal + lateness_max);
    s_.expect_equal(keeps_journal, count_entries(), 0);
    s_.sleep_until(ended_by + result_ + lateness_max);
    s_.expect_status(keeps_result, retrieve(s_.one_of({"output", "attach", "status"})), 404);
    s_.expect_equal(keeps_result, s_.status_of(id_), "");
    s_.send(target(), "third", scope_, headers());
    s_.expect_attempt(keeps_result, "work")->complete("another result");
  }

 private:
  enum class Kind { plain, idempotent, workflow };

  void deploy() {
    const bool is_workflow = kind_ == Kind::workflow;
    Json service = service_of(s_.name, is_workflow ? "WORKFLOW" : "VIRTUAL_OBJECT",
                              Json::array({handler_of("work", is_workflow ? "WORKFLOW" : "")}));
    const bool is_patched = s_.one_in(3);
    if (!is_patched) {
      Json& declaring = is_workflow || s_.one_in(2) ? service["handlers"][0] : service;
      declaring["journalRetention"] = journal_.count();
      declaring[is_workflow ? "workflowCompletionRetention" : "idempotencyRetention"] =
          result_.count();
    }
    s_.deploy(Json::array({service}));
    if (!is_patched) return;
    s_.admin_ok("PATCH /services/" + s_.name,
                {{"journal_retention", text_of(journal_)},
                 {is_workflow ? "workflow_completion_retention" : "idempotency_retention",
                  text_of(result_)}});
  }

  std::string target() const { return s_.name + "/key/work"; }
  io::Headers headers() const {
    if (kind_ != Kind::idempotent) return {};
    return {{"idempotency-key", "once"}};
  }
  Json count_entries() {
    return s_.rows("SELECT count(*) AS n FROM sys_journal WHERE id = '" + id_ + "'").at(0).at("n");
  }

  // By one of the routes that can name it.
  Response retrieve(const std::string& what) {
    const std::uint64_t route = s_.below(kind_ == Kind::plain ? 3 : scope_.empty() ? 5 : 4);
    if (route == 0) return s_.ingress(fmt::format("GET /restate/invocation/{}/{}", id_, what));
    if (route == 1) return s_.ingress(fmt::format("GET /restate/{}/{}", what, id_));
    if (route == 4) {
      return s_.ingress(kind_ == Kind::workflow
                            ? fmt::format("GET /restate/workflow/{}/key/{}", s_.name, what)
                            : fmt::format("GET /restate/invocation/{}/once/{}", target(), what));
    }
    Json body = {{"target", "invocation"}, {"invocationId", id_}};
    if (route == 3) {
      body = kind_ == Kind::workflow
                 ? Json{{"target", "workflow"}, {"workflowName", s_.name}, {"workflowKey", "key"}}
                 : Json{{"target", "idempotentInvocation"},
                        {"service", s_.name},
                        {"key", "key"},
                        {"handler", "work"},
                        {"idempotencyKey", "once"}};
      if (!scope_.empty()) body["scope"] = scope_;
      s_.expect_equal(retrieves, s_.ingress("POST /restate/lookup", body.dump()).json,
                      {{"invocationId", id_}});
    }
    return s_.ingress("POST /restate/" + what, body.dump());
  }

  Session& s_;
  const Kind kind_ = s_.one_of({Kind::plain, Kind::idempotent, Kind::workflow});
  const std::string scope_ = s_.draw_scope();
  const Ms result_ = s_.draw_ms(1000, 4000);
  Ms journal_ = s_.one_in(4) ? Ms(0) : s_.draw_ms(500, 5000);
  std::string id_;
};

}  // namespace

void check_retention(Session& session) { RetentionCase(session).run(); }

void check_state(Session& s) {
  s.deploy(Json::array({service_of(s.name, "VIRTUAL_OBJECT", Json::array({handler_of("auto")}))}));
  const Ms time_to_live = s.draw_ms(1500, 3000);
  const bool expires = s.one_in(2);
  if (expires) s.admin_ok("PATCH /services/" + s.name, {{"state_ttl", text_of(time_to_live)}});
  const auto stored = [&s] {
    return s.rows(
        "SELECT coalesce(scope, '') AS scope, key, value_utf8 FROM state WHERE service_name = '" +
        s.name + "' AND service_key = 'key' ORDER BY 1, 2");
  };
  const Instant used_from = s.now() - s.clock_skew();
  Json expected = Json::array();
  for (const std::string& scope : {std::string(), s.name + "a", s.name + "b"}) {
    if (s.one_in(3)) continue;
    Json body = {{"object_key", "key"}, {"new_state", {{"old", {1, 2}}}}};
    if (!scope.empty()) body["scope"] = scope;
    s.admin_ok("POST /services/" + s.name + "/state", body);
    body["new_state"] = {{"entry", {'o', 'k'}}};
    s.admin_ok("POST /services/" + s.name + "/state", body);
    body.update({{"new_state", Json::object()}, {"version", "of another state"}});
    s.admin_ok("POST /services/" + s.name + "/state", body);
    expected.push_back({{"scope", scope}, {"key", "entry"}, {"value_utf8", "ok"}});
  }
  const Instant used_by = s.now() + s.clock_skew();
  if (expires) s.sleep_until(used_from + time_to_live - lateness_max);
  const Json before = stored();
  if (!expires) return s.expect_equal(replaces_state, before, expected);
  if (s.now() < used_from + time_to_live) s.expect_equal(expires_state, before, expected);
  s.sleep_until(used_by + time_to_live);
  s.eventually(expires_state, stored, Json::array(), std::chrono::seconds(2));
}

}  // namespace perdure::sim::contract

// Sets the options of services, limits and rules to bodies that are drawn from the OpenAPI
// document, and reads them back through any node.
#include <fmt/format.h>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule shows_options = {"http_api.md#register-a-deployment",
                                "GET /services shows what was declared or patched."};
constexpr Rule hides_private = {"differences.md",
                                "A private service is not served by the ingress."};
constexpr Rule shows_reads = {"follower_reads.md#opt-in", "The admin API sets perdure.reads."};
constexpr Rule shows_limits = {"flow_control.md#limit-a-service",
                               "PUT replaces the limits, GET returns them, DELETE removes them."};
constexpr Rule shows_rules = {"flow_control.md#limit-a-tenant",
                              "PUT replaces a rule if its precondition holds, and else gets 409."};

FieldValues limit_values(Session& s) {
  const auto number = [&s] { return Json(1 + s.below(50)); };
  return {{"concurrency", number},
          {"count", number},
          {"burst", number},
          {"interval", [&s] { return Json(s.one_of({"1s", "5m", "2h"})); }}};
}

// A burst that is not given is the count.
Json with_burst(Json limits) {
  if (limits.contains("rate")) limits["rate"].emplace("burst", limits["rate"].at("count"));
  return limits;
}

Json limit_columns(const Json& limits, const std::string& concurrency) {
  const Json rate = limits.value("rate", Json::object());
  return {{concurrency, limits.value("concurrency", Json())},
          {"rate_count", rate.value("count", Json())},
          {"rate_burst", rate.value("burst", Json())}};
}

}  // namespace

void check_service_settings(Session& s) {
  const bool is_workflow = s.one_in(2);
  Json service =
      service_of(s.name, is_workflow ? "WORKFLOW" : "VIRTUAL_OBJECT",
                 {handler_of("auto", is_workflow ? "WORKFLOW" : ""), handler_of("read", "SHARED")});
  service["documentation"] = "about " + s.name;
  service["handlers"][1]["journalRetention"] = 7000;
  s.deploy(Json::array({service}));
  const auto span = [&s] { return Json(text_of(s.draw_ms(1000, 100'000'000))); };
  const auto span_if = [&](bool applies) { return [=] { return applies ? span() : Json(); }; };
  const FieldValues values = {
      {"idempotency_retention", span},     {"journal_retention", span},
      {"inactivity_timeout", span},        {"abort_timeout", span},
      {"failure_retention", span},         {"workflow_completion_retention", span_if(is_workflow)},
      {"state_ttl", span_if(!is_workflow)}};
  const std::string path = "/services/" + s.name;
  Json set = {{"public", true}, {"inactivity_timeout", "1m"}, {"abort_timeout", "1m"}};
  Json set_for_handler = Json::object();
  for (int round = 0; round < 3; ++round) {
    const std::string request = "PATCH " + path + (s.one_in(3) ? "/handlers/read" : "");
    const Json patch = s.draw_body(request, values);
    s.admin_ok(request, patch);
    set.update(patch);
    if (request.ends_with("/read")) set_for_handler.update(patch);
    const Json shown = s.one_in(2)
                           ? s.admin_ok("GET " + path)
                           : item_with(s.admin_ok("GET /services").at("services"), "name", s.name);
    s.expect_members(shows_options, shown,
                     {{"public", set["public"]}, {"documentation", service["documentation"]}});
    for (const auto& [field, draw] : values) {
      if (set.contains(field))
        s.expect_equal(shows_options, ms_of(shown.at(field)), ms_of(set[field]));
    }
    const Json handler =
        s.one_in(2)
            ? s.admin_ok("GET " + path + "/handlers/read")
            : item_with(s.admin_ok("GET " + path + "/handlers").at("handlers"), "name", "read");
    s.expect_members(shows_options, handler,
                     {{"ty", "Shared"}, {"public", set["public"]}, {"journal_retention", "7s"}});
    const Json::json_pointer reads("/metadata/perdure.reads");
    s.expect_equal(shows_reads, handler.value(reads, shown.value(reads, "leader")),
                   set_for_handler.value("reads", set.value("reads", "leader")));
  }
  s.admin_ok("GET " + path + "/openapi");
  if (!s.is_calm) return;
  s.expect_equal(shows_options,
                 s.rows("SELECT public FROM sys_service WHERE name = '" + s.name + "'"),
                 Json::array({{{"public", set["public"]}}}));
  s.expect_status(hides_private, s.ingress("POST /" + s.name + "/key/auto"),
                  set["public"] == true ? 200 : 400);
}

void check_limit_settings(Session& s) {
  const Deployment& deployment =
      s.deploy(Json::array({service_of(s.name, "SERVICE", Json::array({handler_of("auto")}))}));
  struct Subject {
    std::string path, name;
    Json limits = Json::object();
  };
  std::vector<Subject> subjects = {
      {"/limits/services/" + s.name, s.name},
      {"/limits/services/" + s.name + "/handlers/auto", s.name + "/auto"},
      {"/limits/deployments/" + deployment.id, deployment.id}};
  for (int round = 0; round < 4; ++round) {
    Subject& changed = subjects[s.below(subjects.size())];
    const bool removes = s.one_in(4);
    const Json body = removes ? Json() : s.draw_body("PUT " + changed.path, limit_values(s));
    s.admin_ok((removes ? "DELETE " : "PUT ") + changed.path, body);
    changed.limits = removes ? Json::object() : with_burst(body);
    const Subject& read = s.one_in(2) ? changed : subjects[s.below(subjects.size())];
    s.expect_members(shows_limits, s.admin_ok("GET " + read.path),
                     {{"concurrency", read.limits.value("concurrency", Json())},
                      {"rate", read.limits.value("rate", Json())},
                      {"paused", false}});
  }
  if (!s.is_calm) return;
  const Json rows = s.rows("SELECT * FROM sys_cluster_limits");
  for (const Subject& each : subjects) {
    const Json row = item_with(rows, "subject", each.name);
    s.expect_equal(shows_limits, row.is_null(), each.limits.empty());
    if (!row.is_null())
      s.expect_members(shows_limits, row, limit_columns(each.limits, "concurrency_limit"));
  }
}

void check_rule_settings(Session& s) {
  const std::string pattern = s.name + s.one_of({"", "/*", "/eu/*"});
  Json stored;  // null: there is no such rule
  const auto version = [&] {
    return Json(stored.is_null() ? 1 : stored.at("version").get<int>() + s.below(2));
  };
  FieldValues values = limit_values(s);
  values["pattern"] = [&] { return Json(pattern); };
  values["description"] = [&s] { return Json(fmt::format("note {}", s.below(1000))); };
  values["version"] = values["expected_version"] = version;
  const auto listed = [&] {
    return item_with(s.admin_ok("GET /limits").at("rules"), "pattern", pattern);
  };
  const auto has_version = [&](const Json& asked) {
    return !stored.is_null() && stored["version"] == asked;
  };
  for (int round = 0; round < 5; ++round) {
    const bool removes = s.one_in(4);
    const std::string request = removes ? "POST /limits/rules/bulk-delete" : "PUT /limits/rules";
    Json body = s.draw_body(request, values);
    Json& rule = body.front();
    const std::string type = rule.value("/precondition/type"_json_pointer, "none");
    if (type == "matches") rule["precondition"].emplace("version", version());
    if (type != "matches" && rule.contains("precondition")) rule["precondition"].erase("version");
    bool holds = type == "none" || (type == "matches" ? has_version(rule["precondition"]["version"])
                                                      : stored.is_null());
    if (rule.contains("expected_version")) holds = has_version(rule["expected_version"]);
    s.expect_status(shows_rules, s.admin(request, body), holds ? 200 : 409);
    const Json before = std::exchange(stored, listed());
    if (!holds || removes) {
      s.expect_equal(shows_rules, stored, holds ? Json() : before);
      continue;
    }
    Json limits = with_burst(rule.value("limits", Json::object()));
    if (type == "matches" && before.at("limits").contains("rate"))
      limits.emplace("rate", before["limits"]["rate"]);
    s.expect_members(shows_rules, stored,
                     {{"limits", limits},
                      {"description", rule.value("description", Json())},
                      {"disabled", rule.value("disabled", false)}});
    if (before.is_null()) continue;
    const bool has_changed = before["limits"] != limits || before["disabled"] != stored["disabled"];
    s.expect_equal(shows_rules, stored["version"] > before["version"], has_changed);
  }
  if (!s.is_calm || stored.is_null()) return;
  s.expect_members(shows_rules,
                   s.rows("SELECT * FROM sys_rules WHERE pattern = '" + pattern + "'").at(0),
                   limit_columns(stored["limits"], "concurrency"));
}

}  // namespace perdure::sim::contract

// The fields of a schedule, and the times of its ticks.
#include <fmt/format.h>

#include "engine/wire/time_text.h"
#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule shows_schedule = {"schedules.md#requests",
                                 "PUT creates or replaces a schedule, and GET returns it."};
constexpr Rule ticks_on_time = {"schedules.md#fields",
                                "Each tick starts one invocation, with its input and headers."};
constexpr Rule overlaps = {"schedules.md#overlap",
                           "While an invocation runs, a tick is allowed, skipped or queued."};
constexpr Rule stops_ticks = {"schedules.md#requests",
                              "A pause or a deletion stops the ticks, but not a trigger."};

std::string post_or_patch(Session& s) { return s.one_in(2) ? "POST " : "PATCH "; }

void deploy_target(Session& s) {
  s.deploy(Json::array({service_of(s.name, "SERVICE", {handler_of("work"), handler_of("auto")})}));
}

}  // namespace

void check_schedule_settings(Session& s) {
  deploy_target(s);
  const std::string path = "/schedules/" + s.name;
  const auto constant = [](const Json& value) { return [value] { return value; }; };
  const FieldValues values = {
      {"target", constant(s.name + "/auto")},
      {"cron", constant("0 9 29 2 *")},
      {"timezone", [&s] { return Json(s.one_of({"UTC", "Europe/Berlin", "+05:30"})); }},
      {"input", [&s] { return Json{{"to", s.below(1000)}}; }},
      {"headers", constant({{"content-type", "application/json"}, {"x-label", s.name}})},
      {"scope", constant(s.name)},
      {"limit_key", constant("eu/batch")}};
  Json stored;
  for (int round = 0; round < 3; ++round) {
    Json body = s.draw_body("PUT " + path, values);
    if (!body.contains("cron")) body["every"] = s.one_of({"20d", "30d"});
    if (!body.contains("scope")) body.erase("limit_key");
    const bool is_dry = s.one_in(4);
    s.expect_status(shows_schedule,
                    s.admin("PUT " + path + (is_dry ? "?dry_run=true&next=2" : ""), body),
                    is_dry || !stored.is_null() ? 200 : 201);
    if (!is_dry) {
      stored = {{"paused", stored.is_null() ? Json(false) : stored["paused"]},
                {"cron", nullptr},
                {"every", nullptr},
                {"input", nullptr},
                {"scope", nullptr},
                {"limit_key", nullptr},
                {"timezone", "UTC"},
                {"overlap", "allow"},
                {"catch_up", "all"}};
      stored.update(body);
    }
    if (stored.is_null()) {
      s.expect_status(shows_schedule, s.admin("GET " + path), 404);
      continue;
    }
    if (s.one_in(2)) {
      stored["paused"] = s.one_in(2);
      s.admin_ok(post_or_patch(s) + path + (stored["paused"] == true ? "/pause" : "/resume"));
    }
    const std::uint64_t next = s.below(8);
    const Json shown = s.admin_ok(fmt::format("GET {}?next={}", path, next));
    s.expect_members(shows_schedule, shown, stored);
    s.expect_equal(shows_schedule, shown.at("next_runs").size(),
                   stored["paused"] == true ? 0 : next);
  }
  if (stored.is_null()) return;
  const Json listed = {
      {"target", stored["target"]}, {"overlap", stored["overlap"]}, {"input", nullptr}};
  s.expect_members(shows_schedule,
                   item_with(s.admin_ok("GET /schedules").at("schedules"), "name", s.name), listed);
  s.expect_members(shows_schedule,
                   s.rows("SELECT * FROM sys_schedule WHERE name = '" + s.name + "'").at(0),
                   listed);
  s.expect_status(shows_schedule, s.admin("DELETE " + path), 204);
  s.expect_status(shows_schedule, s.admin("GET " + path), 404);
}

void check_ticks(Session& s) {
  deploy_target(s);
  const std::string path = "/schedules/" + s.name, overlap = s.one_of({"allow", "skip", "queue"});
  const Ms every = s.draw_ms(900, 1400);
  const Json created = s.admin_ok("PUT " + path, {{"target", s.name + "/work"},
                                                  {"every", text_of(every)},
                                                  {"overlap", overlap},
                                                  {"input", 7},
                                                  {"headers", {{"x-label", "yes"}}}});
  // The first tick that a response names is the reference for all.
  WallTime first = s.wall() - s.clock_skew() - lateness_max;
  const WallTime last = first + every + 2 * s.clock_skew() + lateness_max;
  const auto text_at = [&](int tick) { return wire::instant_text(first + tick * every, 3, "Z"); };
  const std::string first_run = created.at("next_runs").at(0);
  while (first < last && text_at(0) != first_run) first += Ms(1);
  const auto time_of = [&](int tick) { return s.now() + (first + tick * every - s.wall()); };
  const auto expect_tick = [&](const Rule& rule, int tick, Instant from) {
    AttemptPtr attempt =
        s.expect_attempt(rule, "work", from - s.clock_skew(), from + s.clock_skew());
    s.expect_equal(rule,
                   {attempt->input_header("x-perdure-schedule"),
                    attempt->input_header("x-perdure-schedule-time"),
                    attempt->input_header("x-label"), attempt->input.value.content},
                   {s.name, text_at(tick), "yes", "7"});
    return attempt;
  };
  // A tick that fell due during the request is not in its response.
  s.sleep(lateness_max);
  const int earlier = created.at("started");
  if (earlier > 0) return (void)s.admin_ok("DELETE " + path);

  const AttemptPtr slow = expect_tick(ticks_on_time, 0, time_of(0));
  if (overlap == "allow") expect_tick(overlaps, 1, time_of(1))->complete("");
  s.expect_no_attempt(overlaps, "work", time_of(1) + lateness_max + s.clock_skew() - s.now());
  slow->complete("");
  if (overlap == "queue") expect_tick(overlaps, 1, s.now())->complete("");
  expect_tick(ticks_on_time, 2, time_of(2))->complete("");
  const int started = overlap == "skip" ? 2 : 3;
  s.expect_members(overlaps, s.admin_ok(post_or_patch(s) + path + "/pause"),
                   {{"started", started}, {"skipped", 3 - started}, {"missed", 0}, {"queued", 0}});
  s.expect_no_attempt(stops_ticks, "work", time_of(3) + lateness_max - s.now());
  const Json run = s.admin_ok(post_or_patch(s) + path + "/trigger");
  const AttemptPtr manual = s.expect_attempt(stops_ticks, "work");
  s.expect_equal(stops_ticks, {manual->id(), manual->input_header("x-perdure-schedule-manual")},
                 {run.at("invocation_id"), "true"});
  manual->complete("");
  s.admin_ok("DELETE " + path);
}

}  // namespace perdure::sim::contract

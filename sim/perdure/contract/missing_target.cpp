// Work that falls due while its service has no deployment, and goes on when it has one again.
#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule waits_for_deployment = {"deployments.md#retries",
                                       "Without a deployment, attempts fail and are retried."};
constexpr Rule holds_schedule = {"schedules.md#monitoring",
                                 "A schedule is held until its target is back."};

constexpr Rule keeps_deployment = {
    "deployments.md#remove-old-deployments",
    "Accepted work runs on the last deployment that has its handler."};

constexpr Ms due_after(1500);

}  // namespace

void check_missing_target(Session& s) {
  const Json services =
      Json::array({service_of(s.name, "SERVICE", {handler_of("work"), handler_of("auto")})});
  const std::string deployment = s.deploy(services).id, schedule = "/schedules/" + s.name;
  const std::uint64_t errors = s.counter("schedule.errors");
  const Instant sent = s.now();
  const std::string id = s.send(s.name + "/work?delay=" + text_of(due_after), "", s.draw_scope());
  s.admin_ok("PUT " + schedule, {{"target", s.name + "/auto"}, {"every", text_of(due_after)}});
  s.admin_ok("DELETE /deployments/" + deployment + "?force=true");
  if (s.now() + lateness_max + s.clock_skew() > sent + due_after)
    return;  // The requests were slow.
  s.sleep(due_after);

  const auto is_held = [&] {
    return Json(s.admin_ok("GET " + schedule).value("error", Json()).is_string());
  };
  s.eventually(holds_schedule, is_held, true);
  s.expect_equal(holds_schedule, s.counter("schedule.errors") - errors, 1);
  s.eventually(
      waits_for_deployment,
      [&] { return Json(s.invocation(id, "last_failure").contains("last_failure")); }, true,
      std::chrono::seconds(5));

  s.deploy(services);
  s.eventually(holds_schedule, is_held, false);
  s.admin_ok("DELETE " + schedule);
  // Its attempts may be used up by now, or be far apart.
  AttemptPtr attempt;
  s.eventually(
      waits_for_deployment,
      [&] {
        s.admin("PATCH /invocations/" + id + "/resume");
        attempt = s.next_attempt("work", s.now() + lateness_max);
        return attempt ? Json(attempt->id()) : Json();
      },
      id, std::chrono::seconds(3));
  attempt->complete("");
}

void check_removed_handler(Session& s) {
  const auto services = [&s](const std::string& handler) {
    return Json::array(
        {service_of(s.name, "VIRTUAL_OBJECT", {handler_of(handler), handler_of("auto")})});
  };
  const Deployment& old = s.deploy(services("work"));
  const Instant sent = s.now();
  s.send(s.name + "/key/work?delay=" + text_of(due_after), "", s.draw_scope());
  const std::string notices =
      s.admin_ok("POST /deployments",
                 {{"uri", s.describe(services("renamed")).uri()}, {"breaking", true}})
          .dump();
  const Json pruning = s.admin_ok("POST /deployments/prune", {{"dry_run", true}});
  if (s.now() + lateness_max + s.clock_skew() > sent + due_after)
    return;  // The requests were slow.
  s.expect(keeps_deployment, notices.contains("They will run on " + old.id), notices);
  s.expect_equal(keeps_deployment, item_with(pruning.at("removed"), "id", old.id), nullptr);
  const AttemptPtr attempt =
      s.expect_attempt(keeps_deployment, "work", sent, s.now() + due_after + s.clock_skew());
  s.expect_equal(keeps_deployment, attempt->deployment, old.name);
  attempt->complete("");
}

}  // namespace perdure::sim::contract

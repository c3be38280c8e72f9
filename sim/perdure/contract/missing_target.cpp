// Work that falls due while its service has no deployment, and goes on when it has one again.
#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule waits_for_deployment = {"deployments.md#retries",
                                       "Without a deployment, attempts fail and are retried."};
constexpr Rule holds_schedule = {"schedules.md#monitoring",
                                 "A schedule is held until its target is back."};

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

}  // namespace perdure::sim::contract

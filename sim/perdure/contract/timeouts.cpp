// The timeouts of an attempt, and the times at which sleeps and delayed calls end.
#include <algorithm>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

using wire::MessageType;

constexpr Rule is_started = {"http_api.md#call-a-handler", "A send starts the call, now or later."};
constexpr Rule asks_to_suspend = {
    "configuration.md#invocations",
    "A handler is asked to suspend after the inactivity timeout without a message."};
constexpr Rule aborts = {"configuration.md#invocations",
                         "An attempt is aborted after the abort timeout, and then retried."};
constexpr Rule wakes = {"concepts.md#how-a-call-runs", "A handler goes on when its wait ends."};

constexpr Rule keeps_order = {"http_api.md#call-a-handler",
                              "Sends to one object that are due at the same time run in order."};
constexpr Rule repeats_time = {"http_api.md#call-a-handler",
                               "A repeated send returns the first one's `executionTime`."};

constexpr Ms retry_after_abort(50);

struct DrawnTimeouts {
  Ms inactivity, abort;
};

// A handler's timeouts win over its service's, also over those that an operator has set.
DrawnTimeouts deploy_with_timeouts(Session& s) {
  const DrawnTimeouts drawn = {s.one_in(6) ? Ms(0) : s.draw_ms(300, 2000), s.draw_ms(300, 2000)};
  const Json declared = {{"inactivityTimeout", drawn.inactivity.count()},
                         {"abortTimeout", drawn.abort.count()}};
  Json service = service_of(s.name, "SERVICE", Json::array({handler_of("work")}));
  service["retryPolicyInitialInterval"] = retry_after_abort.count();
  service["retryPolicyMaxAttempts"] = 10;
  const bool by_handler = s.one_in(2), is_patched = s.one_in(2);
  if (by_handler) service["handlers"][0].update(declared);
  if (!by_handler && !is_patched) service.update(declared);
  s.deploy(Json::array({service}));
  if (is_patched) {
    s.admin_ok("PATCH /services/" + s.name,
               {{"inactivity_timeout", by_handler ? "1h" : text_of(drawn.inactivity)},
                {"abort_timeout", by_handler ? "1h" : text_of(drawn.abort)}});
  }
  return drawn;
}

std::uint64_t wall_ms_in(Session& s, Ms span) {
  return static_cast<std::uint64_t>((s.wall() + span).time_since_epoch().count());
}

}  // namespace

void check_timeouts(Session& s) {
  const DrawnTimeouts timeouts = deploy_with_timeouts(s);
  const std::string id = s.send(s.name + "/work");
  AttemptPtr attempt = s.expect_attempt(is_started, "work");
  Instant last_message = attempt->arrived;
  for (std::uint64_t left = timeouts.inactivity > Ms(0) ? s.below(4) : 0; left > 0; --left) {
    s.sleep_until(last_message + timeouts.inactivity * 6 / 10);
    attempt->send(
        MessageType::awaiting_on,
        wire::AwaitingOnMessage{{.signals = {wire::first_awakeable_signal}}, s.one_in(2)});
    last_message = s.now();
  }
  const Instant due = last_message + timeouts.inactivity;
  s.wait_for([&] { return attempt->request_ended.has_value(); }, due + 4 * lateness_max);
  s.expect_time(asks_to_suspend, attempt->request_ended.value_or(s.now()), due, due);
  if (s.one_in(3)) {
    s.sleep_until(due + timeouts.abort / 2);
    attempt->suspend_on_awakeable();
    s.expect_no_attempt(aborts, "work", timeouts.abort);
    s.expect_equal(asks_to_suspend, s.status_of(id), "suspended");
    s.resolve_awakeable(id);
    return s.expect_attempt(wakes, "work")->complete("done");
  }
  const Instant aborted = *attempt->request_ended + timeouts.abort;
  attempt = s.expect_attempt(aborts, "work", aborted + retry_after_abort,
                             aborted + retry_after_abort * 13 / 10);
  s.expect_equal(aborts, attempt->start.retry_count_since_last_stored_entry, 1);
  attempt->complete("done");
}

void check_timers(Session& s) {
  s.deploy(Json::array({service_of(s.name, "SERVICE", {handler_of("work"), handler_of("auto")})}));
  const Ms delay = s.draw_ms(1, 2000);
  const Instant sent = s.now();
  const std::string id = s.send(s.name + "/work?delay=" + text_of(delay), "", s.draw_scope());
  const Instant accepted = s.now();
  const std::string status = s.status_of(id);
  if (s.now() + 2 * s.clock_skew() < sent + delay) s.expect_equal(is_started, status, "scheduled");
  AttemptPtr attempt = s.expect_attempt(is_started, "work", sent + delay - 2 * s.clock_skew(),
                                        accepted + delay + 2 * s.clock_skew());

  const Ms nap = s.draw_ms(1, 2000), later = s.draw_ms(1, 2000);
  const Instant earliest = s.now() - s.clock_skew(), latest = s.now() + s.clock_skew();
  attempt->send(MessageType::sleep_command, wire::SleepCommand{wall_ms_in(s, nap), 1});
  attempt->send(MessageType::one_way_call_command,
                wire::OneWayCallCommand{.service_name = s.name,
                                        .handler_name = "auto",
                                        .invoke_time = wall_ms_in(s, later),
                                        .invocation_id_notification_idx = 2});
  if (s.one_in(2)) {
    attempt->suspend({.completions = {1}});
    attempt = s.expect_attempt(wakes, "work", earliest + nap, latest + nap);
  }
  s.wait_for([&] { return attempt->notification<1>(1U).has_value(); },
             latest + nap + 4 * lateness_max);
  s.expect_time(wakes, s.now(), earliest + nap, latest + nap);
  attempt->complete("done");
  s.expect_attempt(is_started, "auto", earliest + later, latest + later);
}

void check_delayed_order(Session& s) {
  s.deploy(Json::array(
      {service_of(s.name, "VIRTUAL_OBJECT",
                  {handler_of("work", "EXCLUSIVE"), handler_of("next", "EXCLUSIVE")})}));
  s.send(s.name + "/sender/work");
  const AttemptPtr sender = s.expect_attempt(is_started, "work");
  const Ms delay = Ms(2000) + 2 * s.clock_skew();
  const std::uint64_t due = wall_ms_in(s, delay);
  const auto sends = static_cast<std::uint32_t>(2 + s.below(6));
  for (std::uint32_t i = 1; i <= sends; ++i) {
    sender->send(MessageType::one_way_call_command,
                 wire::OneWayCallCommand{.service_name = s.name,
                                         .handler_name = "next",
                                         .parameter = std::to_string(i),
                                         .invoke_time = due,
                                         .key = "receiver",
                                         .invocation_id_notification_idx = i});
  }
  sender->complete("");
  for (std::uint32_t i = 1; i <= sends; ++i) {
    const AttemptPtr attempt =
        s.expect_attempt(keeps_order, "next", Instant(), s.now() + 2 * delay);
    s.expect_equal(keeps_order, attempt->input.value.content, std::to_string(i));
    attempt->complete("");
  }

  const auto send_once = [&s] {
    return s
        .ingress("POST /" + s.name + "/sender/work/send?delay=1s", "",
                 {{"idempotency-key", "once"}})
        .json.value("executionTime", Json());
  };
  const Json first = send_once();
  s.expect_equal(repeats_time, send_once(), first);
  const AttemptPtr started = s.expect_attempt(is_started, "work", Instant(), s.now() + delay);
  s.expect_equal(repeats_time, send_once(), first);
  started->complete("");
}

}  // namespace perdure::sim::contract

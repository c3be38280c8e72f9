// What is rarely asked: keys of any bytes, other ways to the same, handlers that do what they
// may not, and those who go on when they should stop or want to stop when they could go on.
#include <fmt/format.h>

#include <array>
#include <cctype>
#include <nlohmann/json.hpp>
#include <optional>

#include "sim/perdure/fakes/handlers/handler.h"
#include "sim/perdure/workloads/tourist.h"

namespace perdure::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

struct WrongRequest {
  std::string_view method, target;
  int status;  // of its refusal
};

// Each with an idempotency key.
constexpr std::array wrong_requests = {
    WrongRequest{"POST", "/Failer/fail", 400},  // for handlers only
    WrongRequest{"POST", "/restate/send/Failer/fail", 400},
    WrongRequest{"POST", "/Nobody/greet", 404},
    WrongRequest{"POST", "/Echo/nothing", 404},
    WrongRequest{"POST", "/Echo/echo/later", 400},
    WrongRequest{"PUT", "/Echo/echo", 405},
    WrongRequest{"POST", "/Echo/echo?delay=1s", 400},  // a call is not for later
    WrongRequest{"POST", "/Echo/echo/send?delay=soon", 400},
    WrongRequest{"POST", "/Map/%FF/change", 400},  // a key is text
    WrongRequest{"POST", "/Flow/wrong/run", 400},  // has its own key
    WrongRequest{"POST", "/restate/health", 405},
    WrongRequest{"POST", "/restate/nothing/at", 404},
    WrongRequest{"POST", "/restate/awakeables/nobody/resolve", 400},
    WrongRequest{"GET", "/restate/invocation/nobody/output", 400},
    WrongRequest{"POST", "/restate/invocation/Echo/echo/key/output", 405},
};

std::string escaped(std::string_view text) {
  std::string path;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    path += std::isalnum(byte) != 0 ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return path;
}

}  // namespace

// By its name in a path and in a body, and by its id: it is one.
bool Tour::Tourist::odd() {
  const std::string key = "a/b?%ü " + token_, path = "Counter/" + escaped(key);
  const auto answer = call("/" + path + "/add", token_, token_);
  if (!answer) return false;
  expect(*answer, "odd", "1");
  const std::string named = nlohmann::json{
      {"target", "idempotentInvocation"},
      {"service", "Counter"},
      {"key", key},
      {"handler", "add"},
      {"idempotencyKey",
       token_}}.dump();
  const std::string id = answer->invocation;
  const std::string by_id = nlohmann::json{{"target", "invocation"}, {"invocationId", id}}.dump();
  const std::array<Asked, 6> ways = {
      Asked{.method = "GET",
            .target = "/restate/invocation/" + path + "/add/" + token_ + "/output"},
      Asked{.method = "GET", .target = "/restate/attach/" + id},
      Asked{.method = "GET", .target = "/restate/output/" + id},
      Asked{.method = "POST", .target = "/restate/attach", .body = named},
      Asked{.method = "POST", .target = "/restate/output", .body = by_id},
      Asked{.method = "POST", .target = "/restate/output", .body = named}};
  const auto same = until_answered(ways[below("tour.way", ways.size())]);
  if (!same) return false;
  expect(*same, "odd", "1");
  claim(same->invocation == id, "stable-answers", "odd",
        fmt::format("request {} has two invocation IDs, {} and {}", token_, id, same->invocation));
  const auto looked_up =
      until_answered({.method = "POST", .target = "/restate/lookup", .body = named});
  if (!looked_up) return false;
  expect(*looked_up, "odd", fmt::format(R"({{"invocationId":"{}"}})", id));
  const auto count = call("/" + path + "/get", "", "");
  return count && expect(*count, "odd", "1");
}

// What nobody may ask, or nobody can mean.
bool Tour::Tourist::is_refused_what_is_wrong() {
  for (const WrongRequest& wrong : wrong_requests) {
    const Asked asked = {.method = std::string(wrong.method),
                         .target = std::string(wrong.target),
                         .headers = {{"idempotency-key", token_}}};
    const auto is_refused = [&](const Answered& answer) { return answer.status == wrong.status; };
    const auto answer = ask_until(is_refused, [&] { return asked; });
    if (!answer) return false;
    claim(is_refused(*answer), "nothing-forbidden", "ingress",
          fmt::format("{} {} returned {} '{}', expected {}", wrong.method, wrong.target,
                      answer->status, answer->body.substr(0, 200), wrong.status));
  }
  return true;
}

// A failure that a handler did not choose may look as if one should ask again.
Result<Answered> Tour::Tourist::last_word(const std::string& invocation) {
  while (true) {
    const auto ended = ask(world_,
                           {.authority = some_ingress(),
                            .method = "GET",
                            .target = "/restate/invocation/" + invocation + "/attach"},
                           in(tour_.options_.timeout));
    if (ended && (ended->status / 100 == 2 || !ended->invocation.empty())) return *ended;
    TRY_VOID(world_.fibers.sleep_until(in(milliseconds(100))));
  }
}

// No attempt of theirs may end well, and three are made.
bool Tour::Tourist::sneak() {
  static constexpr std::array ways = {"set", "promise", "mute"};
  const std::string way = ways[below("tour.way", ways.size())];
  const std::string who = below("tour.who", 2) == 0 ? "/Hopeless" : "/Map/" + shared_key("h");
  const auto sent = call(who + "/sneak/send", way, token_);
  if (!sent) return false;
  const auto ended = last_word(sent->invocation);
  return ended && claim(ended->status / 100 != 2, "nothing-forbidden", "sneak",
                        fmt::format("the forbidden operation {} by {} succeeded with '{}'", way,
                                    who, ended->body));
}

// A cancel is heard once: who goes on all the same is not stopped by it again.
bool Tour::Tourist::steadfast() {
  const std::uint64_t ms = 50 + below("tour.steadfast", 3000);
  const auto sent = call("/Fan/steadfast/send", fmt::format("{} {}", ms, token_), token_);
  if (!sent || !pause(milliseconds(1500))) return false;
  const std::uint64_t retries_before = retries_;
  const bool had_begun = tour_.journals_.attempts_at(sent->invocation) > 0;
  if (!stop(below("tour.by_hand", 2) == 0 ? "cancel" : "signal", sent->invocation)) return false;
  const auto ended = outcome(sent->invocation);
  if (!ended) return false;
  // It may have been cancelled twice, or before it began.
  if (retries_ != retries_before || (ended->status == 409 && !had_begun)) return true;
  return expect(*ended, "steadfast", token_);
}

// It wants to be tried again in an hour, and an operator has not the time.
bool Tour::Tourist::stubborn() {
  const auto sent = call("/Stubborn/wait/send", token_, token_);
  if (!sent || !pause(milliseconds(1500))) return false;
  tour_.journals_.let_go_on(token_);
  const auto ended = outcome_of(sent->invocation, /*may_be_paused=*/true);
  return ended && expect(*ended, "stubborn", token_);
}

// One that waits for itself must not sleep for ever: it is tried again until it knows better.
bool Tour::Tourist::dream() {
  const auto sent = call("/Stubborn/dream/send", token_, token_);
  if (!sent) return false;
  while (!tour_.journals_.hesitated(token_)) {
    if (!pause_exactly(milliseconds(100))) return false;
  }
  tour_.journals_.let_go_on(token_);
  const auto ended = outcome(sent->invocation);
  return ended && expect(*ended, "dream", token_);
}

// Stopped and sent on again and again, with its last words still on their way.
bool Tour::Tourist::interrupted() {
  const std::uint64_t steps = 4 + below("tour.steps", 6);
  const auto sent = call("/Loop/steps/send", fmt::format("{} 10 {}", steps, token_), token_);
  if (!sent) return false;
  for (int times = 0; times < 3; ++times) {
    if (!pause(milliseconds(60)) || !administer(sent->invocation, "pause")) return false;
    if (times == 0 && (!rests(sent->invocation) || !stays_as_it_is(sent->invocation))) return false;
    if (!pause(milliseconds(60)) || !administer(sent->invocation, "resume")) return false;
  }
  const auto ended = outcome_of(sent->invocation, /*may_be_paused=*/true);
  return ended && expect(*ended, "interrupted", fmt::format("{} {}", token_, steps));
}

// A step that runs is not cut short: 202 until it is paused, or has ended.
bool Tour::Tourist::rests(const std::string& invocation) {
  while (true) {
    const auto told = administer(invocation, "pause");
    if (!told) return false;
    if (told->status != 202) return true;
    if (!pause(milliseconds(20))) return false;
  }
}

// Nobody has resumed it yet.
bool Tour::Tourist::stays_as_it_is(const std::string& invocation) {
  const std::string output = "/restate/invocation/" + invocation + "/output";
  const auto before = get(output);
  if (!before || !pause(milliseconds(200))) return false;
  const auto after = get(output);
  return after &&
         claim(before->status == after->status, "stable-answers", "interrupted",
               fmt::format("pausing the invocation changed the status of its output from {} to {}",
                           before->status, after->status));
}

// Of a failure and something that takes longer: one who needs both hears of it at once, one who
// needs either waits for the better.
bool Tour::Tourist::verdict() {
  const std::uint64_t ms = 100 + below("tour.verdict", 1500);
  const bool all = below("tour.all", 2) == 0;
  const auto answer =
      call("/Fan/verdict", fmt::format("{} {} {}", all ? "all" : "any", ms, token_), token_);
  if (!answer) return false;
  return all ? expect_failure(*answer, "verdict", token_) : expect(*answer, "verdict", token_);
}

// An awakeable is rejected from outside: whoever waits for it fails with those words, whatever
// is said afterwards.
bool Tour::Tourist::rejected() {
  const auto sent = call("/Awake/wait/send", token_, token_);
  if (!sent) return false;
  std::optional<std::string> id;
  while (!(id = tour_.journals_.awakeable_of(token_))) {
    if (!pause_exactly(milliseconds(100))) return false;
  }
  const std::string path = "/restate/awakeables/" + *id;
  const Asked reject = {.method = "POST", .target = path + "/reject", .body = "no-" + token_};
  const Asked resolve = {.method = "POST", .target = path + "/resolve", .body = "yes-" + token_};
  for (const Asked& word : {reject, resolve}) {
    const auto told = until_answered(word);
    if (!told) return false;
    claim(told->status == 202, "stable-answers", "rejected",
          fmt::format("{} returned {}, expected 202", word.target, told->status));
  }
  const auto ended = last_word(sent->invocation);
  return ended &&
         claim(ended->status / 100 != 2 && ended->body.find("no-" + token_) != std::string::npos,
               "stable-answers", "rejected",
               fmt::format("unexpected response {} '{}'", ended->status, ended->body));
}

// In fair weather who is hopeless is tried as often as he said, no more and no less, and not in
// haste.
bool Tour::Tourist::three_attempts() {
  const auto sent = call("/Hopeless/kill/send", token_, token_ + "three");
  if (!sent || !last_word(sent->invocation)) return false;
  const std::uint64_t attempts = tour_.journals_.attempts_at(sent->invocation);
  claim(attempts == 3, "stable-answers", "hopeless",
        fmt::format("expected 3 attempts, but there were {}", attempts));
  // Clocks may drift, by much less.
  const Nanos pause = tour_.journals_.last_pause(sent->invocation);
  const Nanos least = nanos(2 * hopeless_first_pause) / 100 * 99;
  return claim(
      pause >= least, "timer-early", "hopeless",
      fmt::format("the second retry delay was {} ms, expected twice the first delay of {} ms",
                  pause / 1'000'000, hopeless_first_pause.count()));
}

// Eight attempts in a row may fail, and here twelve do: but each has got further.
bool Tour::Tourist::toil() {
  const auto sent = call("/Patient/toil/send", token_, token_ + "toil");
  if (!sent) return false;
  const auto ended = last_word(sent->invocation);
  return ended && expect(*ended, "toil", token_);
}

// In fair weather it does wait for the hour that it asked for.
bool Tour::Tourist::stubborn_waits() {
  const auto sent = call("/Stubborn/wait/send", token_, token_ + "wait");
  if (!sent) return false;
  while (!tour_.journals_.hesitated(token_)) {
    if (!pause_exactly(milliseconds(100))) return false;
  }
  tour_.journals_.let_go_on(token_);
  if (!pause_exactly(seconds(3))) return false;
  const auto early = get("/restate/invocation/" + sent->invocation + "/output");
  if (!early) return false;
  claim(early->status == 470, "timer-early", "stubborn",
        fmt::format(
            "the retry was due in an hour, but the invocation returned {} '{}' within seconds",
            early->status, early->body));
  const auto ended = outcome_of(sent->invocation, /*may_be_paused=*/true);
  return ended && expect(*ended, "stubborn", token_);
}

}  // namespace perdure::sim

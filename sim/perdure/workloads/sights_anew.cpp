// What is begun again as another, what is asked before the last was answered, and SQL.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "sim/perdure/workloads/pipelined.h"
#include "sim/perdure/workloads/tourist.h"

namespace perdure::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

// One waits for a short nap, is killed and purged, and waits under the same name for a longer one:
// the end of the first is told to that name, and is not meant for it.
bool Tour::Tourist::reborn() {
  if (tour_.options_.has_older_release) return true;  // which cannot tell lives apart
  const std::uint64_t retries_before = retries_;
  const std::string sooner = token_ + "sooner", later = token_ + "later";
  const auto first_nap = call("/Sleeper/nap/send", "800 " + sooner, sooner);
  if (!first_nap) return false;
  const auto second_nap = call("/Sleeper/nap/send", "1200 " + later, later);
  if (!second_nap) return false;
  const auto first = call("/Fan/attach/send", "id " + first_nap->invocation, token_);
  if (!first || !pause(milliseconds(200))) return false;
  tour_.journals_.will_be_purged(first->invocation);
  if (!administer(first->invocation, "kill") || !administer(first->invocation, "purge"))
    return false;
  const auto again = call("/Fan/attach", "id " + second_nap->invocation, token_);
  // A duplicate of what was in doubt may come after the purge.
  return again && (retries_ != retries_before || expect(*again, "reborn", later));
}

// Two runs drew two numbers, "<first> <second>".  From its beginning it draws both again; from
// behind the first run only the second.
bool Tour::Tourist::restart() {
  if (below("tour.long", 3) == 0) return restart_long();
  const auto answer = call("/Fan/marks", token_, token_);
  if (!answer) return false;
  const std::size_t blank = answer->body.find(' ');
  if (answer->status != 200 || blank == std::string::npos) {
    return claim(false, "stable-answers", "restart",
                 fmt::format("unexpected response {} '{}'", answer->status, answer->body));
  }
  const std::string first = answer->body.substr(0, blank + 1);
  const bool whole = below("tour.whole", 3) == 0;
  const std::string verb =
      whole ? "restart-as-new?deployment=keep" : "restart-as-new?from=1&deployment=keep";
  const auto another = begin_anew(answer->invocation, verb);
  if (!another || another->empty()) return another.has_value();
  const auto anew = outcome(*another);
  if (!anew) return false;
  claim(anew->status == 200 && *another != answer->invocation && anew->body != answer->body &&
            anew->body.starts_with(first) != whole,
        "stable-answers", "restart",
        fmt::format("the invocation returned '{}', and its restart returned {} '{}' after {}",
                    answer->body, anew->status, anew->body, verb));
  // The result stays without the journal.
  if (!administer(answer->invocation, "purge-journal")) return false;
  const auto same = call("/Fan/marks", token_, token_);
  if (!same) return false;
  expect(*same, "restart", answer->body);
  const auto nothing = administer(answer->invocation, verb);
  return nothing &&
         claim(nothing->status == 410 || tour_.clocks_jumped(), "stable-answers", "restart",
               fmt::format(
                   "restarting an invocation without a journal returned {} '{}', expected 410",
                   nothing->status, nothing->body));
}

// The name of the other one; empty when there is none.
Result<std::string> Tour::Tourist::begin_anew(const std::string& invocation,
                                              std::string_view verb) {
  TRY(begun, administer(invocation, verb));
  const bool too_long = begun.status == 413;  // for a record, where the log's files are small
  if (too_long || tour_.clocks_jumped()) return std::string();  // nothing may be left of the first
  const auto told = nlohmann::json::parse(begun.body, nullptr, /*allow_exceptions=*/false);
  if (begun.status == 200 && told.is_object() && told.contains("new_invocation_id")) {
    return told["new_invocation_id"].get<std::string>();
  }
  claim(false, "stable-answers", "restart",
        fmt::format("restarting an invocation returned {} '{}'", begun.status, begun.body));
  return std::string();
}

// Of a journal that is longer than a row all is there, and it goes on where it was cut off.
bool Tour::Tourist::restart_long() {
  const std::uint64_t steps = 4 + below("tour.steps", 4);
  const auto answer = call("/Loop/steps", fmt::format("{} 9000 {}", steps, token_), token_);
  if (!answer) return false;
  const std::string expected = fmt::format("{} {}", token_, steps);
  expect(*answer, "restart", expected);
  const auto another = begin_anew(
      answer->invocation,
      fmt::format("restart-as-new?from={}&deployment=keep", below("tour.from", 2 * steps)));
  if (!another || another->empty()) return another.has_value();
  const auto anew = outcome(*another);
  return anew && expect(*anew, "restart", expected);
}

// Only where there are connections at all.
bool Tour::Tourist::breath() {
  if (!tour_.experiment_.universe().http_over_streams()) return true;
  std::vector<Pipelined> requests;
  for (std::uint64_t n = 2 + below("tour.breath", 4); n > 0; --n) {
    const std::uint64_t kind = below("tour.request", 6);
    if (kind == 0) {
      requests.push_back({.asked = {.method = "GET", .target = "/restate/health"}});
      continue;
    }
    std::string text = fmt::format("{}-{}", token_, n);
    text.append(below("tour.size", 2000), '.');
    const std::string key = fmt::format("{}b{}", token_, n);
    requests.push_back({.asked = call_of("/Echo/echo", std::move(text), key),
                        .body = static_cast<Body>(kind % 3)});
  }
  while (true) {
    const auto answers = ask_in_one_breath(world_, some_ingress(), requests, in(seconds(10)));
    if (!answers && answers.error().code == Code::conflict) {
      return claim(false, "stable-answers", "breath", answers.error().detail);
    }
    const bool all = answers && std::ranges::none_of(*answers, &Answered::is_for_now);
    if (!all) {
      if (!pause_exactly(milliseconds(20 + below("tour.again", 400)))) return false;
      continue;
    }
    for (std::size_t i = 0; i < requests.size(); ++i) {
      const Answered& answer = (*answers)[i];
      if (requests[i].asked.method == "POST") {
        expect(answer, "breath", requests[i].asked.body);
      } else {
        claim(answer.status == 200 && answer.body.starts_with("{\"services\":["), "stable-answers",
              "breath", fmt::format("unexpected response {} '{}'", answer.status, answer.body));
      }
    }
    return true;
  }
}

// Of one invocation, and of all while others come and go.
bool Tour::Tourist::query() {
  if (below("tour.queue", 3) == 0) return query_queue();
  const auto sent = call("/Echo/echo/send", token_, token_);
  if (!sent) return false;
  const auto said = outcome(sent->invocation);
  if (!said) return false;
  const auto one =
      ask_sql("SELECT status FROM sys_invocation WHERE id = '" + sent->invocation + "'");
  if (!one) return false;
  claim(one->body == R"({"rows":[{"status":"completed"}]})", "stale-read", "query",
        fmt::format("SQL returned {} '{}' for a completed invocation", one->status, one->body));
  // The index lists it once, although other invocations complete and are purged meanwhile.
  const auto listed =
      ask_sql("SELECT count(*) - count(DISTINCT id) AS twice, count(*) FILTER (WHERE id = '" +
              sent->invocation +
              "') AS n FROM (SELECT id FROM sys_invocation ORDER BY modified_at DESC LIMIT 10000)");
  if (!listed) return false;
  claim(listed->body == R"({"rows":[{"twice":0,"n":1}]})", "stale-read", "query",
        fmt::format("the list of invocations gave {} '{}'", listed->status, listed->body));
  const auto all = ask_sql("SELECT count(*) AS n FROM sys_journal WHERE entry_json IS NULL");
  if (!all) return false;
  return claim(all->body == R"({"rows":[{"n":0}]})", "stable-answers", "query",
               fmt::format("unexpected response {} '{}'", all->status, all->body));
}

// Who has an object, and who waits for it.
bool Tour::Tourist::query_queue() {
  const std::string key = "queue-" + token_, path = "/Map/" + key + "/hold/send";
  const auto holder = call(path, "3600000 " + token_, token_ + "first");
  if (!holder) return false;
  const auto waiter = call(path, "0 " + token_, token_);
  if (!waiter) return false;
  const std::string of_object =
      fmt::format("WHERE service_name = 'Map' AND service_key = '{}'", key);
  const auto says = [&](const std::string& sql, std::string_view name, std::string_view value) {
    const auto told = ask_sql(sql);
    if (!told || tour_.clocks_jumped()) return told.has_value();
    return claim(
        told->body == fmt::format(R"({{"rows":[{{"{}":"{}"}}]}})", name, value), "stale-read",
        "query",
        fmt::format("the query '{}' returned the unexpected result '{}'", sql, told->body));
  };
  const std::string status = "SELECT status FROM sys_invocation WHERE id = '";
  if (!says(status + waiter->invocation + "'", "status", "pending") ||
      !says("SELECT id FROM sys_inbox " + of_object, "id", waiter->invocation) ||
      !says("SELECT invocation_id FROM sys_keyed_service_status " + of_object, "invocation_id",
            holder->invocation)) {
    return false;
  }
  // Who is stopped in the queue stands in nobody's way.
  const auto behind = call(path, "0 " + token_, token_ + "behind");
  if (!behind) return false;
  for (const auto& stopped : {waiter, holder}) {
    tour_.journals_.excuse(stopped->invocation);
    if (!administer(stopped->invocation, "kill")) return false;
  }
  const auto ended = outcome(behind->invocation);
  return ended && expect(*ended, "query", token_);
}

}  // namespace perdure::sim

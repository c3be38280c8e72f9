#include "net/dev/reporter.h"

#include <fmt/format.h>

#include <ctime>
#include <sstream>

#include "engine/wire/time_text.h"
#include "net/client/text.h"

namespace perdure::net::dev {
namespace {

constexpr std::size_t unfinished_max = 100'000;
constexpr std::size_t target_bytes_shown = 200, failure_bytes_shown = 500;
constexpr std::string_view journal_mismatch = "RT0016", connection_failure = "RT0010";

template <class Value = std::string_view>
Value field_of(std::initializer_list<io::Field> fields, std::string_view name) {
  for (const io::Field& field : fields) {
    if (field.name == name) return std::get<Value>(field.value);
  }
  return {};
}

std::string target_in(std::initializer_list<io::Field> fields) {
  const std::string key = client::one_line(field_of(fields, "key"), target_bytes_shown);
  return fmt::format("{}/{}{}{}", field_of(fields, "service"), key, key.empty() ? "" : "/",
                     field_of(fields, "handler"));
}

std::string summary_of(std::string_view message) {
  std::istringstream words(std::string(message.substr(0, 2 * failure_bytes_shown)));
  std::string joined;
  for (std::string word; words >> word;) joined.append(joined.empty() ? "" : " ").append(word);
  return client::one_line(joined, failure_bytes_shown);
}

}  // namespace

void Reporter::report(std::string_view what, const std::string& details) {
  const std::time_t now = std::time(nullptr);
  std::tm time = {};
  ::localtime_r(&now, &time);
  std::string text = fmt::format("{:02}:{:02}:{:02} {:<10} {}\n", time.tm_hour, time.tm_min,
                                 time.tm_sec, what, details);
  const std::scoped_lock lock(mutex_);
  if (dropped_lines_ > 0)
    text.insert(0, fmt::format("({} lines were not read in time)\n", dropped_lines_));
  dropped_lines_ = writer_.write(text) ? 0 : dropped_lines_ + 1;
}

void Reporter::report_invocation(std::string_view what, std::string_view target,
                                 std::string_view id, std::string_view why) {
  report(what, fmt::format("{} {}{}{}", client::one_line(target, 2 * target_bytes_shown), id,
                           why.empty() ? "" : ": ", summary_of(why)));
}

bool Reporter::take_event(std::string_view event, std::initializer_list<io::Field> fields) {
  // "invocation.failed_attempt" has the same.
  if (event == "invoker.attempt.failed" || event == "invoker.failures_repeated") return true;
  if (!event.starts_with("invocation.")) return false;
  const std::string id(field_of(fields, "invocation"));
  const std::scoped_lock lock(mutex_);
  if (event == "invocation.attempted") {
    if (unfinished_.size() >= unfinished_max) unfinished_.erase(unfinished_.begin());
    unfinished_[id].target = target_in(fields);
  } else if (event == "invocation.failed_attempt") {
    report_failed_attempt(id, field_of(fields, "code"), field_of(fields, "why"));
  } else if (event == "invocation.paused") {
    report_invocation("paused", field_of(fields, "target"), id, field_of(fields, "why"));
  } else if (event == "invocation.succeeded") {
    const std::chrono::milliseconds took(field_of<std::uint64_t>(fields, "ms"));
    report("succeeded",
           fmt::format("{} {} in {}", target_in(fields), id, wire::duration_text(took)));
    unfinished_.erase(id);
  } else if (event == "invocation.failed") {
    report_invocation("failed", target_in(fields), id,
                      fmt::format("[{}] {}", field_of<std::uint64_t>(fields, "code"),
                                  summary_of(field_of(fields, "why"))));
    unfinished_.erase(id);
  }
  return true;
}

void Reporter::report_failed_attempt(const std::string& id, std::string_view code,
                                     std::string_view why) {
  const auto found = unfinished_.find(id);
  if (found == unfinished_.end() || (code == connection_failure && outages_ > 0)) return;
  // Each layer adds the address to a connection error.
  if (const std::size_t at = why.find("error connecting to ");
      code == connection_failure && at != std::string_view::npos)
    why.remove_prefix(at);
  const std::string failure = why.empty() ? "the error has no message" : summary_of(why);
  if (std::exchange(found->second.last_failure, failure) == failure) return;
  report_invocation(code == journal_mismatch ? "broken" : "failing", found->second.target, id,
                    failure);
}

void Reporter::forget_failures() {
  const std::scoped_lock lock(mutex_);
  for (auto& [id, invocation] : unfinished_) invocation.last_failure.clear();
}

void Reporter::begin_outage() {
  const std::scoped_lock lock(mutex_);
  ++outages_;
}

void Reporter::end_outage() {
  const std::scoped_lock lock(mutex_);
  --outages_;
}

}  // namespace perdure::net::dev

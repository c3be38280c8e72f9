#include "engine/invoker/failure_log.h"

#include <chrono>
#include <utility>

#include "engine/wire/json.h"

namespace perdure::invoker {
namespace {

constexpr std::chrono::seconds log_window(10);
constexpr std::uint64_t warnings_per_kind = 5;
constexpr std::size_t log_kinds_max = 100;  // Further handlers count as one.
constexpr std::size_t summarised_why_bytes_max = 500;

}  // namespace

void FailureLog::attempt_failed(const wire::InvocationId& id, const wire::Target& target,
                                std::string_view code, std::string_view why) {
  const io::Level level =
      count({.handler = target.service + "/" + target.handler, .code = std::string(code)}, why);
  // A simulation acts on each of these events, whatever its level.
  world_.trace.event(
      level, "invoker.attempt.failed",
      {{"invocation", id.text()}, {"target", target.text()}, {"code", code}, {"why", why}});
}

void FailureLog::paused(const wire::InvocationId& id, const wire::Target& target,
                        std::string_view why) {
  const io::Level level =
      count({.is_pause = true, .handler = target.service + "/" + target.handler}, why);
  world_.trace.event(level, "invocation.paused",
                     {{"invocation", id.text()}, {"target", target.text()}, {"why", why}});
}

io::Level FailureLog::count(Kind kind, std::string_view why) {
  if (const Instant now = world_.fibers.now(); now >= window_ends_ && !has_repeats_) {
    window_.clear();
    window_ends_ = now + log_window;
  }
  if (window_.size() >= log_kinds_max && !window_.contains(kind)) kind.handler = "(other)";
  Repeats& repeats = window_[std::move(kind)];
  if (++repeats.count <= warnings_per_kind) return io::Level::warn;
  repeats.last_why = why.substr(0, std::min(why.find('\n'), summarised_why_bytes_max));
  if (!std::exchange(has_repeats_, true))
    summarising_.start("invoker.failure_log", [this] { summarise(); });
  return io::Level::debug;
}

// A shutdown ends the window early.
void FailureLog::summarise() {
  (void)world_.fibers.sleep_until(window_ends_);
  has_repeats_ = false;
  for (const auto& [kind, repeats] : std::exchange(window_, {})) {
    if (repeats.count <= warnings_per_kind) continue;
    world_.trace.event(io::Level::warn,
                       kind.is_pause ? "invocation.pauses_repeated" : "invoker.failures_repeated",
                       {{"handler", kind.handler},
                        {"code", kind.code},
                        {"more", repeats.count - warnings_per_kind},
                        {"within_s", log_window.count()},
                        {"last_why", wire::utf8_text(repeats.last_why)}});
  }
}

}  // namespace perdure::invoker

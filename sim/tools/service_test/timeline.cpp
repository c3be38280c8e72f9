#include "sim/tools/service_test/timeline.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <set>
#include <utility>

#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {

WallTime Timeline::now() const {
  return universe_.hosts().front()->clocks().wall(universe_.loop.now());
}

// A leader notices a step of its wall clock only when these fibers next wake, which can take a
// minute. Each checks again whenever it is woken.
void Timeline::skip_to(WallTime time) {
  constexpr std::array<std::string_view, 4> timed = {"timers", "schedules", "dispatcher",
                                                     "state_sweeper"};
  const std::chrono::milliseconds span = time - now();
  CHECK(span.count() > 0);
  if (span >= std::chrono::seconds(1)) {
    add(EventKind::step, nullptr, "nothing happens for " + time_text(span));
    universe_.recorder.count(skip_mark, 1);
  }
  skipped_ += span;
  for (const auto& host : universe_.hosts()) {
    host->clocks().step_wall(span);
    if (host->helper() || !host->up()) continue;
    Shard& shard = host->shard(0);
    for (const auto& fiber : shard.scheduler().parked()) {
      if (std::ranges::count(timed, fiber.name) > 0 && fiber.deadline != io::never) {
        shard.wake_later(fiber.fiber);
      }
    }
  }
}

void Timeline::freeze() {
  CHECK(universe_.loop.now() == 0);
  const HostClocks::Shape standing = {.wall_ppm = -1'000'000, .begin = now()};
  for (const auto& host : universe_.hosts())
    host->clocks() = HostClocks(standing, universe_.dice("clock.base"));
}

void Timeline::restore_skips() {
  for (const auto& host : universe_.hosts()) {
    host->clocks().set_right();
    host->clocks().step_wall(skipped_);
  }
}

void Timeline::add(EventKind kind, const Invocation* about, std::string text) {
  events_.push_back({.at = elapsed(), .kind = kind, .about = about, .text = std::move(text)});
  if (!universe_.recorder.telling()) return;
  universe_.recorder.tell({.what = trace::What::mark,
                           .life = universe_.host("endpoint").life(),
                           .name = about ? about->name() : "test",
                           .detail = events_.back().text,
                           .level = kind >= EventKind::fault ? io::Level::warn : io::Level::info});
}

std::string Timeline::Event::line() const {
  return fmt::format("  {:>9}  {}{}", time_text(at), about ? about->name() + ": " : "", text);
}

// Without invocations to blame, those that a fault has hit are shown. Without faults, the last
// changes of state are. If no fault has hit those to blame, the last faults of others are added.
std::vector<const Timeline::Event*> Timeline::causes(std::vector<const Invocation*> involved,
                                                     std::size_t count) const {
  if (involved.empty()) {
    for (const Event& event : events_) {
      if (event.about && event.kind >= EventKind::fault) involved.push_back(event.about);
    }
  }
  const std::set<const Invocation*> blamed(involved.begin(), involved.end());
  const bool were_hit = std::ranges::any_of(events_, [&](const Event& event) {
    return event.kind >= EventKind::fault && blamed.contains(event.about);
  });
  int faults_of_others = were_hit ? 0 : 2;
  const auto is_relevant = [&](const Event& event) {
    if (event.about == nullptr) return event.kind >= EventKind::fault;
    if (blamed.empty()) return event.kind >= EventKind::change;
    if (blamed.contains(event.about)) return true;
    return event.kind >= EventKind::lost_result && faults_of_others-- > 0;
  };
  std::vector<const Event*> chosen;
  for (auto event = events_.rbegin(); event != events_.rend(); ++event) {
    const bool repeats = !chosen.empty() && chosen.back()->about == event->about &&
                         chosen.back()->text == event->text;
    if (is_relevant(*event) && !repeats) chosen.push_back(&*event);
  }
  std::ranges::stable_sort(chosen, std::greater(), &Event::kind);
  chosen.resize(std::min(chosen.size(), count));
  std::ranges::sort(chosen);
  return chosen;
}

void Timeline::report(Finding finding, const std::vector<const Invocation*>& involved) {
  constexpr std::size_t lines_max = 15, events_min = 4, events_max = 8;
  const auto lines = static_cast<std::size_t>(std::ranges::count(finding.detail, '\n')) + 1;
  const auto events =
      causes(involved, std::clamp(lines_max - std::min(lines, lines_max), events_min, events_max));
  if (!events.empty() && !finding.check.starts_with("harness.")) {
    finding.detail += "\nWhat led there:";
    for (const Event* event : events) finding.detail += "\n" + event->line();
  }
  universe_.loop.report(std::move(finding));
}

std::string Timeline::all_events() const {
  std::string text;
  for (const Event& event : events_) text += event.line() + "\n";
  return text;
}

}  // namespace perdure::sim::service_test

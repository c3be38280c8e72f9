#include "sim/perdure/check/true_time.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "engine/wire/time_text.h"
#include "sim/perdure/check/properties.h"

namespace perdure::sim {
namespace {

constexpr Duration true_time_tolerance = 2 * clock_offset_max;
constexpr Duration prompt_commit_max = std::chrono::seconds(15);
constexpr Nanos time_per_drift = 1000;  // Two clocks may each drift by 500 ppm.

}  // namespace

TrueTime::TrueTime(Universe& universe, std::vector<Host*> nodes, Replicas& replicas)
    : universe_(universe),
      nodes_(std::move(nodes)),
      lead_of_founder_(nodes_.front()->clocks().most_ahead()),
      leads_(nodes_.size()) {
  universe.recorder.observe([this](const TraceEvent& /*event*/) { read_clocks(); });
  replicas.on_committed([this](const CommittedRecord& committed) { follow(committed); });
}

// A node logs an event when it finds a clock wrong, or follows one.
void TrueTime::read_clocks() {
  const Nanos now = universe_.loop.now();
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const HostClocks& clocks = nodes_[i]->clocks();
    leads_[i] = std::max<Duration>(
        {leads_[i], clocks.most_ahead(), clocks.wall(now) - clocks.true_time(now)});
  }
}

// At no time were half of the clocks further ahead than this.
Duration TrueTime::lead_of_majority() const {
  std::vector<Duration> leads = leads_;
  std::ranges::sort(leads);
  return std::max(lead_of_founder_, leads[leads.size() / 2]);
}

void TrueTime::follow(const CommittedRecord& committed) {
  read_clocks();
  check(committed, "its time", committed.record.at);
  for (const wire::Command& command : committed.record.commands) {
    const auto* const invoke = std::get_if<wire::Invoke>(&command.body);
    if (invoke && invoke->submitted_at != WallTime())
      check(committed, "the time of its submission", invoke->submitted_at);
    if (const auto* const expiry = std::get_if<wire::ExpireState>(&command.body))
      check(committed, "the time as of which state expires", expiry->as_of);
  }
}

void TrueTime::check(const CommittedRecord& committed, std::string_view what, WallTime time) {
  const Nanos now = universe_.loop.now();
  const WallTime truth = nodes_.front()->clocks().true_time(now);
  const Duration tolerance = true_time_tolerance + Duration(now / time_per_drift);
  const Duration lead_max = tolerance + (is_strict_ ? Duration() : lead_of_majority());
  const auto is_wrong = [&](WallTime each) {
    return each - truth > lead_max || (is_strict_ && truth - each > tolerance + prompt_commit_max);
  };
  if (std::ranges::any_of(nodes_, [&](Host* node) { return is_wrong(node->clocks().wall(now)); }))
    universe_.recorder.count(property::true_time, 1);
  if (!is_wrong(time)) return;
  universe_.loop.report(
      {.check = "true-time",
       .subject = "record",
       .detail = fmt::format("in LSN {} of partition {}, {} is {} {} the true time, although most "
                             "clocks are not",
                             committed.lsn.raw(), committed.partition.raw(), what,
                             wire::duration_text(std::chrono::abs(time - truth)),
                             time > truth ? "ahead of" : "behind")});
}

}  // namespace perdure::sim

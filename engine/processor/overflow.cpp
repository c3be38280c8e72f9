#include "engine/processor/overflow.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/probe.h"
#include "engine/processor/gather.h"

namespace perdure::processor {
namespace {

constexpr Duration overflow_pause = std::chrono::milliseconds(10);

}  // namespace

bool Overflow::offer(const wire::InvocationId& id, bool is_awaited) {
  if (!held_.empty() && held_.contains(id)) return true;
  if (!parts_.handlers.is_backlog_contended()) return false;
  held_.emplace(id, Held{.is_awaited = is_awaited});
  undecided_.push_back(id);
  offered_.notify_all();
  return true;
}

Result<void> Overflow::run() {
  while (true) {
    while (undecided_.empty()) TRY_VOID(offered_.wait());
    Result<void> decided = decide_next();
    if (decided) continue;
    if (decided.error().code != Code::retry_later) return decided;
    TRY_VOID(parts_.fibers.sleep_until(parts_.fibers.now() + overflow_pause));
  }
}

// After an error, those that got no place are offered again.
Result<void> Overflow::decide_next() {
  const std::size_t count = std::min(undecided_.size(), parts_.bounds.dispatched);
  tables::Reads reads;
  for (std::size_t i = 0; i < count; ++i)
    reads.keys.push_back(tables::live_key(undecided_[i]).str());
  tables::Pins pins(parts_.store);
  if (!parts_.store.ready(reads)) TRY_VOID(parts_.store.prepare(reads, pins));

  std::vector<Held*> refused;
  std::vector<wire::Command> commands;
  for (std::size_t i = 0; i < count; ++i) {
    const wire::InvocationId id = undecided_[i];
    const auto held = held_.find(id);
    if (held == held_.end() || held->second.is_proposed) continue;
    const std::optional<Glance> row = decoded<Glance>(parts_.store.get(reads.keys[i]));
    if (!row || parts_.handlers.start_if_place(parts_.partition, id, row->target.service,
                                               held->second.is_awaited)) {
      held_.erase(held);
      continue;
    }
    held->second.is_proposed = true;
    refused.push_back(&held->second);
    commands.push_back({.body = wire::Enqueue{.id = id}});
  }
  if (!commands.empty()) {
    PROBE("processor.backlog_overflows");
    if (const Result<Lsn> lsn = parts_.proposer.propose(std::move(commands)); !lsn) {
      for (Held* held : refused) held->is_proposed = false;
      return std::unexpected(lsn.error());
    }
  }
  undecided_.erase(undecided_.begin(), undecided_.begin() + static_cast<std::ptrdiff_t>(count));
  return {};
}

}  // namespace perdure::processor

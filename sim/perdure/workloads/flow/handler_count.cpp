#include "sim/perdure/workloads/flow/handler_count.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace perdure::sim {

void HandlerCount::attempt_began(const wire::InvocationId& id) {
  const FlowChecker::Invocation* invocation = records_.find(id);
  if (invocation == nullptr) return;
  limits_.sample();
  const LimitHistory::Versions versions = limits_.since(invocation->oldest_version);
  if (!limits_.is_always_paused(id, invocation->target, versions)) return;
  universe_.loop.report({.check = "flow-paused",
                         .subject = "handler",
                         .detail = fmt::format("an attempt of {} ({}) began during a pause",
                                               id.text(), invocation->target.text())});
}

void HandlerCount::worked(const wire::InvocationId& id, Nanos from, Nanos until) {
  const FlowChecker::Invocation* invocation = records_.find(id);
  if (invocation == nullptr) return;
  for (const FlowCounter& counter : invocation->counters) {
    std::set<Work>& all = work_[counter];
    if (!all.insert({from, until, id}).second) return;
    std::vector<Work> overlapping;
    std::ranges::copy_if(all, std::back_inserter(overlapping),
                         [&](const Work& work) { return work.from < until && work.until > from; });
    for (const Work& work : overlapping) {
      if (work.from >= from) check_at(counter, overlapping, work.from);
    }
  }
}

void HandlerCount::check_at(const FlowCounter& counter, const std::vector<Work>& overlapping,
                            Nanos time) {
  std::set<wire::InvocationId> working;
  std::uint64_t oldest_version = limits_.latest().version;
  for (const Work& work : overlapping) {
    if (work.from > time || work.until <= time) continue;
    working.insert(work.id);
    oldest_version = std::min(oldest_version, records_.find(work.id)->oldest_slot_version);
  }
  const auto limit = limits_.highest_concurrency(counter, limits_.since(oldest_version));
  if (limit == working.size()) universe_.recorder.count("check.flow.handlers_at_limit", 1);
  if (!limit || working.size() <= *limit) return;
  universe_.loop.report(
      {.check = "flow-limit",
       .subject = "handler",
       .detail =
           fmt::format("{} invocations of {} worked at once at {:.6f} s, but its limit is {}",
                       working.size(), counter.name, static_cast<double>(time) / 1e9, *limit)});
}

}  // namespace perdure::sim

#include "engine/node/overload.h"

#include <algorithm>

#include "engine/base/probe.h"
#include "engine/io/memory.h"
#include "engine/io/trace.h"
#include "engine/node/budgets.h"
#include "engine/node/rooms.h"
#include "engine/wire/features.h"

namespace perdure::node {
namespace {

constexpr std::size_t large_backlog_part = 16;  // of Budgets::backlog_max
constexpr std::size_t few_lanes_part = 64;      // likewise
constexpr std::size_t places_per_lane = 2;
constexpr std::size_t named_backlogs_max = 8;

std::string_view service_of(const wire::Record& record) {
  for (const wire::Command& command : record.commands) {
    if (const auto* invoke = std::get_if<wire::Invoke>(&command.body))
      return invoke->target.service;
  }
  return {};
}

std::unexpected<Error> overloaded_by(std::string_view service) {
  Error error = ingress::overloaded();
  error.detail += ingress::backlog_of(service);
  return std::unexpected(std::move(error));
}

std::unexpected<Error> overloaded_by_largest(const Shard::Rooms& r) {
  const std::vector<ops::BacklogView> large = large_backlogs(r);
  if (large.empty()) return std::unexpected(ingress::overloaded());
  return overloaded_by(large.front().service);
}

// Waiting invocations limit themselves by going to disk, but lanes stay in memory. A service is
// refused once its lanes take as much as is free, unless it has only a few.
Result<void> admit_to_large_backlog(const Shard::Rooms& r, const std::string& service,
                                    std::uint64_t used, bool is_send) {
  const std::uint64_t own = places_per_lane * r.handlers->lanes_of(service);
  const Budgets& budgets = r.options.budgets;
  if (own > budgets.backlog_max.value() / few_lanes_part &&
      is_backlog_full(budgets, used + own, is_send))
    return overloaded_by(service);
  if (!is_backlog_full(budgets, used, is_send)) return {};
  // Nothing goes to disk while the cluster is paused, or before it has lanes.
  if (r.state->is_paused() || r.state->nodes().features < wire::release_6)
    return overloaded_by_largest(r);
  PROBE("node.neighbour_of_backlog_admitted");
  return {};
}

}  // namespace

Result<void> admit_invocations(Shard::Rooms& r, const wire::Record& record, bool is_send) {
  const std::size_t backlog = r.handlers->backlog();
  // Attempts have a budget of their own.
  const std::uint64_t used =
      backlog - r.invoker->in_flight() + (places_per_lane * r.handlers->lanes());
  if (is_backlog_full(r.options.budgets, 2 * used, is_send))
    TRY_VOID(admit_to_large_backlog(r, std::string(service_of(record)), used, is_send));
  // The records of a topic wait there, and not on this disk.
  if (r.handlers->is_backlog_contended() && !record.commands.empty() &&
      std::holds_alternative<wire::MarkTopic>(record.commands.front().body) &&
      !r.invoker->has_place_for_send(service_of(record)))
    return overloaded_by(service_of(record));
  if (r.world.trace.rarely("node.overloaded")) return std::unexpected(ingress::overloaded());
  // While memory is short but not used up, invocations get through one at a time, as at the
  // ingress. Those that wait for a retry may do so for hours, and do not count.
  io::Memory* const memory = r.options.memory;
  if (memory && memory->is_short() && (backlog > r.invoker->retrying() || !memory->reserve(0)))
    return overloaded_by_largest(r);
  return {};
}

std::vector<ops::BacklogView> large_backlogs(const Shard::Rooms& r) {
  std::vector<ops::BacklogView> large;
  const std::uint64_t least = r.options.budgets.backlog_max.value_or(SIZE_MAX) / large_backlog_part;
  for (const auto& [name, size] : r.handlers->backlog_by_service()) {
    if (size >= least || r.invoker->backlogs().is_failing(name))
      large.push_back({.service = name, .in_memory = size});
  }
  const auto [busiest, requests] =
      r.ingress ? r.ingress->busiest_service() : std::pair<std::string, std::size_t>();
  if (!busiest.empty() && std::ranges::count(large, busiest, &ops::BacklogView::service) == 0)
    large.push_back({.service = busiest, .in_memory = requests});
  std::ranges::stable_sort(large, std::greater<>(), &ops::BacklogView::in_memory);
  large.resize(std::min(large.size(), named_backlogs_max));
  return large;
}

}  // namespace perdure::node

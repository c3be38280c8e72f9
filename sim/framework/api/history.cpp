#include "sim/framework/api/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "sim/framework/api/run.h"
#include "sim/framework/check/linearizable.h"

namespace perdure::framework {
namespace {

constexpr std::size_t context_operations = 3;  // shown before the one that fits nowhere

std::string operands_of(const Call& call) {
  return call.key.empty() || call.argument.empty() ? call.key + call.argument
                                                   : call.key + ", " + call.argument;
}

}  // namespace

std::size_t History::invoke(io::Process& client, Call call) {
  const sim::Host& host = *run_.host_of_fibers.at(&client.fibers);
  const std::size_t id = entries_.size();
  const std::uint64_t in_trace = run_.universe().recorder.tell({.what = sim::trace::What::invoke,
                                                                .life = host.life(),
                                                                .name = call.operation,
                                                                .detail = operands_of(call),
                                                                .a = id});
  if (in_trace != 0) run_.universe().loop.caused_by(in_trace);
  entries_.push_back({.call = std::move(call), .client = host.name(), .began = ++position_});
  return id;
}

void History::complete(std::size_t id, std::string result) { end(id, std::move(result)); }

void History::discard(std::size_t id) { end(id, std::nullopt); }

void History::end(std::size_t id, std::optional<std::string> result) {
  if (id >= entries_.size() || entries_[id].ended != 0) {
    return run_.misuse(fmt::format("operation {} was never invoked, or has ended already", id));
  }
  sim::Universe& universe = run_.universe();
  Entry& entry = entries_[id];
  entry.ended = ++position_;
  entry.ended_at = universe.loop.now();
  entry.is_discarded = !result;
  entry.result = std::move(result);
  universe.recorder.count(entry.is_discarded ? "history.discarded" : "history.completed", 1);
  if (!universe.recorder.telling()) return;
  entry.end_in_trace = universe.recorder.tell(
      {.what = sim::trace::What::answer,
       .life = universe.host(entry.client).life(),
       .name = entry.call.operation,
       .detail = entry.result ? fmt::format("returned {:?}", *entry.result) : "had no effect",
       .a = id,
       .b = entry.is_discarded ? 1U : 0U});
}

void History::check_linearizable(const std::string& initial_state, const Model& model) {
  if (!run_.has_run) return run_.misuse("check_linearizable() was called before run()");
  std::map<std::string_view, std::vector<const Entry*>> by_key;
  for (const Entry& entry : entries_) {
    if (!entry.is_discarded) by_key[entry.call.key].push_back(&entry);
  }
  const bool has_result =
      std::ranges::any_of(entries_, [](const Entry& entry) { return entry.result.has_value(); });
  run_.universe().recorder.count("property.linearizable", has_result ? 1 : 0);
  for (const auto& [key, entries] : by_key) {
    if (!run_.universe().loop.stopped()) check_key(entries, initial_state, model);
  }
}

void History::check_key(std::span<const Entry* const> entries, const std::string& initial_state,
                        const Model& model) {
  std::vector<sim::CallSpan> spans;
  for (const Entry* entry : entries) {
    spans.push_back(
        {.begin = entry->began, .end = entry->result ? std::optional(entry->ended) : std::nullopt});
  }
  sim::LinearityResult found = sim::linearizable(
      spans, initial_state, [&](std::string state, std::size_t call) -> std::optional<std::string> {
        const std::string result = model(state, entries[call]->call);
        if (entries[call]->result.value_or(result) != result) return std::nullopt;
        return state;
      });
  if (found.verdict == sim::Linearity::yes) return;
  if (found.verdict == sim::Linearity::unknown) {
    return run_.experiment.report(
        {.check = "unknown.linearizable",
         .subject = "history",
         .detail = fmt::format(
             "no answer for the {} operations on key {:?}; use more keys or fewer clients",
             entries.size(), entries.front()->call.key)});
  }

  // The longest valid order stops before the earliest response that it cannot explain.
  while (!found.order.empty() && !entries[found.order.back()]->result) found.order.pop_back();
  const std::set<std::size_t> ordered(found.order.begin(), found.order.end());
  const Entry* misfit = nullptr;
  for (std::size_t call = 0; call < entries.size(); ++call) {
    const Entry* const entry = entries[call];
    if (ordered.contains(call) || !entry->result) continue;
    if (misfit == nullptr || entry->ended < misfit->ended) misfit = entry;
  }
  CHECK(misfit != nullptr);
  const auto describe = [](const Entry& entry) {
    const std::string call =
        fmt::format("{}: {}({})", entry.client, entry.call.operation, operands_of(entry.call));
    return entry.result ? fmt::format("{} returned {:?} at {:.3f} s", call, *entry.result,
                                      static_cast<double>(entry.ended_at) / 1e9)
                        : call + " got no response";
  };
  std::string state = initial_state;
  std::string before;
  for (std::size_t i = 0; i < found.order.size(); ++i) {
    const Entry& entry = *entries[found.order[i]];
    (void)model(state, entry.call);
    if (found.order.size() - i <= context_operations) before += "\n  " + describe(entry);
  }
  const sim::CauseHere cause(run_.universe().loop, misfit->end_in_trace);
  run_.experiment.report(
      {.check = "linearizable",
       .subject = "history",
       .detail = fmt::format(
           "{}, but the model returns {:?}{}{}", describe(*misfit), model(state, misfit->call),
           before.empty() ? "" : "\nthe longest valid order ends with:", before)});
}

}  // namespace perdure::framework

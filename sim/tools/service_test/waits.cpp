#include "sim/tools/service_test/waits.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

template <class Status>
bool has_status(const Invocation& invocation) {
  return std::holds_alternative<Status>(invocation.status);
}

bool needs_lock(const Invocation& invocation) {
  return invocation.target.handler_type == wire::HandlerType::exclusive;
}

void flatten_into(wire::Future& flat, const wire::Future& future) {
  const auto append = [](auto& to, const auto& from) {
    to.insert(to.end(), from.begin(), from.end());
  };
  append(flat.completions, future.completions);
  append(flat.signals, future.signals);
  append(flat.named_signals, future.named_signals);
  for (const wire::Future& nested : future.nested) flatten_into(flat, nested);
}

wire::Future awaited_future(const Invocation& invocation) {
  wire::Future flat;
  if (const auto* suspended = std::get_if<tables::Suspended>(&invocation.status)) {
    flatten_into(flat, suspended->awaiting);
  }
  return flat;
}

}  // namespace

// Only the holder of a lock can be suspended, paused, backing off or in a closure. Without such a
// holder, one that waits for a limit stands for it.
Waits::Waits(const Invocations& invocations, const Proxy& proxy)
    : invocations_(invocations), proxy_(proxy) {
  for (const auto& [number, invocation] : invocations.unfinished()) {
    if (!needs_lock(*invocation) || has_status<tables::Scheduled>(*invocation)) continue;
    if (has_status<tables::Active>(*invocation) && !proxy.held_until(*invocation) &&
        !invocation->waits_for_limit && !proxy.has_slow_closure(*invocation))
      continue;
    const wire::Target& target = invocation->target;
    const Invocation*& holder = holders_[{target.scope, target.service, target.key}];
    if (holder == nullptr || !invocation->waits_for_limit) holder = invocation;
  }
}

const Invocation* Waits::lock_holder(const Invocation& queued) const {
  if (!needs_lock(queued) || !has_status<tables::Active>(queued)) return nullptr;
  const auto holder =
      holders_.find({queued.target.scope, queued.target.service, queued.target.key});
  return holder == holders_.end() || holder->second == &queued ? nullptr : holder->second;
}

bool Waits::idle() const {
  return invocations_.delivered() && !proxy_.has_open_attempts() &&
         std::ranges::all_of(invocations_.unfinished(), [this](const auto& each) {
           const Invocation& invocation = *each.second;
           return !has_status<tables::Active>(invocation) || proxy_.held_until(invocation) ||
                  invocation.waits_for_limit || lock_holder(invocation) ||
                  proxy_.has_slow_closure(invocation);
         });
}

bool Waits::limited() const {
  return std::ranges::any_of(invocations_.unfinished(),
                             [](const auto& each) { return each.second->waits_for_limit; });
}

std::optional<WallTime> Waits::next_retry() const {
  std::optional<WallTime> earliest;
  for (const auto& [number, invocation] : invocations_.unfinished()) {
    const std::optional<WallTime> until = proxy_.held_until(*invocation);
    if (until && (!earliest || *until < *earliest)) earliest = until;
  }
  return earliest;
}

Waits::List Waits::awaited_by(const Invocation& waiter) const {
  if (const Invocation* const holder = lock_holder(waiter)) return {holder};
  const std::vector<std::uint32_t> completions = awaited_future(waiter).completions;
  List awaited;
  for (const auto& [number, other] : invocations_.unfinished()) {
    const bool awaits = std::ranges::any_of(other->waiters, [&](const wire::Waiter& each) {
      return each.invocation == waiter.id &&
             std::ranges::count(completions, each.completion_id) > 0;
    });
    if (awaits) awaited.push_back(other);
  }
  return awaited;
}

std::vector<std::string> Waits::other_waits(const Invocation& waiter) const {
  const wire::Future future = awaited_future(waiter);
  std::vector<std::string> waits;
  for (const std::uint32_t completion : future.completions) {
    const std::string step = proxy_.step_of(waiter, completion);
    constexpr std::string_view await = "await ";
    if (step.starts_with(await)) waits.push_back(step.substr(await.size()));
    if (step.starts_with("sleep")) waits.emplace_back("a timer");
  }
  if (std::ranges::any_of(future.signals,
                          [](auto signal) { return signal != wire::cancel_signal; })) {
    waits.emplace_back("an awakeable");
  }
  for (const std::string& name : future.named_signals) {
    waits.push_back(fmt::format("signal \"{}\"", printable(name, 50)));
  }
  return waits;
}

bool Waits::awaits_awakeable(const Invocation& waiter) const {
  return std::ranges::count(other_waits(waiter), "an awakeable") > 0;
}

std::vector<Waits::OutsideWait> Waits::outside_waits() const {
  std::vector<OutsideWait> waits;
  for (const auto& [number, waiter] : invocations_.unfinished()) {
    for (std::string& what : other_waits(*waiter)) {
      if (what == "a timer") continue;
      std::string key = fmt::format("{} {} {} {}", waiter->handler(), waiter->ordinal, what,
                                    fmt::join(awaited_future(*waiter).signals, " "));
      waits.push_back({.waiter = waiter, .what = std::move(what), .key = std::move(key)});
    }
  }
  return waits;
}

bool Waits::extend_cycle(List& path, std::map<const Invocation*, bool>& finished) const {
  const Invocation* const last = path.back();
  if (const auto [seen, is_new] = finished.emplace(last, false); !is_new) {
    if (seen->second) return false;
    path.pop_back();
    path.erase(path.begin(), std::ranges::find(path, last));
    return true;
  }
  if (!invocations_.next_timer() || std::ranges::count(other_waits(*last), "a timer") == 0) {
    for (const Invocation* next : awaited_by(*last)) {
      path.push_back(next);
      if (extend_cycle(path, finished)) return true;
      path.pop_back();
    }
  }
  finished[last] = true;
  return false;
}

Waits::List Waits::find_cycle() const {
  std::map<const Invocation*, bool> finished;  // false while it is on the path
  for (const auto& [number, invocation] : invocations_.unfinished()) {
    List path = {invocation};
    if (!extend_cycle(path, finished)) continue;
    // Starting at a fixed member lets shrinking recognise the same deadlock.
    std::ranges::rotate(path, std::ranges::min_element(path, {}, [this](const Invocation* member) {
                          return std::pair(lock_holder(*member) != nullptr, member->handler());
                        }));
    return path;
  }
  return {};
}

Waits::List Waits::chain_from(const Invocation& from) const {
  List chain = {&from};
  while (true) {
    const List next = awaited_by(*chain.back());
    if (next.empty() || std::ranges::count(chain, next.front()) > 0) return chain;
    chain.push_back(next.front());
  }
}

std::string Waits::describe(const List& list) const {
  constexpr std::size_t lines_max = 8, waits_max = 3;
  std::string text;
  for (std::size_t i = list.size() - std::min(list.size(), lines_max); i < list.size(); ++i) {
    const Invocation& invocation = *list[i];
    text += "\n  " + invocation.name();
    if (const Invocation* const holder = lock_holder(invocation)) {
      text += " is queued behind " + holder->name();
    } else if (has_status<tables::Suspended>(invocation)) {
      std::vector<std::string> waits;
      for (const Invocation* other : awaited_by(invocation)) waits.push_back(other->name());
      for (std::string& wait : other_waits(invocation)) waits.push_back(std::move(wait));
      if (waits.empty()) waits.emplace_back("a signal");
      if (waits.size() > waits_max) {
        waits[waits_max - 1] = fmt::format("{} more", waits.size() - waits_max + 1);
        waits.resize(waits_max);
      }
      text += fmt::format("{} waits for {}", needs_lock(invocation) ? " holds the lock and" : "",
                          fmt::join(waits, ", "));
    } else {
      text += has_status<tables::Scheduled>(invocation) ? " waits for its delay to pass"
              : has_status<tables::Paused>(invocation)  ? " is paused"
              : proxy_.held_until(invocation)           ? " waits for a retry"
              : invocation.waits_for_limit              ? " waits for a limit or a pause to end"
                                                        : " is running";
    }
  }
  return text;
}

}  // namespace perdure::sim::service_test

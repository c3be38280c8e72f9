#include "sim/tools/upgrade_check/awakeables.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <regex>
#include <string>

#include "engine/base/number.h"

namespace perdure::sim::upgrade_check {
namespace {

constexpr std::uint32_t first_awakeable = 17;  // The protocol reserves the lower signals.

Awakeables only_awakeables(Awakeables signals) {
  signals.erase(signals.begin(), signals.lower_bound(first_awakeable));
  return signals;
}

void collect_signals(const wire::Future& future, Awakeables& signals) {
  signals.insert(future.signals.begin(), future.signals.end());
  for (const wire::Future& nested : future.nested) collect_signals(nested, signals);
}

// "awakeable 2", counting from the handler's first one.
std::string text_of(const Awakeables& awakeables) {
  const auto position = [](std::uint32_t signal) { return signal - first_awakeable + 1; };
  return fmt::format("awakeable {}",
                     fmt::join(awakeables | std::views::transform(position), " and "));
}

// Whether the old code may have been waiting for an earlier awakeable than those. It cannot have
// been waiting for one whose result came before its last step.
bool skips_an_awakeable(const StoredJournal& journal, const Awakeables& awaited) {
  Awakeables received, before_last_step;
  for (const StoredEntry& entry : journal.entries) {
    if (wire::is_command(entry.type)) before_last_step.merge(received);
    if (entry.type != wire::MessageType::signal_notification) continue;
    const auto signal = wire::decode<wire::Notification>(entry.payload);
    if (signal && signal->id.index() == 2) received.insert(std::get<2>(signal->id));
  }
  const std::uint32_t least = *awaited.begin();
  return least > first_awakeable && !before_last_step.contains(least - 1);
}

}  // namespace

Awakeables awakeables_in_error(std::string_view message) {
  static const std::regex mention(R"((sign_1[\w-]{1,100})|[Ss]ignal \[(\d{1,9})\])");
  Awakeables signals;
  for (std::cregex_iterator each(message.begin(), message.end(), mention), end; each != end;
       ++each) {
    if (const auto id = wire::AwakeableId::from_text(each->str(1))) signals.insert(id->signal);
    if (const auto index = number_in<std::uint32_t>(each->str(2))) signals.insert(*index);
  }
  return only_awakeables(std::move(signals));
}

Awakeables awakeables_in(const wire::SuspensionMessage& suspension) {
  Awakeables signals(suspension.waiting_signals.begin(), suspension.waiting_signals.end());
  if (suspension.awaiting_on) collect_signals(*suspension.awaiting_on, signals);
  return only_awakeables(std::move(signals));
}

ReplayResult compare_awakeables(const StoredJournal& journal,
                                const std::optional<Awakeables>& awaited) {
  if (journal.status == "completed") return {};
  if (!journal.awaited_signals) {
    if (!awaited || awaited->empty() || !skips_an_awakeable(journal, *awaited)) return {};
    return {.fit = Fit::inconclusive,
            .cause = "the new code waits for " + text_of(*awaited) +
                     ", and the server shows what the old code waits for only once it suspends"};
  }
  const Awakeables before = only_awakeables(*journal.awaited_signals);
  if (before.empty() || (awaited && std::ranges::includes(before, *awaited))) return {};
  const bool all_differ = awaited && std::ranges::none_of(*awaited, [&](std::uint32_t signal) {
                            return before.contains(signal);
                          });
  return {.fit = all_differ ? Fit::breaks : Fit::inconclusive,
          .cause = fmt::format("the new code {} where the old code waits for {}",
                               awaited ? "waits for " + text_of(*awaited) : "takes another step",
                               text_of(before)),
          .detail =
              "\n  Awakeables are numbered as they are created, so create a new one after "
              "all others."};
}

}  // namespace perdure::sim::upgrade_check

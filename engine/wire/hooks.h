// Hooks: calls that report what has happened to an invocation. The schema has their definitions,
// and each partition has a copy (engine/processor/hooks.h). All of it needs `invocation_hooks`.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/wire/invocation.h"

namespace perdure::wire {

struct Invoke;  // command.h

inline constexpr std::size_t hooks_max = 64;

enum class HookEvent : std::uint8_t { failed = 0, paused = 1, killed = 2, overdue = 3 };
std::string_view name_of(HookEvent event);

struct Hook {
  std::string name;
  std::string service, handler;  // of the source; a `*` matches any text
  std::uint32_t events = 0;      // a bit for each HookEvent
  std::chrono::milliseconds after{0};
  Target target;
  Retention retention = {};  // of its calls; only in a partition's copy
  static constexpr auto fields =
      list(field(1, "name", &Hook::name), field(2, "service", &Hook::service),
           field(3, "handler", &Hook::handler), field(4, "events", &Hook::events),
           field(5, "after", &Hook::after), field(6, "target", &Hook::target),
           field(7, "retention", &Hook::retention));

  static std::uint32_t bit_of(HookEvent event) { return 1U << static_cast<unsigned>(event); }
  bool reports(HookEvent event) const { return (events & bit_of(event)) != 0; }
  bool watches(std::string_view service_name, std::string_view handler_name) const;
};

// Replaces the partition's hooks. It takes effect only as the single command of a leader's record.
struct SetHooks {
  std::vector<Hook> hooks;
  std::uint64_t schema_version = 0;
  static constexpr auto fields = list(field(1, "hooks", &SetHooks::hooks),
                                      field(2, "schema_version", &SetHooks::schema_version));
};

// Sets the deadlines of invocations that began before the hooks changed. It has no effect unless
// the search for them stands at `from`.
struct WatchDeadlines {
  std::string from, to;  // keys of `live` rows; `to` is empty at the end
  std::vector<InvocationId> ids;
  static constexpr auto fields =
      list(field(1, "from", &WatchDeadlines::from), field(2, "to", &WatchDeadlines::to),
           field(3, "ids", &WatchDeadlines::ids));
};

struct HookReport {
  HookEvent event = HookEvent::failed;
  InvocationId id;
  const Target& target;
  std::span<const KeyValue> labels;
  WallTime at;
  const Failure* error = nullptr;
  std::string step = {};  // empty: unknown
  std::optional<std::uint32_t> step_index = {};
};

// The call that delivers a report. `seq` is its number in the outbox, and makes its id unique.
Invoke hook_call(const Hook& hook, const HookReport& report, std::uint64_t seq);

}  // namespace perdure::wire

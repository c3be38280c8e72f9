// An awakeable leaves no step in a journal, and its id is only its position among the handler's
// awakeables. New code that creates one earlier therefore replays without a mismatch, and then
// waits for an id that was never handed out. This file compares what the two versions wait for.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>

#include "sim/tools/upgrade_check/replay.h"

namespace perdure::sim::upgrade_check {

using Awakeables = std::set<std::uint32_t>;  // their signal indexes

// Those that an SDK lists when a handler waits during its replay, in an error or a suspension.
Awakeables awakeables_in_error(std::string_view message);
Awakeables awakeables_in(const wire::SuspensionMessage& suspension);

// The new code has replayed all steps. It then waits for `awaited`, or takes another step if that
// is absent.
ReplayResult compare_awakeables(const StoredJournal& journal,
                                const std::optional<Awakeables>& awaited);

}  // namespace perdure::sim::upgrade_check

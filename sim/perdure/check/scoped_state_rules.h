// Checks the index of scoped state (engine/tables/scoped_state.h) against the state rows.
#pragma once

#include <set>
#include <string>

#include "engine/tables/all_rows.h"
#include "engine/wire/command.h"

namespace perdure::sim {

// What is wrong after a record that changed these keys, or an empty string.
std::string wrong_scoped_state(const wire::Record& record, const std::set<std::string>& changed,
                               const tables::AllRows& rows);

}  // namespace perdure::sim

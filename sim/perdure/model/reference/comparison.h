// Compares the engine's rows with the reference model after a record. Only this and repartition.cpp
// know the layout of rows.
#pragma once

#include <map>
#include <set>
#include <string>

#include "engine/processor/changes.h"
#include "sim/perdure/model/reference/model.h"

namespace perdure::sim::reference {

using Rows = std::map<std::string, std::string, std::less<>>;

// Describes the first difference in anything that either side changed; empty if there is none.
// `changed_keys` are those that the engine wrote or erased.
std::string first_difference(const Model& model, const Rows& rows,
                             const std::set<std::string>& changed_keys,
                             const processor::Changes& changes);

}  // namespace perdure::sim::reference

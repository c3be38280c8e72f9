// A partition applies no command, and writes no row, that is declared with a higher feature level
// than the one it uses. A replica of an older release could not read either.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "engine/wire/command.h"

namespace perdure::sim {

// `rows` are all rows of the partition after `record`, which wrote or erased the keys in `written`.
// Returns the violation, or "".
std::string exceeds_feature_level(const wire::Record& record, const std::set<std::string>& written,
                                  const std::map<std::string, std::string, std::less<>>& rows);

}  // namespace perdure::sim

#include "engine/query/table.h"

namespace perdure::query {

// Every table has rows now. The function remains for programs that call it.
std::span<const Table> empty_tables() { return {}; }

}  // namespace perdure::query

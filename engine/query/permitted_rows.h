// Opens a table so that it has only the rows that the query's caller may see.
//
// Every table says where a row names its service. The readers of invocations (invocations.h,
// index_reader.h) also skip other services themselves, before they count or sample rows.
#pragma once

#include <memory>

#include "engine/query/table.h"

namespace perdure::query {

// Error: invalid, if the caller may read the table for no service, or the table has no rule.
Result<std::unique_ptr<Cursor>> open_permitted(const Table& table, const Reading& reading,
                                               const Wanted& wanted);

}  // namespace perdure::query

// Keeps the indexes of tables/live_index.h and tables/scoped_keys.h in step with the rows, and
// back-fills them after an upgrade or an import.
#pragma once

#include <cstddef>
#include <map>
#include <string_view>

#include "engine/io/fibers.h"
#include "engine/processor/context.h"
#include "engine/processor/proposer.h"

namespace perdure::processor {

// At the end of a record, with all invocations that it has looked at.
void update_live_index(Context& context, const std::map<wire::InvocationId, Live>& lives);

// These do nothing without a scope.
// Returns the value for EndedRow::scoped_key.
std::uint64_t index_scoped_key(Context& context, const wire::InvocationId& id,
                               const wire::Target& target);
void unindex_scoped_key(Context& context, const wire::InvocationId& id, const wire::Target& target);
void index_scoped_promise(Context& context, const tables::ObjectName& object,
                          std::string_view name);
void unindex_scoped_promise(Context& context, const tables::ObjectName& object,
                            std::string_view name);
void unindex_scoped_promises(Context& context, const tables::ObjectName& object);

// The leader's part. It proposes about `piece_bytes` of rows at a time, and returns when all are
// indexed. Errors: the store's, fenced, cancelled.
Result<void> fill_row_indexes(io::Fibers& fibers, tables::Store& store, Proposer& proposer,
                              std::size_t piece_bytes);

}  // namespace perdure::processor

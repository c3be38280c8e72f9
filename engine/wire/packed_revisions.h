// A server collects revisions that get no new invocations, and most differ little from each other.
// The large ones are packed, so that they take little memory and are quick to copy:
//
//     Service::handlers ─► Service::packed_handlers   without texts; find_handler() reads them
//                       └► Schema::packed_texts       JSON schemas and documentation, compressed
//
// No invocation reads the texts. Revisions with the same ones share them. Needs `schema_parts`.
#pragma once

#include <cstddef>

#include "engine/base/result.h"
#include "engine/wire/schema.h"

namespace perdure::wire {

inline constexpr std::size_t packed_revision_bytes_min = 4 << 10;

// Packs the replaced revisions that take at least `bytes_min` of memory, and unpacks those that
// serve again. Drops the texts that no revision refers to.
void pack_revisions(Schema& schema, std::size_t bytes_min = packed_revision_bytes_min);

// The revision as it was declared. Error: corrupt, which only an edited export can cause.
Result<Service> unpacked(const Schema& schema, const Service& revision);

}  // namespace perdure::wire

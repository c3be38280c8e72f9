// Turns the rows of all partitions into items. docs/design/migration.md gives the reasons.
#pragma once

#include <array>
#include <utility>

#include "engine/migration/items.h"
#include "engine/migration/row_source.h"

namespace perdure::migration {

// Every kind of row is in one of these three lists, which a test checks.
inline constexpr std::array exported_kinds = {tables::topic_mark_kind,
                                              tables::Kind::live,
                                              tables::Kind::ended,
                                              tables::Kind::journal,
                                              tables::Kind::lock,
                                              tables::Kind::state,
                                              tables::Kind::promise,
                                              tables::event_kind,
                                              tables::chunk_times_kind,
                                              tables::state_ttl_kind,
                                              tables::idle_kind,
                                              tables::held_queue_kind,
                                              tables::Kind::timer,
                                              tables::waiting_kind,
                                              tables::rate_kind,
                                              tables::schedule_kind,
                                              tables::schedule_payload_kind,
                                              tables::Kind::completed,
                                              tables::Kind::kept,
                                              tables::payload_kind};
// The importer derives these from the items, or the first leader from the imported rows.
inline constexpr std::array derived_kinds = {
    tables::Kind::partition,      tables::scoped_state_kind,   tables::slot_kind,
    tables::permit_kind,          tables::Kind::long_kept,     tables::index_tail_kind,
    tables::section_summary_kind, tables::block_summary_kind,  tables::index_block_kind,
    tables::payload_expiry_kind,  tables::scoped_promise_kind, tables::scoped_key_kind,
    tables::dormant_spans_kind,   tables::dormant_series_kind, tables::running_kind,
    tables::dormant_kind,         tables::hooks_kind,          tables::label_kind};
// These only make the old cluster's own messages and retries count once.
inline constexpr std::array transport_kinds = {tables::Kind::source, tables::Kind::request,
                                               tables::Kind::outbox};

// Passes all items to `sink`, from Cluster to End. Needs a large stack, and parks. Errors:
// conflict, if a message is on its way or a partition applies a record meanwhile; those of `source`
// and `sink`.
Result<void> export_rows(RowSource& source, wire::Schema schema, WallTime at, const Sink& sink);

}  // namespace perdure::migration

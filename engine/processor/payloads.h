// engine/processor/payloads.h
//
// How apply stores large payloads (tables/payloads.h), and when it deletes them.
//
//     an entry is appended ─► stored ─ the invocation ends ─┬─► deleted, if nothing is retained
//                                                           └─► scheduled for an hour
//     scheduled ─┬─ purged before that hour is over ─► deleted with the invocation
//                └─ the hour is over ────────────────► deleted by the leader's sweep, in ranges
//
// The payload of the result is retained as long as the result, all others as long as the journal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/processor/context.h"

namespace perdure::processor {

// Whether the payload of a frame gets a row of its own.
bool is_large_payload(const Context&, std::size_t bytes);

// The row for a payload, which reuses the record's LZ4 block if the payload ends with its bytes.
// `buffer`, if it is not null, holds the payload and may be moved from.
std::string payload_row(const Context&, std::string_view payload, std::string* buffer);

// Stores a payload row for this invocation, and appends a reference to it to `frames`.
void put_large_frame(Context&, Live&, std::string& frames, wire::MessageType, std::string payload);

// Records the result of the Output entry that was appended last, whose payload had this size.
void set_output(Context&, Live&, wire::Outcome, std::size_t payload_bytes);
// Moves that result out of the invocation. It may read the payload row.
wire::Outcome release_output(Context&, Live&);
// The result that a payload row holds; a failure if the row is gone.
wire::Outcome read_output_payload(Context&, std::uint64_t number);

// For an invocation that ends. `ended` has its deadlines, and takes over its payloads.
void retain_payloads(Context&, tables::InvocationRow&, tables::EndedRow& ended);
void drop_payloads(Context&, const tables::InvocationRow&);

// For a completed invocation that is purged.
void purge_journal_payloads(Context&, const tables::EndedRow&);
void purge_output_payload(Context&, const tables::EndedRow&);

// Deletes the payloads that the leader's sweep has found for an hour.
void purge_expired_payloads(Context&, tables::Bucket hour, const IntervalSet& numbers);

}  // namespace perdure::processor

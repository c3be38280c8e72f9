// engine/tables/payloads.h
//
// Large payloads: the body of a large journal entry is stored once, in a row of its own. The
// journal and the invocation's result refer to that row by its number.
//
//   kind  name            key after the kind        value
//   37    payload_expiry  bucket u32, number u64    empty
//   40    payload         number u64                the payload of a frame
//
//     journal   [ frame ][ reference: 7 ][ frame ][ reference: 9 ]
//                               │                       │
//     payload rows              7                       9 ◄── InvocationRow::output_payload
//
// Invariants:
//   - A partition counts its payloads from 1. A number is used once, and its row never changes.
//   - No key is higher than a payload's, so a checkpoint appends new payloads behind all stored
//     rows, where no compaction needs to move them (io::Run::appended_from).
//   - A payload belongs to one invocation. While that is unfinished, its row lists the payload.
//     Afterwards the payload is deleted, or an expiry row names the hour after which it is.
//
// Needs `release_5`. From `release_9` on, a row may have the end of its payload as an LZ4 block.
// Such a row begins with a marker that no protobuf message begins with.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/tables/keys.h"

namespace perdure::tables {

Key payload_key(std::uint64_t number);
Key payload_expiry_key(Bucket, std::uint64_t number);
// Of a key of either kind.
std::uint64_t payload_number_in(std::string_view key);
Bucket bucket_in_payload_expiry(std::string_view key);

// A list of ascending payload numbers. Appending decodes only its first element.
void append_payload_number(std::string& list, std::uint64_t number);
std::vector<std::uint64_t> decode_payload_numbers(std::string_view list);

// Appends a frame that stands for a frame of this type whose payload has this number.
void put_reference(std::string& frames, wire::MessageType, std::uint64_t number);
// Absent if the frame holds its payload itself.
std::optional<std::uint64_t> referenced_payload(const wire::FrameView&);

// The row of a payload that consists of `head` and what `rest` expands to.
std::string compressed_payload_row(std::string_view head, const wire::CompressedPayload& rest);
// The payload of any row. It borrows the row or `buffer`. Error: corrupt.
Result<std::string_view> payload_in_row(std::string_view row, std::string& buffer);

// Passes the value of a payload row to `use`. Returns false if there is no such row. May park.
using UsePayload = std::function<void(std::string_view payload)>;
using ReadPayload = std::function<Result<bool>(std::string_view key, const UsePayload& use)>;

// Replaces the references in `frames` with the frames that they stand for. Returns false if a
// payload is gone, which means that the journal was deleted after it was read.
Result<bool> resolve_references(std::string& frames, const ReadPayload& read);

// Appends one frame, or the frame that it stands for. Returns false if the payload is gone.
Result<bool> append_resolved(std::string& frames, const wire::FrameView& frame,
                             const ReadPayload& read);

// The result in the payload row of an Output entry. Error: corrupt.
Result<wire::Outcome> outcome_in_payload(std::string_view payload);

}  // namespace perdure::tables

// Compressed payloads in a partition's log. Needs `release_9`.
//
//     in the log    Invoke { input: "" }      compressed { command: 0, size, block }
//     in memory     Invoke { input: "..." }   compressed { command: 0, size, block }
//
// A record in memory keeps its blocks, so that payload rows can store them as they are.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/wire/command.h"

namespace perdure::wire {

// The part of a command that may be large: an input, a journal entry or a result. Null: it has
// none.
const std::string* payload_of(const Command& command);

std::string compress(std::string_view bytes);
// Appends the `size` bytes of a block. Error: corrupt.
Result<void> decompress_to(std::string& out, std::string_view block, std::size_t size);

// Leaves out the payloads that `record.compressed` has. The record is unchanged afterwards.
std::string encode_for_log(Record& record);
Result<Record> decode_from_log(std::string_view bytes);  // Error: corrupt.
// About the size that a record of the log would have without compression.
std::size_t uncompressed_size(std::string_view bytes);

}  // namespace perdure::wire

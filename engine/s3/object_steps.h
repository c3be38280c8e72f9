// The steps of io::Objects that are the same for every object store with an HTTP API.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/objects.h"
#include "engine/s3/retrier.h"

namespace perdure::s3 {

inline constexpr std::uint64_t object_bytes_max = std::uint64_t{5} << 40;

// Error: invalid.
Result<void> check_key(std::string_view prefix, std::string_view key);
// A random id for an object's metadata, by which a retry recognizes the write of an earlier
// attempt.
std::string new_write_id(io::Random& random);

std::string unquoted_etag(const Reply& reply);
bool has_etag(const Reply& reply);  // and has succeeded

// Replaces `part` with the next `size` bytes of `source`.
Result<void> fill_part(std::string& part, std::size_t size, const io::Objects::Source& source);

// Implements get_range() with `get`, the operation that reads the whole object. `is_whole` accepts
// the reply of a service that ignores the range.
Result<std::string> read_range(Operation get, std::uint64_t at, std::size_t size,
                               const std::function<bool(const Reply&)>& is_whole,
                               const std::function<Result<Reply>(const Operation&)>& send);

// Implements list() with list_page(). `url` names the prefix in an error.
Result<std::vector<std::string>> list_all_pages(io::Objects& objects, std::string_view prefix,
                                                const std::string& url, std::size_t keys_max,
                                                Instant deadline);

}  // namespace perdure::s3

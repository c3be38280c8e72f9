// Implementations in terms of get() and put(), which hold the whole object in memory. Stores of
// large objects override them.
#include "engine/io/objects.h"

namespace perdure::io {

Result<std::string> Objects::get_range(std::string_view key, std::uint64_t at, std::size_t size,
                                       Instant deadline) {
  TRY(object, get(key, deadline));
  if (at >= object.bytes.size()) return std::string();
  return object.bytes.substr(at, size);
}

Result<Objects::Page> Objects::list_page(std::string_view prefix, std::string_view /*after*/,
                                         std::string_view /*token*/, Instant deadline) {
  TRY(keys, list(prefix, deadline));
  return Page{.keys = std::move(keys), .next = {}};
}

Result<void> Objects::put_stream(std::string_view key, std::uint64_t size, const Source& source,
                                 Instant deadline) {
  std::string bytes;
  while (bytes.size() < size) {
    TRY(piece, source(size - bytes.size()));
    CHECK(!piece.empty());
    bytes += piece;
  }
  TRY_VOID(put(key, bytes, {}, deadline));
  return {};
}

}  // namespace perdure::io

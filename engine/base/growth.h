// Collects a message that arrives in pieces, without copying it again each time its buffer doubles.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

namespace perdure {

// Appends `piece` to a message whose sender announced `announced_bytes` in all. The sender is not
// trusted: the buffer's capacity stays within a fixed multiple of the bytes that have arrived.
inline void append_piece(std::string& message, std::string_view piece,
                         std::size_t announced_bytes) {
  constexpr std::size_t growth_max = 32;
  const std::size_t arrived = message.size() + piece.size();
  if (arrived > message.capacity() && announced_bytes > arrived) {
    message.reserve(std::min(announced_bytes, arrived * growth_max));
  }
  message.append(piece);
}

}  // namespace perdure

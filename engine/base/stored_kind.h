// Describes one kind of stored thing, such as a command or a row, and checks lists of such kinds at
// compile time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace perdure {

template <class Number>
struct StoredKind {
  Number number;  // in the stored bytes
  std::string_view name;
  std::uint32_t feature_level;  // the lowest at which it may be written (engine/wire/features.h)
};

// Whether no number occurs twice, and none is one that an earlier release used for something else.
template <class Number, std::size_t count, std::size_t retired_count>
constexpr bool has_unique_numbers(const std::array<StoredKind<Number>, count>& kinds,
                                  const std::array<Number, retired_count>& retired) {
  for (std::size_t i = 0; i < count; ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (kinds[i].number == kinds[j].number) return false;
    }
    for (const Number number : retired) {
      if (kinds[i].number == number) return false;
    }
  }
  return true;
}

template <class Number, std::size_t count>
constexpr bool has_levels_up_to(const std::array<StoredKind<Number>, count>& kinds,
                                std::uint32_t highest) {
  for (const StoredKind<Number>& kind : kinds) {
    if (kind.feature_level == 0 || kind.feature_level > highest) return false;
  }
  return true;
}

}  // namespace perdure

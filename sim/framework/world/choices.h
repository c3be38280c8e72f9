// The draws that shape a run: its settings, kinds of faults, features and knobs.
//
// A choice is named STREAM#N, for the n-th draw of a stream. Its value is a position in the draw's
// range, in thousandths: 0 gives the lowest result, and makes `below(3) == 0` true. A run reports
// its choices, and a focus (sim/framework/focus.h) forces some. Any position could also have come
// by chance, so forcing needs no knowledge of which settings go together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"

namespace perdure::sim {

inline constexpr std::uint64_t choice_positions = 1000;
inline constexpr std::uint32_t choices_per_stream = 40;

class ChoiceStream {
 public:
  // Returns `drawn`, unless that choice is forced.
  std::uint64_t decide(std::uint32_t ordinal, std::uint64_t drawn);

 private:
  friend class Choices;
  struct Choice {
    std::optional<std::uint64_t> forced, drawn;
  };
  Choice& at(std::size_t ordinal);

  std::vector<Choice> choices_;
};

// The same as the stream's first choice, for a draw of which only the lowest bits count.
std::uint64_t decide_low_bits(ChoiceStream& stream, std::uint64_t drawn, int bits);

class Choices {
 public:
  ChoiceStream& stream(std::string_view name);  // lives as long as this object
  // Error: invalid, for a malformed name or position.
  Result<void> force(std::string_view name, std::uint64_t position);
  std::map<std::string, std::uint64_t> made_by_chance() const;

 private:
  std::map<std::string, ChoiceStream, std::less<>> streams_;
};

}  // namespace perdure::sim

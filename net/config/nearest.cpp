// Suggests a known word for a misspelt one.
#include <algorithm>
#include <utility>

#include "net/options.h"

namespace perdure::net {

std::string nearest(std::string_view word, std::span<const std::string> candidates) {
  const auto changes = [&](std::string_view other) {  // Levenshtein's distance
    std::vector<std::size_t> above(other.size() + 1);
    for (std::size_t i = 0; i < above.size(); ++i) above[i] = i;
    for (std::size_t i = 0; i < word.size(); ++i) {
      std::vector<std::size_t> here = {i + 1};
      for (std::size_t j = 0; j < other.size(); ++j) {
        const std::size_t replaced = above[j] + (word[i] == other[j] ? 0 : 1);
        here.push_back(std::min({replaced, above[j + 1] + 1, here[j] + 1}));
      }
      above = std::move(here);
    }
    return above.back();
  };
  const auto best = std::ranges::min_element(candidates, {}, changes);
  return best == candidates.end() ? "" : *best;
}

}  // namespace perdure::net

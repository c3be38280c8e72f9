// Recognises a misspelt name of a field or a query parameter.
#pragma once

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>

namespace perdure::wire {

// Makes "dryRun", "dry-run" and "dry_run" equal.
inline std::string letters_of(std::string_view name) {
  std::string letters;
  for (const char c : name) {
    if (c != '_' && c != '-' && c != ' ')
      letters += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return letters;
}

// True if one letter is missing, extra or wrong, or two neighbours are swapped.
inline bool is_typo(std::string_view given, std::string_view name) {
  constexpr std::size_t typo_letters_min = 5;  // Shorter words differ by one letter too often.
  if (name.size() < typo_letters_min) return false;
  const auto common =
      static_cast<std::size_t>(std::ranges::mismatch(given, name).in1 - given.begin());
  given.remove_prefix(common);
  name.remove_prefix(common);
  while (!given.empty() && name.ends_with(given.back())) {
    given.remove_suffix(1);
    name.remove_suffix(1);
  }
  return (given.size() <= 1 && name.size() <= 1) ||
         (given.size() == 2 && std::ranges::is_permutation(given, name));
}

}  // namespace perdure::wire

// tests/support/script_fields.h
//
// Reads the fields of a script command (script.h), and runs a driver from main().
#pragma once

#include <cstdint>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "tests/support/script.h"

namespace tests {

inline std::uint64_t number(const Command& command, const std::string& field,
                            std::uint64_t otherwise = 0) {
  const auto found = command.fields.find(field);
  return found == command.fields.end() ? otherwise : std::stoull(found->second);
}

// Of a field such as `nodes=1,2,3`.  Empty if the field is absent.
template <class Number>
std::vector<Number> numbers(const Command& command, const std::string& field) {
  std::vector<Number> all;
  const auto found = command.fields.find(field);
  std::istringstream in(found == command.fields.end() ? "" : found->second);
  for (std::string word; std::getline(in, word, ',');) all.emplace_back(std::stoull(word));
  return all;
}

inline bool has_word(const Command& command, std::string_view word) {
  for (const std::string& each : command.words) {
    if (each == word) return true;
  }
  return false;
}

inline std::string yes_or_no(bool answer) { return answer ? "yes\n" : "no\n"; }

// Arguments: SCRIPT [--rewrite]
inline int script_main(int argc, char** argv, const Answer& answer) {
  const std::span<char*> arguments(argv, static_cast<std::size_t>(argc));
  if (arguments.size() < 2) return 64;
  const bool rewrite = arguments.size() > 2 && std::string_view(arguments[2]) == "--rewrite";
  return run_script(arguments[1], rewrite, answer);
}

}  // namespace tests

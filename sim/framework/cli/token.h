// sim/framework/cli/token.h
//
// Names one run, to be pasted: S2-<source>[.<libraries>]-<digest>-<scenario>-<seed>.
//
//     source     12 digits of the commit, with ".modified" if the tree differed, or "unknown"
//     libraries  4 digits of a hash of the libraries' versions (SystemUnderTest::libraries)
//     digest     8 digits of the run's digest, or "none" if its process died
//
// The former S1-<build>-<scenario>-<seed> names a hash of the executable, and is still read.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/result.h"

namespace perdure::sim::cli {

struct Token {
  std::string build, scenario;
  std::uint64_t seed = 0;
  std::string source = {};     // empty in an S1 token, which has `build` instead
  std::string digest = {};     // empty if there is none
  std::string libraries = {};  // empty if the token names none

  // For a run of this program. `digest` may be whole.
  static Token of_run(std::string scenario, std::uint64_t seed, std::string_view digest);
  static bool looks_like_one(std::string_view text);
  std::string text() const;
  static Result<Token> from_text(std::string_view text);  // invalid
};

// Of this very executable: a hash of its bytes.
const std::string& build_id();
// Of this program, as a token names it.
std::string source_id();
// Of this program's libraries, as a token names them. Empty if the system under test lists none.
std::string libraries_id();
// source_id() and libraries_id(), joined as in a token.
std::string source_and_libraries_id();
// True if `source` says exactly which code it is.
bool is_exact(std::string_view source);

// Error: invalid, if a program built from `source` cannot repeat the run.  It says what to do.
Result<void> check_source(const Token& token, std::string_view source);

}  // namespace perdure::sim::cli

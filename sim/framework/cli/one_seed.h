// sim/framework/cli/one_seed.h
//
// What verbs that look at one seed have in common: finding what a token names, and the
// last lines that say how it ended.
#pragma once

#include <string>

#include "engine/base/result.h"
#include "sim/framework/cli/token.h"
#include "sim/framework/scenario.h"
#include "sim/framework/trace/story.h"

namespace perdure::sim::cli {

struct OneSeed {
  Token token;
  Plan plan;                         // of the token's scenario
  std::string title() const;         // what it is, for the first line of a report
  Verdict run(Config config) const;  // with the seed filled in
};
// By a token, or by the path of a schedule.  Errors: invalid or not_found, with a sentence
// for the user.  `force`: also a token of another commit.
Result<OneSeed> find_seed(const std::string& token, bool force);

// "drawn", events, "passed" or "failed", "N passed, M failed"; the exit code.
int print_verdict(const trace::About& about);
int exit_code_of(const trace::About& about);

struct Comparison {
  std::string text;  // one line; empty if the token has no digest
  bool is_nondeterminism = false;
};
// Compares a run that had `digest`, in a program built from `source`, with the token's run.
// `is_compiled_in`: the commit includes the scenario, which is not a file or a user's own.
Comparison compare_with_token(const Token& token, std::string_view digest, std::string_view source,
                              bool is_compiled_in);

}  // namespace perdure::sim::cli

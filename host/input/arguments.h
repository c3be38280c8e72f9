// The rules for the command line of every subcommand of both programs, which CLI11 lacks:
//
// - A flag takes a word that looks like a flag only after '='. So a forgotten value cannot swallow
//   --dry-run, nor a misspelling of it.
// - A number is not empty. CLI11 would read that as 0 or as absent.
// - No value has an unexpanded variable (variables.h). Free text is exempt by its placeholder,
//   which is the type name of a flag or the name of a positional argument.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "engine/base/result.h"

namespace CLI {
class App;
}

namespace perdure::host {

// Whether `word` is like "--name" or "--name=value". A comment in SQL is not.
bool is_long_flag(std::string_view word);

// Calls app.parse(), whose exceptions pass through, and prints warnings to standard error.
// Error: invalid, if a rule is broken. The callbacks of `app` may have run by then.
Result<void> parse_arguments(CLI::App& app, std::span<const std::string> words,
                             std::span<const std::string> environment);

}  // namespace perdure::host

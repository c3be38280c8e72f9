// sim/framework/cli/told.h
//
// A run with its story: what `trace`, `why` and `replay` look at, whether it comes from a
// token, by running the seed again, or from a file that an earlier trace wrote.
#pragma once

#include <memory>
#include <string>

#include "engine/base/result.h"
#include "sim/framework/cli/one_seed.h"
#include "sim/framework/trace/story.h"

namespace perdure::sim::cli {

// Runs the seed, which writes down everything, in a process of its own: one that crashes or
// takes too long is told as far as it came.
std::unique_ptr<trace::Story> tell(const OneSeed& seed, const Config& config = {});
// In this process, where a debugger may be waiting.
std::unique_ptr<trace::Story> tell_here(const OneSeed& seed, const Config& config);

// By a token ("S2-…"), a schedule, or the path of a story file.  Errors: with a sentence for the
// user.
Result<std::unique_ptr<trace::Story>> find_story(const std::string& token_or_file, bool force);

// "event:812345" or "812345"; invalid.
Result<std::uint64_t> event_number(const std::string& text);

}  // namespace perdure::sim::cli

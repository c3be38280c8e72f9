// The subcommand `mutate`.
#pragma once

#include <memory>

#include "sim/framework/cli/verb.h"

namespace perdure::sim::cli {

VerbEntry mutate_subcommand();
std::unique_ptr<Verb> make_exam(CLI::App& command);

}  // namespace perdure::sim::cli

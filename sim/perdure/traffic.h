// The subcommand `traffic`.
#pragma once

#include <memory>

#include "sim/framework/cli/verb.h"

namespace perdure::sim::cli {

VerbEntry traffic_subcommand();
std::unique_ptr<Verb> make_traffic(CLI::App& command);

}  // namespace perdure::sim::cli

// `perdure-sim serve` runs one seed for a test in another process. The packages for npm, pip and Go
// start it. docs/user/test_runners.md describes the protocol.
#pragma once

#include "sim/framework/cli/verb.h"

namespace perdure::sim::service_test {

cli::VerbEntry serve_command();

}  // namespace perdure::sim::service_test

// The scenario `s3_client`. Several engine/s3 clients use a faulty service (service.h) over a
// faulty network. They compete for one object with conditional puts, and each uploads, reads, lists
// and removes files of its own. The checks compare their results with what the service has done.
//
//   s3-conditional-put   A put that succeeded had its effect, and one that conflicted never has.
//                        Each replaced the version that its client had read.
//   s3-upload            An object appears whole, and exists once its upload has succeeded.
//   s3-read              A read or a listing returns all that is stored, and nothing else.
//   s3-error             A fault that may pass is reported as `failed` or `timed_out`.
//
// After the faults, each client must complete a round of all operations without an error.
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict s3_client(const Config& config);

}  // namespace perdure::sim

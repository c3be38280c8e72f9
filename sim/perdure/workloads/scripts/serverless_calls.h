// A cluster under faults calls handlers through the simulated cloud of cloud.h, while an operator
// moves the service between its four deployments and revokes credentials.
//
//     serverless-exactly-once   a counter holds each acknowledged addition once
//     serverless-too-early      a deployment was registered while a node could not call it
//     liveness.stuck            calls do not recover from revoked credentials
//
// Settings: limit.cloud_fault_percent, limit.cloud_long_lifetime, limit.cloud_key_file and
// limit.cloud_compression_bytes.
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict serverless_calls(const Config& config);

}  // namespace perdure::sim

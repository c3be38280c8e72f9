// Finds Google's Application Default Credentials: the file that GOOGLE_APPLICATION_CREDENTIALS
// names, else the file that gcloud writes, else the metadata server.
#pragma once

#include "engine/serverless/environment.h"
#include "net/objects/aws_config.h"

namespace perdure::net {

class Offload;

// Reads files, so it blocks, as does the `sign` of its result. It never uses the network. A file
// that is unusable is an error (invalid), so that the server never acts under an identity that the
// operator did not intend.
Result<serverless::GoogleSetup> find_google_setup(const AwsVariables& variables);
// The same for a fiber: both the search and the `sign` of its result park instead.
Result<serverless::GoogleSetup> load_google_setup(Offload& offload, const AwsVariables& variables);

}  // namespace perdure::net

// Verifies the signature of a JWT with cjose. Only the server program links it.
#pragma once

#include "net/access/jwt.h"

namespace perdure::jose {

// Null if the library was missing at build time, as it is among conda-forge's packages.
net::VerifySignature signature_verifier();

}  // namespace perdure::jose

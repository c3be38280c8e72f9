// Loads the credentials with which a node identifies itself, and makes them follow their files.
#pragma once

#include <memory>

#include "net/access/credential_files.h"
#include "net/options.h"
#include "net/request_signer.h"

namespace perdure::net {

// These two put the credential into `settings`, if it names one. `files` must outlive its use.
// Errors: those of read_secrets() and of Credentials::load().
Result<void> watch_secret(CredentialFiles& files, Settings& settings);
Result<void> watch_node_certificate(CredentialFiles& files, Settings& settings);
// Returns null if requests are not signed. Errors: those of RequestSigner::load().
Result<std::shared_ptr<const RequestSigner>> watch_signing_key(CredentialFiles& files,
                                                               const Settings& settings);

}  // namespace perdure::net

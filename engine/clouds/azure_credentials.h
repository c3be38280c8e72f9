// Obtains credentials for Azure Storage, and authorizes requests with them.
//
// The host chooses the source, because the engine reads neither files nor the environment.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "engine/s3/credentials.h"

namespace perdure::clouds {

struct AccountKey {
  std::string bytes;  // decoded
};

struct SharedAccessSignature {
  std::string query;  // escaped, without the '?'
};

// An application of Microsoft Entra ID, with a federated token (workload identity) or a secret.
struct EntraApplication {
  s3::Endpoint token_url;
  std::string client_id;
  std::string secret;
  bool is_federated = false;
};

struct ManagedIdentity {
  s3::Endpoint url;
  std::string client_id;  // empty: the identity that the system has assigned
  std::string header;     // set in App Service and Container Apps; empty for the metadata service
};

using AzureSource =
    std::variant<AccountKey, SharedAccessSignature, EntraApplication, ManagedIdentity>;

// Only authorize() reads the result. Errors: invalid, if the source refuses; failed, if it may work
// later; cancelled.
Result<s3::Lease> fetch_azure_credentials(const s3::Context& context, const AzureSource& source,
                                          Instant deadline);

// Adds `query` to the target of `request`, and then the date and the authorization.
void authorize(io::Request& request, const s3::Query& query, std::size_t body_bytes,
               std::string_view account, const s3::Credentials& credentials, WallTime now);

// What to check if the service rejects these credentials, or denies them access.
std::string azure_advice(const s3::Credentials& credentials);

}  // namespace perdure::clouds

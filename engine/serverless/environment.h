// What the host knows about its cloud: where credentials come from, and where the services are.
//
// The engine reads neither files nor variables, and has no default address of its own. It asks
// again for every renewal, so a rotated file takes effect without a restart.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "engine/base/result.h"
#include "engine/io/http.h"
#include "engine/s3/credentials.h"
#include "engine/s3/endpoint.h"

namespace perdure::serverless {

struct AwsSetup {
  s3::CredentialSource source;
  s3::Endpoint lambda, sts;
};

struct ServiceAccountKey {
  std::string email, key_id;
  s3::Endpoint token_url;
  std::function<Result<std::string>(std::string_view)> sign;  // RS256; may park
};

// Written by `gcloud auth application-default login`. It can only impersonate.
struct UserCredentials {
  std::string client_id, client_secret, refresh_token;
  s3::Endpoint token_url;
};

// Workload identity federation: a token of another issuer is exchanged for one of Google.
struct ExternalAccount {
  s3::Endpoint token_url;
  std::string audience, subject_token_type;
  std::string user_project;  // of a workforce pool; may be empty
  // The other issuer's token is in `subject`, or else in the response from `subject_url`. If there
  // is a `subject_field`, that text is a JSON object.
  std::string subject, subject_field;
  std::optional<s3::Endpoint> subject_url;
  io::Headers subject_headers;
  std::optional<s3::Endpoint> impersonation_url;  // of a service account's generateAccessToken
  std::chrono::seconds lifetime = std::chrono::hours(1);  // of the service account's token
};

struct MetadataServer {
  s3::Endpoint url;
};

struct GoogleSetup {
  std::variant<ServiceAccountKey, UserCredentials, MetadataServer, ExternalAccount> source;
  s3::Endpoint iam;  // The IAM Service Account Credentials API.
};

// All shards share one instance, and call it from their own fibers.
class Environment {
 public:
  virtual ~Environment() = default;
  // Both may park. Errors: invalid, cancelled.
  virtual Result<AwsSetup> aws(std::uint32_t shard, const std::string& region) = 0;
  virtual Result<GoogleSetup> google(std::uint32_t shard) = 0;
  // Adds the request identity headers, if the server has a key for them.
  virtual void add_identity(io::Request& request, WallTime now) = 0;
};

}  // namespace perdure::serverless

// Obtains credentials, and renews them before they expire.
//
//     Client ──► CredentialCache ──► fetch_credentials() ──► STS, a container agent, or IMDSv2
//
// The host chooses the source, because the engine reads neither files nor the environment.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <variant>

#include "engine/base/result.h"
#include "engine/s3/context.h"
#include "engine/s3/endpoint.h"
#include "engine/s3/signature.h"

namespace perdure::s3 {

struct WebIdentity {
  Endpoint sts;
  std::string role_arn;
  std::string session_name;
  std::string token;
};

// ECS task roles and EKS Pod Identity.
struct ContainerRole {
  Endpoint url;
  std::string authorization;  // may be empty
};

struct InstanceRole {
  Endpoint metadata_service;
};

using CredentialSource = std::variant<Credentials, WebIdentity, ContainerRole, InstanceRole>;

struct Lease {
  Credentials credentials;
  std::optional<WallTime> expires;
};

// Errors: invalid, if the source refuses; failed, if it may work later; cancelled.
Result<Lease> fetch_credentials(const Context& context, const CredentialSource& source,
                                Instant deadline);

struct AssumedRole {
  Endpoint sts;
  std::string region;
  std::string role_arn;
  std::string external_id;  // may be empty
};

// Exchanges `own` for credentials of the role. Errors: as of fetch_credentials().
Result<Lease> assume_role(const Context& context, const AssumedRole& role, const Credentials& own,
                          Instant deadline);

// Fetches again five minutes before the expiry, and at least every fifteen minutes, so that a
// rotated file is noticed. One fiber fetches at a time. If a renewal fails, requests continue with
// the old credentials until those expire.
class CredentialCache {
 public:
  using Fetch = std::function<Result<Lease>(Instant deadline)>;

  CredentialCache(const Context& context, Fetch fetch)
      : context_(context), fetch_(std::move(fetch)), fetched_(context.fibers) {}

  Result<Credentials> get(Instant deadline);
  // Reports that the service has rejected these credentials. The next get() fetches again.
  void reject(const Credentials& credentials);

 private:
  bool usable() const;
  bool due() const;

  const Context context_;
  const Fetch fetch_;
  io::Event fetched_;
  bool fetching_ = false;
  std::optional<Lease> lease_;
  Instant last_attempt_;
};

}  // namespace perdure::s3

// Opens the three ports of a server with what the settings ask for: TLS, tokens, the browser guard
// and limits on connections.
//
//     listener ─► TLS (net/tls/server.h) ─► HTTP ─► Gate (gate.h) ─► the engine's routes
//
// An ingress without tokens has no gate, so its requests pay nothing for this module.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "engine/node/options.h"
#include "net/access/browser_guard.h"
#include "net/access/reloadable.h"
#include "net/access/tokens.h"
#include "net/options.h"
#include "net/tls/server.h"

namespace perdure::net {

class ClaimRules;
class CredentialFiles;
class Issuer;

class Access {
 public:
  // Reads certificates and tokens. `settings.process.secret` must be set already. The result must
  // outlive the servers that it opens. Error: invalid.
  static Result<std::unique_ptr<Access>> load(const Settings& settings);
  // The same for a server that has further credentials in `files`, and that may accept JWTs.
  // `verify_signature` is a VerifySignature (jwt.h).
  static Result<std::unique_ptr<Access>> load(const Settings& settings,
                                              std::shared_ptr<CredentialFiles> files,
                                              bool (*verify_signature)(std::string_view,
                                                                       std::string_view));

  // For node::Options::open_port. Each shard calls it on its own loop.
  Result<std::unique_ptr<io::HttpServer>> open_port(io::World& world, node::Port port,
                                                    std::string_view address,
                                                    io::Http::Serve routes);

  // Reloads changed files until the returned thread is destroyed.
  std::jthread keep_reloading(Log& log);
  // Null without one. Some fiber must run its keep_fetching().
  Issuer* issuer() const { return issuer_.get(); }
  std::string metrics() const;  // for Prometheus; any thread may call it

 private:
  struct Files {
    const Reloadable<ServerCertificate>* certificate = nullptr;
    const Reloadable<Tokens>* tokens = nullptr;
  };

  Result<Files> load_files(const PortFiles& paths, const std::string& port);
  Result<void> load_claim_rules(const OidcOptions& oidc);
  io::HttpLimits limits_of(node::Port port) const;
  Result<void> claim(node::Port port, const std::string& address);

  std::shared_ptr<CredentialFiles> watched_;
  std::map<node::Port, Files> files_;
  std::shared_ptr<Issuer> issuer_;
  const Reloadable<ClaimRules>* claim_rules_ = nullptr;
  Secrets secrets_;
  BrowserRules browsers_;
  std::string secret_;
  Duration idle_{};
  std::uint32_t shards_ = 1;
  io::HttpLimits limits_;  // that the memory allows
  std::mutex mutex_;
  std::map<std::string, node::Port> bound_;  // by address, under the mutex
};

// The URL of the ingress for GET /version, if `settings` name none and it is not http://ADDRESS.
std::string advertised_ingress(const Settings& settings);

}  // namespace perdure::net

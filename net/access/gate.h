// Decides whether a request may reach the routes of its port, and logs the changes.
//
//     port      browser guard   credential            open to all
//     ingress   no              token                 GET /restate/health
//     admin     yes             token                 GET /health, the console's files
//     node      yes             proof of the secret   GET /health, /metrics, cluster status
//
// A token is one of the port's file, or a JWT. The gate checks that it has the route's role for
// some service, and attaches its permissions to the request. The engine checks the services.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "engine/http/limits.h"
#include "engine/io/clock.h"
#include "engine/io/http.h"
#include "engine/io/trace.h"
#include "engine/node/options.h"
#include "net/access/browser_guard.h"
#include "net/access/reloadable.h"
#include "net/access/tokens.h"
#include "net/peers/handshake.h"

namespace perdure::net {

class JwtReader;

std::string_view port_name(node::Port port);

// Serves one port on one shard.
class Gate {
 public:
  struct Parts {
    node::Port port;
    io::Clock& clock;
    io::Trace& trace;
    const BrowserRules* browsers = nullptr;  // nullptr: the port has no browser guard
    bool is_local = false;                   // the port listens on a loopback address
    std::optional<Reloadable<Tokens>::Reader> tokens = std::nullopt;
    std::string secret = "";  // of the cluster
    io::Http::Serve routes;
    Secrets secrets = {};  // if set, in place of `secret`
    std::shared_ptr<JwtReader> jwts = nullptr;
  };
  explicit Gate(Parts parts) : parts_(std::move(parts)) {}

  void serve(io::Exchange& exchange);

 private:
  class Admitted;
  struct Refusal {
    int status;
    std::string why;
  };

  void answer(Admitted& admitted);
  bool takes_tokens() const { return parts_.tokens || parts_.jwts != nullptr; }
  bool answer_for_browser(Admitted& admitted);
  bool answer_for_console(Admitted& admitted);
  std::optional<Refusal> authenticate(Admitted& exchange);
  std::optional<Refusal> check_token(Admitted& exchange);
  void limit_health(Admitted& exchange);
  std::optional<Refusal> check_proof(Admitted& exchange) const;
  void refuse(Admitted& exchange, const Refusal& refusal);
  void serve_audited(Admitted& exchange, const std::function<void()>& respond);

  Parts parts_;
  http::Allowance refusals_logged_{20, 1};  // at once, and per second
};

}  // namespace perdure::net

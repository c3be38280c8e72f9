// The settings that protect and bound the ingress, admin and node ports.
#pragma once

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"

namespace perdure::net {

// Of the ingress or the admin port. Each member is the path of a file, or empty if unused.
struct PortFiles {
  std::string tls_cert, tls_key, tls_client_ca;
  std::string tokens;
};

struct OidcOptions {
  std::string issuer;  // its URL; empty: no JWT is accepted
  std::vector<std::string> audiences;
  std::string roles_file;
  std::vector<std::string> ports = {"ingress", "admin"};
  std::string client_id;  // of the console; empty: it signs in with tokens only
  std::vector<std::string> scopes = {"openid", "profile", "email"};

  bool protects(std::string_view port) const {
    return !issuer.empty() && std::ranges::count(ports, port) > 0;
  }
};

struct AccessOptions {
  PortFiles ingress, admin;
  std::vector<std::string> allowed_hosts;    // "ops.example.com", "*.example.com" or "*"
  std::vector<std::string> allowed_origins;  // "https://ops.example.com" or "*"
  // Longer than load balancers keep their idle connections: Envoy 1 h, Cloudflare 15 min, Google
  // Cloud 10 min. If the server closed first, a request could meet the closing connection.
  Duration idle = std::chrono::minutes(65);
  OidcOptions oidc = {};
};

}  // namespace perdure::net

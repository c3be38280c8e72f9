// net/tls/trust.h
//
// TLS to servers of others: whoever is there shows a certificate of the name that was
// dialled, signed by an authority that this machine trusts.  Those are found where OpenSSL
// looks for them: the system's, or what SSL_CERT_FILE and SSL_CERT_DIR name.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "net/sockets/sockets.h"
#include "net/tls/credentials.h"

namespace perdure::net {

class Trust {
 public:
  Trust();
  // Replaces the authorities with those of a PEM file. False: the file has none or is unreadable.
  bool load_only(const std::string& ca_file);
  // Presents `files.cert` to servers that ask for a certificate. Error: invalid.
  Result<void> load_client_certificate(const TlsFiles& files);
  // Of one connection, to a host ("example.org", "10.0.0.1") that speaks `protocol`.
  TlsSession session(const std::string& host, std::string_view protocol) const;

 private:
  struct Free {
    void operator()(ssl_ctx_st* context) const;
  };
  const std::unique_ptr<ssl_ctx_st, Free> context_;
};

class SecureStreams final : public SocketStreams {
 public:
  SecureStreams(Loop& loop, io::Names& names, Ports& ports)
      : SocketStreams(loop, names, ports), loop_(loop) {}
  Result<std::unique_ptr<io::Stream>> connect_secure(std::string_view address,
                                                     std::string_view protocol,
                                                     Instant deadline) override;
  Result<std::unique_ptr<io::Stream>> secure_tunnel(std::unique_ptr<io::Stream> tunnel,
                                                    std::string_view address,
                                                    std::string_view protocol,
                                                    Instant deadline) override;
  // From now on, the server at `authority` is checked against the PEM file `ca_file` and not
  // against the system's authorities. Each file is read once. Error: invalid.
  Result<void> trust_only(std::string_view authority, const std::string& ca_file);
  // Replaces the system's authorities, for all other servers.
  void use_trust(std::unique_ptr<const Trust> trust) { trust_ = std::move(trust); }

 private:
  Loop& loop_;
  std::map<std::string, Trust> trust_by_file_;
  std::map<std::string, const Trust*, std::less<>> trust_by_authority_;
  std::unique_ptr<const Trust> trust_;  // read when it is first needed
};

}  // namespace perdure::net

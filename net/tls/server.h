// TLS 1.2 and 1.3 for the ingress and the admin port, with HTTP/2 and HTTP/1.1 by ALPN.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "engine/io/streams.h"
#include "engine/io/trace.h"
#include "net/tls/credentials.h"

namespace perdure::net {

// A certificate and its key. Any thread may use it.
class ServerCertificate {
 public:
  // If `files.ca` is set, every client must show a certificate that it signed. `port` is the
  // prefix of the settings that messages name. Error: invalid.
  static Result<std::shared_ptr<const ServerCertificate>> load(const TlsFiles& files,
                                                               const std::string& port);
  TlsSession session() const;
  const CertificateExpiry& expiry() const { return expiry_; }

 private:
  struct Free {
    void operator()(ssl_ctx_st* context) const;
  };
  std::unique_ptr<ssl_ctx_st, Free> context_;
  CertificateExpiry expiry_;
};

// Streams whose listeners speak TLS. The handshake happens in a connection's first read, so it
// counts against the connection limit and never delays the listener. After it, peer() ends with
// the subject of the client's certificate, if there is one.
class TlsServerStreams final : public io::Streams {
 public:
  using NewSession = std::function<TlsSession()>;

  // `sockets` must be SocketStreams.
  TlsServerStreams(io::Streams& sockets, io::Trace& trace, NewSession new_session)
      : sockets_(sockets), trace_(trace), new_session_(std::move(new_session)) {}

  Result<std::unique_ptr<io::Listener>> listen(std::string_view address) override;
  Result<std::unique_ptr<io::Stream>> connect(std::string_view address, Instant deadline) override {
    return sockets_.connect(address, deadline);
  }

 private:
  class Listener;
  class Stream;

  io::Streams& sockets_;
  io::Trace& trace_;
  const NewSession new_session_;
  Instant next_warning_;  // failed handshakes are logged at most once a second
};

}  // namespace perdure::net

#include "net/tls/server.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <array>

#include "engine/base/bytes.h"
#include "engine/base/check.h"
#include "net/tls/node_streams.h"
#include "net/tls/pem.h"
#include "net/tls/stream.h"

namespace perdure::net {
namespace {

constexpr Duration handshake_timeout = std::chrono::seconds(10);

int select_protocol(SSL*, const unsigned char** chosen, unsigned char* chosen_size,
                    const unsigned char* offered, unsigned offered_size, void*) {
  static constexpr std::string_view ours = "\x02h2\x08http/1.1";
  const int result =
      ::SSL_select_next_proto(const_cast<unsigned char**>(chosen), chosen_size,
                              reinterpret_cast<const unsigned char*>(ours.data()),
                              static_cast<unsigned>(ours.size()), offered, offered_size);
  return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

// Returns "CN=alice,O=example", or "" if the client showed no certificate.
// Answers a client that forgot https:// in a form that it can show.
void explain_to_plain_client(SocketStream& socket, Instant deadline) {
  constexpr std::string_view body = R"({"message":"this port accepts TLS only; use https://"})";
  const std::string response =
      "HTTP/1.1 400 Bad Request\r\ncontent-type: application/json\r\nconnection: close\r\n"
      "content-length: " +
      std::to_string(body.size()) + "\r\n\r\n" + std::string(body);
  if (!socket.write(as_bytes(response), deadline)) return;
  socket.finish();
  std::array<std::byte, 256> rest{};  // A close with unread bytes would discard the response.
  while (socket.read(rest, deadline).value_or(0) > 0 && socket.loop().clock.steady() < deadline) {
  }
}

}  // namespace

void ServerCertificate::Free::operator()(ssl_ctx_st* context) const { ::SSL_CTX_free(context); }

Result<std::shared_ptr<const ServerCertificate>> ServerCertificate::load(const TlsFiles& files,
                                                                         const std::string& port) {
  const auto check = [&port](const char* setting, const std::string& file,
                             const Result<void>& result) -> Result<void> {
    if (result) return {};
    return fail(Code::invalid, "--" + port + "-tls-" + setting + ": cannot load '" + file +
                                   "': " + result.error().detail);
  };
  auto loaded = std::make_shared<ServerCertificate>();
  loaded->context_.reset(::SSL_CTX_new(::TLS_server_method()));
  SSL_CTX* const context = loaded->context_.get();
  CHECK(context != nullptr);
  ::SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  // For TLS 1.2: only suites with forward secrecy and AEAD, as HTTP/2 requires (RFC 9113, 9.2.2).
  ::SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20");
  // Renegotiation would run on a fiber's small stack. HTTP frames its requests itself, so a
  // missing close_notify hides no truncation.
  ::SSL_CTX_set_options(context,
                        SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
  // A resumed session would outlive the client certificate that it was made with.
  ::SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  ::SSL_CTX_set_num_tickets(context, 0);
  ::SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN | SSL_MODE_RELEASE_BUFFERS);
  ::SSL_CTX_set_read_ahead(context, 1);
  ::SSL_CTX_set_alpn_select_cb(context, select_protocol, nullptr);

  TRY_VOID(check("cert", files.cert, use_certificate_chain(context, files.cert)));
  TRY_VOID(check("key", files.key, use_private_key(context, files.key)));
  if (!files.ca.empty()) {
    TRY_VOID(
        check("client-ca", files.ca, trust_certificates(context, files.ca, /*names_them=*/true)));
    // An intermediate certificate in the CA file is a trust anchor too.
    ::X509_VERIFY_PARAM_set_flags(::SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    ::SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  }
  loaded->expiry_ = expiry_of(context);
  return loaded;
}

TlsSession ServerCertificate::session() const {
  TlsSession session(::SSL_new(context_.get()));
  CHECK(session != nullptr);
  ::SSL_set_accept_state(session.get());
  return session;
}

// The server reads before it writes, so only read() and reset() can meet a missing handshake.
class TlsServerStreams::Stream final : public io::Stream {
 public:
  Stream(TlsServerStreams& owner, std::unique_ptr<SocketStream> socket)
      : owner_(owner), plain_(std::move(socket)), socket_(plain_.get()), peer_(socket_->peer()) {}

  Result<std::size_t> read(std::span<std::byte> into, Instant deadline) override {
    if (plain_ != nullptr) TRY_VOID(shake_hands(deadline));
    if (tls_ == nullptr) return fail(Code::failed, "the TLS handshake has failed");
    return tls_->read(into, deadline);
  }
  Result<std::size_t> write(std::span<const std::byte> bytes, Instant deadline) override {
    CHECK(tls_ != nullptr);
    return tls_->write(bytes, deadline);
  }
  void finish() override { tls_ != nullptr ? tls_->finish() : reset(); }
  void reset() override {
    if (tls_ != nullptr) return tls_->reset();
    if (socket_ != nullptr) socket_->reset();
  }
  bool arrived() const override { return tls_ == nullptr || tls_->arrived(); }
  std::string peer() const override { return peer_; }

 private:
  Result<void> shake_hands(Instant deadline) {
    TRY(first, plain_->peek(deadline));
    if (first.empty()) return fail(Code::failed, "the client closed the connection");
    Loop& loop = plain_->loop();
    if (first.front() != tls_first_byte) {
      explain_to_plain_client(*plain_, loop.clock.steady() + std::chrono::seconds(1));
      return failed(loop, peer_ + " connected without TLS");
    }
    TlsSession session;
    loop.scheduler.on_loop_stack([&] { session = owner_.new_session_(); });
    Result<std::unique_ptr<TlsStream>> stream = TlsStream::shake_hands(
        loop, std::move(plain_), std::move(session), loop.clock.steady() + handshake_timeout);
    socket_ = nullptr;
    if (!stream) return failed(loop, stream.error().detail);
    tls_ = *std::move(stream);
    peer_ = tls_->peer();
    return {};
  }

  std::unexpected<Error> failed(Loop& loop, const std::string& why) {
    owner_.trace_.count("tls.handshakes.failed");
    if (loop.clock.steady() >= owner_.next_warning_) {
      owner_.next_warning_ = loop.clock.steady() + std::chrono::seconds(1);
      owner_.trace_.event(io::Level::warn, "tls.handshake.failed", {{"from", peer_}, {"why", why}});
    }
    return fail(Code::failed, why);
  }

  TlsServerStreams& owner_;
  std::unique_ptr<SocketStream> plain_;  // until the handshake begins
  SocketStream* socket_;                 // until the handshake ends
  std::unique_ptr<TlsStream> tls_;
  std::string peer_;
};

class TlsServerStreams::Listener final : public io::Listener {
 public:
  Listener(TlsServerStreams& owner, std::unique_ptr<io::Listener> sockets)
      : owner_(owner), sockets_(std::move(sockets)) {}

  Result<std::unique_ptr<io::Stream>> accept(Instant deadline) override {
    TRY(accepted, sockets_->accept(deadline));
    return std::make_unique<Stream>(
        owner_, std::unique_ptr<SocketStream>(static_cast<SocketStream*>(accepted.release())));
  }
  std::string address() const override { return sockets_->address(); }

 private:
  TlsServerStreams& owner_;
  const std::unique_ptr<io::Listener> sockets_;
};

Result<std::unique_ptr<io::Listener>> TlsServerStreams::listen(std::string_view address) {
  TRY(sockets, sockets_.listen(address));
  return std::make_unique<Listener>(*this, std::move(sockets));
}

}  // namespace perdure::net

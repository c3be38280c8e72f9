#include "net/tls/trust.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <utility>

#include "engine/base/check.h"
#include "net/tls/pem.h"
#include "net/tls/stream.h"

namespace perdure::net {
namespace {

// Of "example.org:443" or "[::1]:443".
std::string host_of(std::string_view address) {
  std::string_view host = address.substr(0, address.rfind(':'));
  if (host.starts_with('[')) host = host.substr(1, host.find(']') - 1);
  return std::string(host);
}

std::string_view without_https_port(std::string_view address) {
  return address.ends_with(":443") ? address.substr(0, address.size() - 4) : address;
}

bool is_alpn_alert(const Error& error) {
  const char* const reason = ::ERR_reason_error_string(
      ERR_PACK(ERR_LIB_SSL, 0, SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL));
  return reason != nullptr && error.detail.ends_with(reason);
}

}  // namespace

void Trust::Free::operator()(ssl_ctx_st* context) const { ::SSL_CTX_free(context); }

Trust::Trust() : context_(::SSL_CTX_new(::TLS_client_method())) {
  CHECK(context_ != nullptr);
  ::SSL_CTX_set_min_proto_version(context_.get(), TLS1_2_VERSION);
  ::SSL_CTX_set_verify(context_.get(), SSL_VERIFY_PEER, nullptr);
  ::SSL_CTX_set_default_verify_paths(context_.get());  // none there: nobody is trusted
  // An intermediate certificate in the CA file is a trust anchor too.
  ::X509_VERIFY_PARAM_set_flags(::SSL_CTX_get0_param(context_.get()), X509_V_FLAG_PARTIAL_CHAIN);
  ::SSL_CTX_set_read_ahead(context_.get(), 1);
  // It would happen inside a read, on a fiber's stack, which is too small for certificates.
  ::SSL_CTX_set_options(context_.get(), SSL_OP_NO_RENEGOTIATION);
}

bool Trust::load_only(const std::string& ca_file) {
  ::SSL_CTX_set_cert_store(context_.get(), ::X509_STORE_new());
  return trust_certificates(context_.get(), ca_file, /*names_them=*/false).has_value();
}

Result<void> Trust::load_client_certificate(const TlsFiles& files) {
  const Result<void> chain = use_certificate_chain(context_.get(), files.cert);
  const Result<void> both = chain ? use_private_key(context_.get(), files.key) : chain;
  if (both) return {};
  return fail(Code::invalid,
              "cannot load '" + (chain ? files.key : files.cert) + "': " + both.error().detail);
}

Result<void> SecureStreams::trust_only(std::string_view authority, const std::string& ca_file) {
  if (!trust_by_file_.contains(ca_file)) {
    bool loaded = false;
    loop_.scheduler.on_loop_stack([&] { loaded = trust_by_file_[ca_file].load_only(ca_file); });
    if (!loaded) {
      trust_by_file_.erase(ca_file);
      return fail(Code::invalid, "cannot read PEM certificates from '" + ca_file + "'");
    }
  }
  trust_by_authority_[std::string(without_https_port(authority))] = &trust_by_file_.at(ca_file);
  return {};
}

TlsSession Trust::session(const std::string& host, std::string_view protocol) const {
  TlsSession session(::SSL_new(context_.get()));
  CHECK(session != nullptr);
  // A name is told to the other side as well (SNI, RFC 6066), which may have several.
  X509_VERIFY_PARAM* const wanted = ::SSL_get0_param(session.get());
  if (::X509_VERIFY_PARAM_set1_ip_asc(wanted, host.c_str()) != 1) {
    // Neither certificates nor SNI have the root's dot. An empty name would disable the check.
    const std::string name =
        host.size() > 1 && host.ends_with('.') ? host.substr(0, host.size() - 1) : host;
    ::SSL_set1_host(session.get(), name.c_str());
    ::SSL_set_tlsext_host_name(session.get(), name.c_str());
  }
  std::string protocols(1, static_cast<char>(protocol.size()));
  protocols += protocol;
  ::SSL_set_alpn_protos(session.get(), reinterpret_cast<const unsigned char*>(protocols.data()),
                        static_cast<unsigned>(protocols.size()));
  ::SSL_set_connect_state(session.get());
  return session;
}

Result<std::unique_ptr<io::Stream>> SecureStreams::connect_secure(std::string_view address,
                                                                  std::string_view protocol,
                                                                  Instant deadline) {
  TRY(socket, open(address, deadline));
  return secure_tunnel(std::move(socket), address, protocol, deadline);
}

Result<std::unique_ptr<io::Stream>> SecureStreams::secure_tunnel(std::unique_ptr<io::Stream> tunnel,
                                                                 std::string_view address,
                                                                 std::string_view protocol,
                                                                 Instant deadline) {
  std::unique_ptr<SocketStream> socket(dynamic_cast<SocketStream*>(tunnel.release()));
  CHECK(socket != nullptr);  // It came from connect().
  if (!trust_) {             // authorities are certificates, which take more than a fiber has
    loop_.scheduler.on_loop_stack([this] { trust_ = std::make_unique<const Trust>(); });
  }
  const auto own = trust_by_authority_.find(without_https_port(address));
  const Trust& trust = own != trust_by_authority_.end() ? *own->second : *trust_;
  auto stream = TlsStream::shake_hands(loop_, std::move(socket),
                                       trust.session(host_of(address), protocol), deadline);
  // A server that lacks the protocol either ends the handshake with an alert, or selects none.
  // One that selects none speaks HTTP/1.1.
  const bool lacks_protocol = stream ? (*stream)->protocol() != protocol && protocol != "http/1.1"
                                     : is_alpn_alert(stream.error());
  if (lacks_protocol) {
    return fail(Code::conflict, "the server does not support " + std::string(protocol));
  }
  if (!stream) return std::unexpected(stream.error());
  return *std::move(stream);
}

}  // namespace perdure::net

#include "net/tls/credentials.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>

#include "engine/base/check.h"
#include "net/tls/pem.h"

namespace perdure::net {
namespace {

Result<void> readable(const char* option, const std::string& file) {
  if (::access(file.c_str(), R_OK) == 0) return {};
  return fail(Code::failed, std::string(option) + ": cannot read '" + file + "'");
}

Result<void> loaded(const char* option, const std::string& file, const Result<void>& result) {
  if (result) return {};
  return fail(Code::invalid,
              std::string(option) + ": cannot load '" + file + "': " + result.error().detail);
}

WallTime not_after(const X509* certificate) {
  std::tm parts = {};
  ::ASN1_TIME_to_tm(::X509_get0_notAfter(certificate), &parts);
  return WallTime(std::chrono::seconds(::timegm(&parts)));
}

}  // namespace

CertificateExpiry expiry_of(ssl_ctx_st* context) {
  const WallTime own = not_after(::SSL_CTX_get0_certificate(context));
  CertificateExpiry expiry{.own = own, .chain = own};
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, static_cast<void*>(&chain));
  for (int i = 0; i < sk_X509_num(chain); ++i)
    expiry.chain = std::min(expiry.chain, not_after(sk_X509_value(chain, i)));
  STACK_OF(X509)* const trusted = ::X509_STORE_get1_all_certs(::SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_num(trusted); ++i)
    expiry.authorities.push_back(not_after(sk_X509_value(trusted, i)));
  sk_X509_pop_free(trusted, ::X509_free);
  std::ranges::sort(expiry.authorities);
  return expiry;
}

std::string tls_error() {
  const unsigned long error = ::ERR_peek_last_error();
  ::ERR_clear_error();
  const char* const reason = ::ERR_reason_error_string(error);
  return reason != nullptr ? reason : "unknown TLS error";
}

void EndSession::operator()(ssl_st* session) const { ::SSL_free(session); }

void Credentials::Free::operator()(ssl_ctx_st* context) const { ::SSL_CTX_free(context); }

Result<std::shared_ptr<const Credentials>> Credentials::load(const TlsFiles& files) {
  if (files.cert.empty() && files.key.empty() && files.ca.empty()) return nullptr;
  if (files.cert.empty() || files.key.empty() || files.ca.empty()) {
    return fail(Code::invalid, "--tls-cert, --tls-key and --tls-ca must be given together");
  }
  TRY_VOID(readable("--tls-cert", files.cert));
  TRY_VOID(readable("--tls-key", files.key));
  TRY_VOID(readable("--tls-ca", files.ca));

  Context context(::SSL_CTX_new(::TLS_method()));
  CHECK(context != nullptr);
  SSL_CTX* const raw = context.get();
  ::SSL_CTX_set_min_proto_version(raw, TLS1_3_VERSION);
  ::SSL_CTX_set_verify(raw, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  // An intermediate certificate in the CA file is a trust anchor too.
  ::X509_VERIFY_PARAM_set_flags(::SSL_CTX_get0_param(raw), X509_V_FLAG_PARTIAL_CHAIN);
  // A resumed session would outlive the certificate that it was made with.
  ::SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);
  ::SSL_CTX_set_num_tickets(raw, 0);
  ::SSL_CTX_set_mode(raw, SSL_MODE_NO_AUTO_CHAIN);  // what is in the file, and no more
  ::SSL_CTX_set_read_ahead(raw, 1);                 // one recv for many small records

  TRY_VOID(loaded("--tls-cert", files.cert, use_certificate_chain(raw, files.cert)));
  TRY_VOID(loaded("--tls-key", files.key, use_private_key(raw, files.key)));
  TRY_VOID(loaded("--tls-ca", files.ca, trust_certificates(raw, files.ca, /*names_them=*/false)));
  return std::shared_ptr<const Credentials>(new Credentials(std::move(context)));
}

std::shared_ptr<const Credentials> Credentials::following(Current current) {
  return std::shared_ptr<const Credentials>(new Credentials(std::move(current)));
}

TlsSession Credentials::session(TlsSide side) const {
  if (current_) return current_()->session(side);
  TlsSession session(::SSL_new(context_.get()));
  CHECK(session != nullptr);
  if (side == TlsSide::dials) {
    ::SSL_set_connect_state(session.get());
  } else {
    ::SSL_set_accept_state(session.get());
  }
  return session;
}

}  // namespace perdure::net

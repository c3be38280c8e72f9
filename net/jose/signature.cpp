#include "net/jose/signature.h"

#ifdef PERDURE_HAS_CJOSE
#include <cjose/jwk.h>
#include <cjose/jws.h>
#include <openssl/err.h>

#include <memory>
#endif

namespace perdure::jose {

net::VerifySignature signature_verifier() {
#ifdef PERDURE_HAS_CJOSE
  return [](std::string_view key, std::string_view token) {
    cjose_err error = {};
    const std::unique_ptr<cjose_jwk_t, decltype(&::cjose_jwk_release)> jwk(
        ::cjose_jwk_import(key.data(), key.size(), &error), &::cjose_jwk_release);
    const std::unique_ptr<cjose_jws_t, decltype(&::cjose_jws_release)> jws(
        ::cjose_jws_import(token.data(), token.size(), &error), &::cjose_jws_release);
    const bool is_signed = jwk && jws && ::cjose_jws_verify(jws.get(), jwk.get(), &error);
    ::ERR_clear_error();  // The thread's TLS connections would take them for their own.
    return is_signed;
  };
#else
  return nullptr;
#endif
}

}  // namespace perdure::jose

#include "net/tls/pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <vector>

#include "net/config/text_file.h"
#include "net/tls/credentials.h"

namespace perdure::net {
namespace {

using MemoryFile = std::unique_ptr<BIO, decltype(&::BIO_free)>;
using Certificate = std::unique_ptr<X509, decltype(&::X509_free)>;

// Files that were joined with `cat` may have a byte order mark each, and YAML indents a block.
Result<std::string> read_pem(const std::string& path) {
  const Result<std::string> text = read_text_file(path);
  if (!text) return fail(Code::failed, "it is missing or not readable: " + text.error().detail);
  std::string pem;
  for (std::string_view rest = *text; !rest.empty();) {
    std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    if (line.starts_with("\xEF\xBB\xBF")) line.remove_prefix(3);
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    pem.append(line) += '\n';
  }
  ::ERR_clear_error();
  return pem;
}

MemoryFile memory_file(const std::string& text) {
  return {::BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &::BIO_free};
}

int refuse_passphrase(char* /*into*/, int /*size*/, int /*is_writing*/, void* /*user*/) {
  return -1;
}

Result<std::vector<Certificate>> read_certificates(const std::string& path) {
  TRY(pem, read_pem(path));
  const MemoryFile file = memory_file(pem);
  std::vector<Certificate> certificates;
  while (X509* const next =
             ::PEM_read_bio_X509_AUX(file.get(), nullptr, refuse_passphrase, nullptr))
    certificates.emplace_back(next, &::X509_free);
  if (ERR_GET_REASON(::ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    return fail(Code::invalid, "certificate " + std::to_string(certificates.size() + 1) +
                                   " is damaged: " + tls_error());
  }
  ::ERR_clear_error();
  if (certificates.empty()) return fail(Code::invalid, "it contains no certificate in PEM format");
  return certificates;
}

}  // namespace

void FreePrivateKey::operator()(evp_pkey_st* key) const { ::EVP_PKEY_free(key); }

Result<PrivateKey> read_private_key(const std::string& path) {
  TRY(pem, read_pem(path));
  PrivateKey key(
      ::PEM_read_bio_PrivateKey(memory_file(pem).get(), nullptr, refuse_passphrase, nullptr));
  if (key != nullptr) return key;
  const std::string why = tls_error();
  if (pem.contains("ENCRYPTED")) {
    return fail(Code::invalid,
                "the key is encrypted, and a server cannot ask for a passphrase; decrypt it with "
                "'openssl pkey -in FILE -out NEW_FILE'");
  }
  return fail(Code::invalid, pem.contains("PRIVATE KEY-----")
                                 ? "the key is damaged: " + why
                                 : "it contains no private key in PEM format");
}

Result<void> use_certificate_chain(ssl_ctx_st* context, const std::string& path) {
  TRY(chain, read_certificates(path));
  bool is_used = ::SSL_CTX_use_certificate(context, chain.front().get()) == 1;
  for (std::size_t i = 1; i < chain.size(); ++i)
    is_used = is_used && SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1;
  return is_used ? Result<void>() : fail(Code::invalid, tls_error());
}

Result<void> use_private_key(ssl_ctx_st* context, const std::string& path) {
  TRY(key, read_private_key(path));
  if (::SSL_CTX_use_PrivateKey(context, key.get()) == 1 &&
      ::SSL_CTX_check_private_key(context) == 1)
    return {};
  return fail(Code::invalid, "it is not the key of the certificate: " + tls_error());
}

Result<void> trust_certificates(ssl_ctx_st* context, const std::string& path, bool names_them) {
  TRY(certificates, read_certificates(path));
  for (const Certificate& each : certificates) {
    if (::X509_STORE_add_cert(::SSL_CTX_get_cert_store(context), each.get()) != 1 ||
        (names_them && ::SSL_CTX_add_client_CA(context, each.get()) != 1))
      return fail(Code::invalid, tls_error());
  }
  return {};
}

}  // namespace perdure::net

// Loads PEM files in every encoding that read_text_file() accepts. All functions block.
//
// Errors: failed if the file cannot be read, and invalid otherwise. They do not name the file.
#pragma once

#include <memory>
#include <string>

#include "engine/base/result.h"

struct evp_pkey_st;
struct ssl_ctx_st;

namespace perdure::net {

struct FreePrivateKey {
  void operator()(evp_pkey_st* key) const;
};
using PrivateKey = std::unique_ptr<evp_pkey_st, FreePrivateKey>;

Result<PrivateKey> read_private_key(const std::string& path);

Result<void> use_certificate_chain(ssl_ctx_st* context, const std::string& path);
// Precondition: the context has its certificate.
Result<void> use_private_key(ssl_ctx_st* context, const std::string& path);
// With `names_them`, a server tells its clients which authorities it accepts.
Result<void> trust_certificates(ssl_ctx_st* context, const std::string& path, bool names_them);

}  // namespace perdure::net

// net/tls/credentials.h
//
// What a node shows to others and asks of them: a certificate with its key, and the
// authority (CA) that must have signed theirs.  TLS 1.3, both sides show a certificate,
// and nothing else will do.
//
// Names in certificates are not looked at: whoever has a certificate of the CA belongs to
// the cluster.  So the CA is to be the cluster's own, and none that signs for others.
//
// Any thread may use the same Credentials.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/result.h"
#include "engine/base/time.h"

struct ssl_ctx_st;
struct ssl_st;

namespace perdure::net {

// PEM files.  All three, or none: no TLS.
struct TlsFiles {
  std::string cert;  // of this node, and what lies between it and the CA
  std::string key;   // its private key
  std::string ca;
};

enum class TlsSide { dials, accepts };

// One end of one conversation: OpenSSL's SSL.
struct EndSession {
  void operator()(ssl_st* session) const;
};
using TlsSession = std::unique_ptr<ssl_st, EndSession>;

struct CertificateExpiry {
  WallTime own;                       // of the certificate that the key belongs to
  WallTime chain;                     // of the first to expire
  std::vector<WallTime> authorities;  // sorted
};
// Precondition: the context has its certificate.
CertificateExpiry expiry_of(ssl_ctx_st* context);

class Credentials {
 public:
  // nullptr where no file is named.  Errors: invalid (some named, some not; a file is
  // unfit, or does not go with the others), failed (cannot be read).
  static Result<std::shared_ptr<const Credentials>> load(const TlsFiles& files);
  // Makes each session with what `current` returns then.
  using Current = std::function<std::shared_ptr<const Credentials>()>;
  static std::shared_ptr<const Credentials> following(Current current);

  TlsSession session(TlsSide side) const;
  const CertificateExpiry& expiry() const { return expiry_; }  // of those that load() returns

 private:
  struct Free {
    void operator()(ssl_ctx_st* context) const;
  };
  using Context = std::unique_ptr<ssl_ctx_st, Free>;
  explicit Credentials(Context context)
      : context_(std::move(context)), expiry_(expiry_of(context_.get())) {}
  explicit Credentials(Current current) : current_(std::move(current)) {}

  const Context context_;
  const CertificateExpiry expiry_ = {};
  const Current current_;  // in place of a context
};

// Why OpenSSL's last call of this thread failed, for people; forgets it.
std::string tls_error();

}  // namespace perdure::net

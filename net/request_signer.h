// net/request_signer.h
//
// Signs what goes to deployments, so that a service can tell that it comes from this cluster:
//
//     x-restate-signature-scheme: v1
//     x-restate-jwt-v1: eyJ...      a JWT (RFC 7519), signed with Ed25519 (RFC 8037)
//
//     engine ──► SignedHttp ──► HttpOverStreams       .../invoke/{service}/{handler}, .../discover
//
// A token is for one path, and one key of an object, for a minute.  Services check it against
// the public key, as the server shows it when it starts.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/io/clock.h"
#include "engine/io/http.h"

struct evp_pkey_st;

namespace perdure::net {

class RequestSigner {
 public:
  // A PEM file with one Ed25519 key, in PKCS #8 as "openssl genpkey -algorithm ed25519" writes
  // it.  Errors: failed (no file), invalid.
  static Result<std::shared_ptr<const RequestSigner>> load(const std::string& file);
  // Signs each request with what `current` returns then. Its public_key() is that of the first.
  using Current = std::function<std::shared_ptr<const RequestSigner>()>;
  static std::shared_ptr<const RequestSigner> following(Current current);

  const std::string& public_key() const { return public_key_; }  // "publickeyv1_" + base58
  // service_key: of an object or workflow; nullptr: there is none.
  std::string token(std::string_view path, const std::string* service_key, WallTime now) const;
  // Adds the two headers if the request is an invocation or a discovery.
  void sign(io::Request& request, WallTime now) const;

 private:
  struct Free {
    void operator()(evp_pkey_st*) const;
  };
  using Key = std::unique_ptr<evp_pkey_st, Free>;
  RequestSigner(Key key, std::string public_key);

  const Key key_;
  const std::string public_key_;
  Current current_;  // in place of a key
};

class SignedHttp final : public io::Http {
 public:
  SignedHttp(std::unique_ptr<io::Http> http, std::shared_ptr<const RequestSigner> signer,
             io::Clock& clock)
      : http_(std::move(http)), signer_(std::move(signer)), clock_(clock) {}

  Result<std::unique_ptr<io::HttpServer>> serve(std::string_view address, io::HttpLimits limits,
                                                Serve serve) override {
    return http_->serve(address, limits, std::move(serve));
  }
  Result<std::unique_ptr<io::HttpCall>> call(const io::HttpTarget& target, io::Request request,
                                             Instant deadline) override;

 private:
  const std::unique_ptr<io::Http> http_;
  const std::shared_ptr<const RequestSigner> signer_;
  io::Clock& clock_;
};

}  // namespace perdure::net

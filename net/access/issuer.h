// The OpenID Connect issuer whose JWTs the ports accept, and its signing keys.
//
// One fiber fetches the keys: every few minutes, and when a token has been signed by an unknown
// key. Keys stay in use until a later fetch succeeds. They are also kept in the data directory, so
// that neither an outage of the issuer nor a restart during one locks anybody out.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "engine/io/world.h"
#include "net/access/jwt.h"
#include "net/access/options.h"

namespace perdure::net {

// Error: invalid, unless the URL has https or leads to this machine.
Result<void> check_issuer_url(const std::string& url, const std::string& setting);

// Any thread may use it.
class Issuer {
 public:
  struct Published {
    std::string discovery, key_set;                      // as the issuer sent them
    std::string name;                                    // as it spells it
    std::string authorization_endpoint, token_endpoint;  // empty if it offers no sign-in
    std::vector<SigningKey> keys;
  };

  // Reads the keys that `saved_path` has for this issuer, if any.
  Issuer(OidcOptions options, std::string saved_path, VerifySignature verify);

  const OidcOptions& options() const { return options_; }
  VerifySignature verify_signature() const { return verify_signature_; }
  std::shared_ptr<const Published> published() const;  // never null
  // It changes whenever published() does.
  std::uint64_t version() const { return version_.load(std::memory_order_acquire); }

  // Parks until the fiber is cancelled. Only one fiber may run it.
  void keep_fetching(io::World& world);
  // Parks for a few seconds at most, until a fetch that began after the call has ended. Errors:
  // failed, with the reason; cancelled.
  Result<void> await_fetch(io::Fibers& fibers);

  // A node's first start expects an empty data directory, so save() waits for this.
  void allow_saving() { may_save_ = true; }
  // Blocks. Writes the keys if they have changed. Only one thread may call it. Error: failed.
  Result<void> save();
  std::string metrics() const;  // for Prometheus

 private:
  Result<Published> fetch(io::World& world) const;
  Result<Published> published_in(std::string discovery, std::string key_set) const;
  void take(Result<Published> fetched, io::World& world);

  const OidcOptions options_;
  const std::string saved_path_;
  const VerifySignature verify_signature_;
  std::atomic<std::uint64_t> version_ = 0;
  std::atomic<std::uint64_t> fetches_begun_ = 0, fetches_ended_ = 0;
  std::atomic<bool> is_wanted_ = false, may_save_ = false;
  std::uint64_t saved_version_ = 0;
  mutable std::mutex mutex_;
  std::shared_ptr<const Published> published_;  // under the mutex
  std::string failure_;                         // of the last fetch; under the mutex
};

}  // namespace perdure::net

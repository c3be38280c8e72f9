// Turns the JWTs that arrive at one port on one shard into their holders, and remembers them.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/io/clock.h"
#include "engine/io/fibers.h"
#include "net/access/claim_rules.h"
#include "net/access/issuer.h"
#include "net/access/reloadable.h"
#include "net/access/tokens.h"

namespace perdure::net {

class JwtReader {
 public:
  using Holder = std::shared_ptr<const TokenHolder>;

  JwtReader(Issuer& issuer, const Reloadable<ClaimRules>& rules, std::vector<std::string> audiences,
            io::Clock& clock, io::Fibers& fibers)
      : issuer_(issuer),
        rules_(rules),
        audiences_(std::move(audiences)),
        clock_(clock),
        fibers_(fibers) {}

  // Null unless read() has accepted the token with the current keys and rules, and it is still
  // valid.
  Holder cached(std::string_view token);
  // Parks. Errors: invalid, with the reason; retry_later, if the token needs a key that cannot be
  // fetched.
  Result<Holder> read(std::string_view token);

  Issuer& issuer() const { return issuer_; }
  bool limits_calls();  // for some token

 private:
  struct Entry {
    Holder holder;
    WallTime until;
  };
  // The end of a token is its signature, and so as good as a hash of all of it.
  struct HashOfEnd {
    using is_transparent = void;
    std::size_t operator()(std::string_view token) const {
      return std::hash<std::string_view>()(
          token.substr(token.size() - std::min<std::size_t>(token.size(), 32)));
    }
  };

  void follow_changes();
  Result<Holder> check(std::string_view token);

  Issuer& issuer_;
  Reloadable<ClaimRules>::Reader rules_;
  const std::vector<std::string> audiences_;
  io::Clock& clock_;
  io::Fibers& fibers_;
  std::unordered_map<std::string, Entry, HashOfEnd, std::equal_to<>> cache_;
  std::size_t cached_bytes_ = 0;
  // What the cache was filled under.
  std::uint64_t issuer_version_ = 0;
  std::shared_ptr<const ClaimRules> cached_rules_;
};

}  // namespace perdure::net

// Tells a process that wants the name of a member from a request that arrives late.
//
// Replacing a member cannot be undone. A request to join may be long outdated, for example if a
// frozen node finds it in a socket, and its sender has since joined with another storage id. A
// running process repeats its request, so only a repeated one counts.
#pragma once

#include <chrono>
#include <map>

#include "engine/base/time.h"
#include "engine/membership/nodes.h"

namespace perdure::cluster {

class NameClaims {
 public:
  // Requests that were held up together arrive closer than this. Repeated ones are 200 ms apart.
  static constexpr Duration repeated_after = std::chrono::milliseconds(100);

  // Notes a request for the name of `member`. Those before its latest start no longer count.
  void note(const membership::NodeEntry& member, Instant now) {
    const Claim claim{.incarnation = member.life, .first = now};
    Claim& known = claims_.try_emplace(member.id, claim).first->second;
    if (known.incarnation != member.life) known = claim;
    known.is_repeated = now - known.first >= repeated_after;
  }

  bool is_repeated(NodeId member) const {
    const auto found = claims_.find(member);
    return found != claims_.end() && found->second.is_repeated;
  }

 private:
  struct Claim {
    membership::NodeLife incarnation;
    Instant first;
    bool is_repeated = false;
  };
  std::map<NodeId, Claim> claims_;
};

}  // namespace perdure::cluster

// engine/log/responsive_nodeset.h
//
// Chooses the nodeset of a new loglet from nodes that are known to respond. The failure detector
// notices a death late, and a loglet with too many dead members cannot be sealed until they return.
#pragma once

#include <functional>
#include <vector>

#include "engine/log/nodeset.h"
#include "engine/log/reach.h"

namespace perdure::log {

struct Nodeset {
  std::vector<Member> members;
  Replication replication;

  bool has_same_quorums_as(const Nodeset& other) const;
};

// Parks until an f-majority of the nodeset that `choose` returns has responded. It calls `choose`
// again meanwhile, because the answer changes when a death is noticed. No request is sent for a
// nodeset with the same quorums as one in `responsive`. `loglet` is any of the log's.
// Errors: those of `choose`, timed_out, cancelled.
Result<Nodeset> choose_responsive_nodeset(const Reach& reach, LogletId loglet,
                                          const std::function<Result<Nodeset>()>& choose,
                                          const std::vector<Nodeset>& responsive, Instant deadline);

}  // namespace perdure::log

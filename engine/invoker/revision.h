// Finds in the schema where an invocation runs, and with which options.
#pragma once

#include <cstdint>

#include "engine/wire/replay.h"
#include "engine/wire/schema.h"

namespace perdure::invoker {

// The pinned deployment, or else the service's choice for it. Null if the schema has none.
const wire::Deployment* deployment_for(const wire::Replay&, const wire::Schema&);

// A handler as one revision of its service declares it. Points into the schema.
class Revision {
 public:
  // Prefers the revision in `deployment`, because a handler in the middle of a step was not written
  // for the timeouts of a later one. Falls back to the newest revision. `deployment` may be null.
  Revision(const wire::Target&, const wire::Schema&, const wire::Deployment* deployment);

  wire::EffectiveOptions options(const wire::EffectiveOptions& defaults) const;
  wire::StateSelection state(bool lazy_by_default, std::uint64_t bytes_max) const;

 private:
  bool find_in(const wire::Service*, const wire::Target&);

  const wire::Service* service_ = nullptr;
  const wire::Handler* handler_ = nullptr;  // Null if no revision has the handler.
};

}  // namespace perdure::invoker

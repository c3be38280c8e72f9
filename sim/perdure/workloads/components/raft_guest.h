// sim/perdure/workloads/components/raft_guest.h
//
// A member of the metadata group as a guest of a simulated host: a WAL, the group's store
// and the Rpc that node/ would give it, and nothing else of a server.  Where the real
// process would exit, the host is crashed and started anew.
#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "engine/metadata/raft_metadata.h"
#include "sim/framework/world/host.h"
#include "sim/perdure/check/raft_history.h"
#include "sim/perdure/check/raft_rules.h"
#include "sim/perdure/workloads/components/raft_post.h"

namespace perdure::sim {

struct RaftGuestOptions {
  metadata::RaftMetadataOptions metadata;
  std::uint32_t segment_bytes = 256 << 10;
};

// Who looks on, in the turn in which it happens.
struct RaftWitnesses {
  RaftGroup group;  // what is traced
  RaftRules rules;  // what is said, and how members stand
  std::map<NodeId, const metadata::MetadataState*> states = {};  // of who is up
  std::map<std::string, std::uint64_t> versions = {};            // the newest seen

  std::uint64_t newest(const std::string& key) {
    std::uint64_t& version = versions[key];
    for (const auto& [node, state] : states) version = std::max(version, state->get(key).version);
    return version;
  }
};

Factory raft_guest(Universe& universe, Host& host, RaftWitnesses& witnesses, RaftPost& post,
                   const RaftGuestOptions& options);

}  // namespace perdure::sim

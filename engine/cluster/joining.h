// engine/cluster/joining.h
//
// How a process with an empty disk becomes a node of a cluster: it asks any node of it, by
// HTTP on the node port, for that needs no identity.
//
//     newcomer ── POST /cluster/join: name, address, roles, disk ──► any node
//                                                                      │ "nodes" gets an entry
//              ◄── number, fingerprint, partitions, all nodes ─────────┘
//
// Asking again is harmless: a disk that is known gets the answer it got.  What the newcomer
// is told it writes into its storage marker, and is that node from then on.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/cluster/layout.h"
#include "engine/io/http.h"
#include "engine/io/world.h"
#include "engine/membership/nodes.h"
#include "engine/metadata/metadata.h"

namespace perdure::cluster {

inline constexpr std::string_view join_path = "/cluster/join";

// The settings that joining uses; node::Options describes them.
struct JoinOptions {
  std::string cluster_name;
  std::vector<std::string> join;
  std::optional<bool> auto_provision;
  std::function<io::Header(const io::Request&, std::string_view body, WallTime)> proves;
  Duration provision_timeout = std::chrono::seconds(5);
};

struct JoinAnswer {
  NodeId node;
  std::uint64_t fingerprint = 0;
  membership::Nodes nodes;
  static constexpr auto fields = wire::list(wire::field(1, "node", &JoinAnswer::node),
                                            wire::field(2, "fingerprint", &JoinAnswer::fingerprint),
                                            wire::field(3, "nodes", &JoinAnswer::nodes));
};

// Asks one address after the other, again and again until one answers.  Parks.  Errors: those
// that no asking again will cure (another cluster, a name in use, a secret that is wrong);
// cancelled.  not_found: there is no cluster yet, as far as those who are there know, and this
// node may be the one to make it (Options::auto_provision), or was told to, meanwhile perhaps.
// founding.h has the rules.
Result<JoinAnswer> join(io::World&, const JoinOptions&, const membership::NodeEntry& process,
                        const bool& told_to_begin);

// What a node that is in no cluster replies to a request to join. The reply names the node's
// address in this header, and also in the message, which is where releases before 0.4.0 read it.
inline constexpr std::string_view node_address_header = "x-perdure-node-address";
Error no_cluster_at(const std::string& own_address);

// Which node its port at that address says that it is: nothing to rely on, the handshake of links
// sees to that (io/peers.h).  Parks.  Errors: not_found, and those of Peers::call.
Result<NodeId> who_is_at(io::World&, const std::string& address);

// The other side: lets the process in that the question tells of.  `is_dead`: whether the node
// that has its name is taken for dead; then that node is gone, and this one takes its place.
// Parks.  Errors: corrupt, invalid, conflict, those of the store.
Result<std::string> admit_newcomer(io::World&, metadata::Metadata&, const JoinOptions&,
                                   const Layout&, std::string_view question,
                                   const std::function<bool(NodeId)>& is_dead);
// The same, but the dead node is removed only if `check_dispensable` passes (redundancy.h). Until
// then the error is retry_later.
Result<std::string> admit_newcomer(io::World&, metadata::Metadata&, const JoinOptions&,
                                   const Layout&, std::string_view question,
                                   const std::function<bool(NodeId)>& is_dead,
                                   const std::function<Result<void>(NodeId)>& check_dispensable);

}  // namespace perdure::cluster

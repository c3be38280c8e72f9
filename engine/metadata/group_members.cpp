#include "engine/metadata/group_members.h"

#include <optional>
#include <variant>

#include "engine/metadata/raft_metadata.h"

namespace perdure::metadata {
namespace {

bool is_watch(std::string_view question) {
  const Result<MetadataQuestion> decoded = wire::decode<MetadataQuestion>(question);
  return decoded && std::holds_alternative<WatchWords>(decoded->is);
}

}  // namespace

void GroupMembers::send(NodeId to, std::string message) {
  // What does not leave is lost, as Raft expects of messages.
  (void)rpc_.tell({.node = to, .shard = 0}, rpc::Verb::group, message);
}

Result<std::string> GroupMembers::ask(NodeId to, std::string_view question, Instant deadline) {
  return rpc_.ask({.node = to, .shard = 0}, rpc::Verb::group_ask, question, deadline);
}

void serve_group(rpc::Rpc& rpc, RaftMetadata& store) {
  rpc.hear(rpc::Verb::group, [&store](const io::Origin& from, std::string_view message) {
    store.receive(from.shard.node, message);
  });
  rpc.watch([&store](const io::Link& link) {
    if (link.now == io::Link::Now::down && link.peer.shard == 0) store.lost(link.peer.node);
  });
  rpc.watch_silence([&store](NodeId node, bool silent) {
    if (silent) store.lost(node);
  });
  // A caller renews its watch more often than a member's wait ends. Abandoned watches are
  // cancelled, or each change would be sent to that caller several times.
  rpc.serve_long(rpc::Verb::group_ask,
                 [&rpc, &store](std::string_view question, const rpc::Asker& asker) {
                   std::optional<rpc::Rpc::Waiting> waiting;
                   if (is_watch(question) && rpc.may_wait(asker)) waiting.emplace(rpc, asker);
                   return store.serve(question);
                 });
}

}  // namespace perdure::metadata

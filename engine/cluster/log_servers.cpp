#include "engine/cluster/log_servers.h"

#include <string>

#include "engine/log/copy_pacer.h"

namespace perdure::cluster {
namespace {

std::unexpected<Error> unknown(NodeId node) {
  return fail(Code::not_found, "node " + std::to_string(node.raw()) + " is not known");
}

}  // namespace

LogServers::LogServers(rpc::Rpc& rpc, Needs needs) : rpc_(rpc), needs_(std::move(needs)) {}

LogServers::~LogServers() {
  if (watching_) rpc_.unwatch(*watching_);
  if (watching_silence_) rpc_.unwatch(*watching_silence_);
}

void LogServers::serve(log::Server& server) {
  // If this node is an old copy from before the caller joined, it has other records under the same
  // loglet ids. Otherwise it soon learns of the caller, which retries.
  const auto is_known = [this](NodeId node) {
    return node == NodeId(0) || needs_.address_of(node, PartitionId(0)).has_value();
  };
  rpc_.serve_long(rpc::Verb::log_ask,
                  [&server, is_known](std::string_view question,
                                      const rpc::Asker& caller) -> Result<std::string> {
                    if (is_known(caller.shard.node)) return server.answer(question);
                    return fail(Code::retry_later, "the caller is not in this node's node list");
                  });
  rpc_.hear(rpc::Verb::log_frame,
            [&server, is_known](const io::Origin& from, std::string_view frame) {
              if (is_known(from.shard.node)) server.hear(from.shard.node, frame);
            });
  watching_ = rpc_.watch([&server](const io::Link& link) {
    if (link.now == io::Link::Now::down) {
      server.lost(link.peer.node);
    } else {
      server.found(link.peer.node);
    }
  });
  watching_silence_ = rpc_.watch_silence(
      [&server](NodeId node, bool silent) { silent ? server.lost(node) : server.found(node); });
}

Result<std::string> LogServers::ask(NodeId node, PartitionId partition, std::string_view question,
                                    Instant deadline) {
  const auto to = needs_.address_of(node, partition);
  if (!to) return unknown(node);
  return rpc_.ask(*to, rpc::Verb::log_ask, question, deadline);
}

// What is lost here is sent again by the sequencer, as anything that is lost on its way.
Result<void> LogServers::tell(NodeId node, PartitionId partition, std::string frame) {
  const auto to = needs_.address_of(node, partition);
  if (!to) return unknown(node);
  return rpc_.tell(*to, rpc::Verb::log_frame, frame);
}

log::CopyPacer* LogServers::pacer(NodeId node, io::Fibers& fibers) {
  std::unique_ptr<log::CopyPacer>& found = pacers_[node];
  if (!found) found = std::make_unique<log::CopyPacer>(fibers);
  return found.get();
}

}  // namespace perdure::cluster

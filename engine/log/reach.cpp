#include "engine/log/reach.h"

#include <algorithm>
#include <type_traits>

#include "engine/log/copy_pacer.h"
#include "engine/log/loglet_store.h"

namespace perdure::log {
namespace {

// Who takes over from a silent node must not wait for it first.  It may have the only copy, though.
void put_the_missed_last(std::vector<Member>& order, const std::vector<Candidate>& servers) {
  std::ranges::stable_partition(order, [&](const Member& member) {
    return std::ranges::any_of(
        servers, [&](const Candidate& c) { return c.member.node == member.node && c.alive; });
  });
}

}  // namespace
namespace {

std::size_t size_of_all(const std::vector<std::string>& records) {
  std::size_t bytes = 0;
  for (const std::string& record : records) bytes += record.size();
  return bytes;
}

// Counting on from where no loglet comes would end us.
bool is_sound(const TailReply& reply) {
  return std::max({reply.last, reply.committed, reply.trim_point}) <= wal::offset_max;
}
bool is_sound(const DigestReply& reply) { return reply.trim_point <= wal::offset_max; }
bool is_sound(const ReadReply& reply) { return reply.trim_point <= wal::offset_max; }

}  // namespace

Result<std::string> Reach::ask(NodeId node, const Question& question, LogletId loglet,
                               Instant deadline) const {
  const std::string bytes = wire::encode(question);
  if (node == self) {
    if (here == nullptr) return fail(Code::retry_elsewhere, "this shard stores no loglet copies");
    return answer_question(*here, fibers, bytes);
  }
  if (servers == nullptr) {
    return fail(Code::retry_elsewhere,
                "node " + std::to_string(node.raw()) +
                    " stores the copies, but this node is not connected to a cluster");
  }
  return servers->ask(node, partition_of(loglet), bytes, deadline);
}

template <class Reply, class Ask>
Result<Reply> Reach::put(NodeId node, Ask asked, Instant deadline) const {
  const LogletId loglet = asked.loglet;
  TRY(bytes, ask(node, Question{.what = std::move(asked)}, loglet, deadline));
  Result<Reply> reply = wire::decode<Reply>(bytes);
  if (reply && !is_sound(*reply)) {
    return fail(Code::corrupt, "node " + std::to_string(node.raw()) +
                                   " replied with offsets that are out of range");
  }
  return reply;
}

template <class Reply, class Ask>
Result<Reply> Reach::put_paced(NodeId node, Ask asked, Instant deadline) const {
  CopyPacer* const pacer =
      is_bulk && node != self && servers != nullptr ? servers->pacer(node, fibers) : nullptr;
  if (pacer == nullptr) return put<Reply>(node, std::move(asked), deadline);
  const Duration timeout = deadline - fibers.now();
  if constexpr (std::is_same_v<Ask, ReadAsk>) {
    TRY(permit, pacer->acquire(asked.bytes_max));
    asked.bytes_max = permit.bytes;
    Result<Reply> reply = put<Reply>(node, asked, fibers.now() + timeout);
    pacer->release(permit, reply ? size_of_all(reply->records) : 0);
    return reply;
  } else {
    TRY(permit, pacer->acquire(size_of_all(asked.records)));
    Result<Reply> reply = put<Reply>(node, std::move(asked), fibers.now() + timeout);
    pacer->release(permit, reply ? permit.bytes : 0);
    return reply;
  }
}

Result<TailReply> Reach::seal(NodeId node, LogletId loglet, Instant deadline) const {
  return put<TailReply>(node, SealAsk{.loglet = loglet}, deadline);
}
Result<TailReply> Reach::tail(NodeId node, const TailAsk& ask, Instant deadline) const {
  return put<TailReply>(node, ask, deadline);
}
Result<TailReply> Reach::repair(NodeId node, RepairAsk ask, Instant deadline) const {
  return put_paced<TailReply>(node, std::move(ask), deadline);
}
Result<TailReply> Reach::trim(NodeId node, const TrimAsk& ask, Instant deadline) const {
  return put<TailReply>(node, ask, deadline);
}
Result<DigestReply> Reach::digest(NodeId node, const DigestAsk& ask, Instant deadline) const {
  return put<DigestReply>(node, ask, deadline);
}
Result<ReadReply> Reach::read(NodeId node, const ReadAsk& ask, Instant deadline) const {
  // Encoding and decoding would copy a large record twice more.
  if (node == self && here != nullptr) return answer_read(*here, ask);
  TRY(reply, put_paced<ReadReply>(node, ask, deadline));
  // Records beyond may never be committed.
  const std::uint64_t wanted = ask.last - ask.first + 1;
  if (reply.records.size() > wanted) reply.records.resize(wanted);
  return std::move(reply);
}

Result<Reach::Fetched> Reach::fetch(const std::vector<Member>& nodeset, const ReadAsk& ask,
                                    Instant deadline) const {
  std::vector<Member> order = nodeset;
  if (servers != nullptr) put_the_missed_last(order, servers->members());
  std::ranges::stable_partition(order, [this](const Member& m) { return m.node == self; });
  std::optional<Error> why;
  auto left = static_cast<Duration::rep>(order.size());
  for (const Member& member : order) {
    // Who is silent may not use up the time of the others.
    const Instant now = fibers.now();
    auto reply = read(member.node, ask, std::min(deadline, now + (deadline - now) / left--));
    if (!reply) {
      if (reply.error().code == Code::cancelled) return std::unexpected(reply.error());
      why = reply.error();
      continue;
    }
    if (reply->trim_point >= ask.first) return Fetched{.trim_point = reply->trim_point};
    if (!reply->records.empty()) {
      return Fetched{.trim_point = reply->trim_point, .records = std::move(reply->records)};
    }
  }
  if (why) return fail(Code::failed, "no copy of the loglet is readable: " + why->detail);
  return fail(Code::corrupt, "loglet " + std::to_string(ask.loglet.raw()) + ", offset " +
                                 std::to_string(ask.first.raw()) +
                                 " was not found on any node of the nodeset");
}

States Reach::states() const {
  if (servers == nullptr) return {{self, StorageState::read_write}};
  return states_of(servers->members());
}

}  // namespace perdure::log

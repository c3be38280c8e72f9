// engine/rpc/rpc.h
//
// Questions and answers between shards, and one-way messages, over io::Peers, which
// only moves frames.
//
//     ask(shard 1, Verb::submit, bytes)  ──►  the function that serves `submit` there,
//     ◄── its Result<std::string>             in a fiber of its own
//
//     tell(shard 1, Verb::x, bytes)      ──►  the function that hears `x` there, in the
//                                             turn of arrival, in the order of telling
//
// In: the verbs that node/ serves on this shard.  Out: Peers.  Not: retries (who asks
// knows whether asking twice is harmless), routing (partitions.h).
//
// What an error of ask() says of what was asked:
//
//     retry_later   it never left, or the far side was too busy: it did not happen
//     failed        the connection was lost: it happened, or will not
//     timed_out     the deadline passed: it happened, will not, or may yet
//
// and otherwise errors of the far side come back with their code and detail.  A question
// does not outwait its connection: it ends in the turn in which the link goes down.
// Nor does its answer: what a far side says after that is not taken for an answer to
// anything else, for questions are numbered from a draw, anew in every process.
//
// An answer that finds the queue full is sent again until there is room.  Who gives up says
// so, and whoever waits for his sake over there ends.
//
// A node that freezes or loses power closes no connection, and gossip notices that seconds before
// the connection times out. While gossip reports a node as silent, requests to it time out early,
// so that each caller turns to another node without a rule of its own. They are still sent, since
// a node that is starting responds before it gossips. A request about a partition is exempt: it
// has nowhere else to go until the placement changes, and then hurry() ends it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/base/usage.h"
#include "engine/io/fibers.h"
#include "engine/io/peers.h"
#include "engine/io/world.h"

namespace perdure::rpc {

enum class Verb : std::uint8_t {
  submit = 1,        // append a record to a partition's log, answer when it is applied
  await = 2,         // answer when an invocation has completed
  output = 3,        // its outcome, or that there is none yet
  metadata_get = 4,  // the metadata store, for shards that do not hold it
  metadata_swap = 5,
  metadata_watch = 6,
  hello = 7,            // what a shard must know of the node before it opens
  schema_seen = 8,      // answer when that version of the schema has been seen
  look = 9,             // where an invocation is in its life
  group = 10,           // a message of the metadata group's Raft: told, never answered
  group_ask = 11,       // a question to a member of the metadata group
  log_ask = 12,         // a question about this node's copies of a loglet
  log_frame = 13,       // a writer's records, or what a copy says to them: told, never answered
  view = 14,            // what a shard says of its partitions
  gossip = 15,          // who is alive, as another node sees it: told
  usable = 16,          // whom this node takes for alive, to its other shards: told
  snapshot = 17,        // what snapshot of a partition there is, or a piece of it
  progress = 18,        // how far a replica is
  past = 19,            // what is kept of a completed invocation
  rows = 20,            // of a partition's tables, for SQL
  attempts = 21,        // that its leader's invoker knows
  confirm = 22,         // answer when whoever is asked surely leads a partition
  query = 23,           // run SQL for shard 0 of this node
  query_piece = 24,     // a piece of a large result of that query
  series = 29,          // a shard's recent history of invocations, for the console
  log_verb = 30,        // what an operator wants of a partition's log
  backup_leader = 31,   // the backup coordinator's requests to a partition's leader
  backup_control = 32,  // an operator's request to the backup coordinator
  read_index = 40,      // the LSN that a replica must apply before it serves a linearizable read
  follower_read = 41,   // run a shared handler against this replica's state
  consumers = 45,       // the status of a shard's Kafka consumers
  disk_space = 46,    // a shard's use of the disk, to shard 0, which responds with the node's space
  shard_health = 47,  // the state of a shard's log and links, to shard 0: told
  handover = 48,      // whether a partition's leader may be replaced without repeating a step
  large_message = 49,  // the size of a large message that a shard handles, to shard 0: told
  clock = 50,          // a node's wall clock, and the time that it goes by
  agreed_time = 51,    // that time, to the node's other shards: told
};

// Whose question is served.
struct Asker {
  io::ShardAddress shard;
  std::uint64_t connection = 0;  // 0: of this process
  std::uint64_t question = 0;
  friend auto operator<=>(const Asker&, const Asker&) = default;
};

// Questions served at a time.  Those that wait, perhaps for a minute, are counted apart:
// however many they are, there is room for work.
struct RpcLimits {
  std::size_t work = 20'000;
  std::size_t waits = 50'000;
};

class Rpc {
 public:
  class Waiting;
  using Serve = std::function<Result<std::string>(std::string_view request)>;
  using ServeLong = std::function<Result<std::string>(std::string_view request, const Asker&)>;
  // May not park.
  using Hear = std::function<void(const io::Origin& from, std::string_view message)>;
  using Watch = std::function<void(const io::Link&)>;
  using WatchSilence = std::function<void(NodeId node, bool silent)>;
  using WatchLarge = std::function<void(std::size_t bytes)>;

  static constexpr Duration silent_node_timeout = std::chrono::milliseconds(100);
  static constexpr std::size_t large_message_bytes = 2 << 20;

  explicit Rpc(io::World&, RpcLimits = {});
  ~Rpc();

  // Before the first frame can come.
  void serve(Verb, Serve);
  void serve_long(Verb, ServeLong);  // which may wait: see Waiting
  void hear(Verb, Hear);

  // Parks until the answer is there.  Errors: see above; not_found when nobody knows
  // the way to that shard; cancelled.
  Result<std::string> ask(io::ShardAddress to, Verb, std::string_view request, Instant deadline,
                          std::optional<PartitionId> about = {});
  // Keeps its deadline if the node falls silent. For a step of a transfer that would start over.
  Result<std::string> ask_despite_silence(io::ShardAddress to, Verb, std::string_view request,
                                          Instant deadline);
  // Questions about a partition of which `is_outdated` is true now have this deadline at the
  // latest.  Those to a silent node time out at once.
  using IsOutdated = std::function<bool(io::ShardAddress to, PartitionId about)>;
  void hurry(const IsOutdated& is_outdated, Instant deadline);
  // Never parks.  Errors: as of Peers::send.  A message that was taken arrives, or the
  // link goes down.
  Result<void> tell(io::ShardAddress to, Verb, std::string_view message);

  // Tells of every link that comes up or goes down, until it is taken back.  When a
  // link goes down, questions over it have got their error before.
  std::uint64_t watch(Watch);
  void unwatch(std::uint64_t id);  // of either kind of watch

  // Replaces the set of silent nodes. Requests that are pending on a newly silent node time out at
  // once, and later ones after silent_node_timeout.
  void set_silent(std::set<NodeId> nodes);
  bool is_silent(NodeId node) const { return silent_.contains(node); }
  // Reports each node that enters or leaves that set. The function may not park or unwatch.
  std::uint64_t watch_silence(WatchSilence);
  // Replaces the set of nodes that gossip reports as alive, and dials the new ones again. A node
  // that was down when this one started has never been silent, and its dial may still hang.
  void set_alive(std::set<NodeId> nodes);

  // Reports each large frame before it is sent or handled, since it delays all that waits behind
  // it. There is one watcher. It may not park, but it may send small messages.
  void watch_large(WatchLarge watch) { large_watch_ = std::move(watch); }
  // Reports a message of this size that came another way, if it is large.
  void note_size(std::size_t bytes) const;

  // False: too many wait already, or this one's connection is over.
  bool may_wait(const Asker&) const;

  void stop();  // hears nothing more, cancels what is being served, joins

 private:
  struct Pending {
    io::ShardAddress to;
    std::optional<PartitionId> about;
    Instant deadline;
    bool ends_at_silence = false;
    io::Event* changed = nullptr;
    std::optional<Result<std::string>> answer = {};
  };

  Result<std::string> send_and_wait(Pending, Verb, std::string_view request);
  void on_frame(const io::Origin& from, std::string frame);
  void on_link(const io::Link&);
  void time_out_requests_to(NodeId);
  void answered(std::uint64_t question, std::uint8_t what, std::string_view bytes);
  void serve_question(const Asker&, Verb, std::string frame);
  void gave_up(const Asker&);
  void answer(const Asker&, Result<std::string>);
  Result<void> answer_late(const Asker&, const Result<std::string>&);
  Result<void> send_answer(const Asker&, const Result<std::string>&);

  io::World& world_;
  const RpcLimits limits_;
  std::map<Verb, ServeLong> serves_;
  std::map<Verb, Hear> hears_;
  Usage<"rpc.pending", std::map<std::uint64_t, Pending>> pending_;  // by question number
  std::map<std::uint64_t, Watch> watches_;
  std::map<std::uint64_t, WatchSilence> silence_watches_;
  WatchLarge large_watch_;
  std::set<NodeId> silent_, alive_;
  std::map<io::ShardAddress, std::uint64_t> connections_;        // that are up
  Usage<"rpc.waits", std::multimap<Asker, io::FiberId>> waits_;  // of those in serving_
  Usage<"rpc.late_bytes"> late_bytes_;                           // of answers that wait for room
  std::uint64_t next_question_;
  std::uint64_t next_watch_ = 1;
  io::Group serving_;
};

// While it lives, the fiber that serves a question waits for something that may take long:
// it is cancelled when nobody wants the answer any more.
class Rpc::Waiting {
 public:
  Waiting(Rpc& rpc, const Asker& asker)
      : rpc_(rpc), place_(rpc.waits_.emplace(asker, rpc.world_.fibers.self())) {}
  ~Waiting() { rpc_.waits_.erase(place_); }
  Waiting(const Waiting&) = delete;
  Waiting& operator=(const Waiting&) = delete;

 private:
  Rpc& rpc_;
  const std::multimap<Asker, io::FiberId>::iterator place_;
};

}  // namespace perdure::rpc

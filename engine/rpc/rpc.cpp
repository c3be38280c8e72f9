#include "engine/rpc/rpc.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/io/clock.h"
#include "engine/io/delay_point.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"

namespace perdure::rpc {
namespace {

// Frame: kind u8 │ question u64 │ verb u8 or code u8 │ bytes
enum class Kind : std::uint8_t { question = 1, answer = 2, message = 3, gave_up = 4 };
constexpr std::size_t head_bytes = 1 + 8 + 1;
constexpr std::uint8_t answered_ok = 0xFF;  // in the place of an error's code

// Of an answer that found no room.
constexpr Duration late_patience = std::chrono::minutes(1);
constexpr Duration late_pause = std::chrono::milliseconds(5);  // doubles up to late_pause_max
constexpr Duration late_pause_max = std::chrono::milliseconds(100);
constexpr std::size_t late_bytes_max = 128 << 20;  // of all of them, or one

std::string frame(Kind kind, std::uint64_t question, std::uint8_t what, std::string_view bytes) {
  std::string out;
  out.reserve(head_bytes + bytes.size());
  out.push_back(static_cast<char>(kind));
  put_be(out, question);
  out.push_back(static_cast<char>(what));
  out.append(bytes);
  return out;
}

// A far side of another version may know codes that we do not; and `cancelled` is said of the
// fiber that hears it, so that it ends, and of nobody else's.
Code code_of(std::uint8_t raw) {
  const auto code = static_cast<Code>(raw);
  const bool known = raw <= static_cast<std::uint8_t>(Code::overloaded);
  return known && code != Code::cancelled ? code : Code::failed;
}

// A shard of this process may not know yet which node it is.
io::ShardAddress back_to(const io::Origin& from) {
  return from.connection == 0 ? io::ShardAddress{.node = NodeId(0), .shard = from.shard.shard}
                              : from.shard;
}

}  // namespace

Rpc::Rpc(io::World& world, RpcLimits limits)
    : world_(world),
      limits_(limits),
      next_question_(world.random.draw("rpc.question")),
      serving_(world.fibers) {
  world_.peers.on_frame(
      [this](const io::Origin& from, std::string bytes) { on_frame(from, std::move(bytes)); });
  world_.peers.on_link([this](const io::Link& link) { on_link(link); });
}

Rpc::~Rpc() {
  world_.peers.on_link({});
  world_.peers.on_frame({});
}

void Rpc::serve(Verb verb, Serve serve) {
  serve_long(verb, [serve = std::move(serve)](std::string_view request, const Asker&) {
    return serve(request);
  });
}

void Rpc::serve_long(Verb verb, ServeLong serve) { serves_[verb] = std::move(serve); }

void Rpc::hear(Verb verb, Hear hear) { hears_[verb] = std::move(hear); }

Result<std::string> Rpc::ask(io::ShardAddress to, Verb verb, std::string_view request,
                             Instant deadline, std::optional<PartitionId> about) {
  if (!about && is_silent(to.node)) {
    deadline = std::min(deadline, world_.clock.steady() + silent_node_timeout);
  }
  return send_and_wait({.to = to, .about = about, .deadline = deadline, .ends_at_silence = !about},
                       verb, request);
}

Result<std::string> Rpc::ask_despite_silence(io::ShardAddress to, Verb verb,
                                             std::string_view request, Instant deadline) {
  return send_and_wait({.to = to, .deadline = deadline}, verb, request);
}

Result<std::string> Rpc::send_and_wait(Pending what, Verb verb, std::string_view request) {
  const io::ShardAddress to = what.to;
  note_size(request.size());
  const std::uint64_t question = next_question_++;
  io::Event changed(world_.fibers);
  what.changed = &changed;
  Pending& pending = pending_[question] = std::move(what);
  Result<void> asked = world_.peers.send(
      to, frame(Kind::question, question, static_cast<std::uint8_t>(verb), request));
  if (asked) {
    while (asked && !pending.answer) asked = changed.wait(pending.deadline);
    if (!asked) (void)world_.peers.send(to, frame(Kind::gave_up, question, 0, {}));
  }
  if (!asked && asked.error().code == Code::timed_out && is_silent(to.node)) {
    asked = fail(Code::timed_out, "node " + std::to_string(to.node.raw()) + " does not respond");
  }
  Result<std::string> answer = asked ? std::move(*pending.answer) : std::unexpected(asked.error());
  pending_.erase(question);
  return answer;
}

void Rpc::hurry(const IsOutdated& is_outdated, Instant deadline) {
  for (auto& [question, pending] : pending_) {
    if (!pending.about || pending.deadline <= deadline) continue;
    if (!is_outdated(pending.to, *pending.about)) continue;
    pending.deadline = is_silent(pending.to.node) ? world_.clock.steady() : deadline;
    pending.changed->notify_all();
  }
}

Result<void> Rpc::tell(io::ShardAddress to, Verb verb, std::string_view message) {
  note_size(message.size());
  return world_.peers.send(to, frame(Kind::message, 0, static_cast<std::uint8_t>(verb), message));
}

void Rpc::stop() {
  hears_.clear();
  watches_.clear();
  silence_watches_.clear();
  large_watch_ = nullptr;
  serving_.stop();
}

void Rpc::note_size(std::size_t bytes) const {
  if (bytes >= knob("rpc.large_message_bytes", large_message_bytes, 4096) && large_watch_)
    large_watch_(bytes);
}

// --- links ---------------------------------------------------------------------------------

std::uint64_t Rpc::watch(Watch watch) {
  watches_[next_watch_] = std::move(watch);
  return next_watch_++;
}

std::uint64_t Rpc::watch_silence(WatchSilence watch) {
  silence_watches_[next_watch_] = std::move(watch);
  return next_watch_++;
}

void Rpc::unwatch(std::uint64_t id) {
  watches_.erase(id);
  silence_watches_.erase(id);
}

void Rpc::set_silent(std::set<NodeId> nodes) {
  std::vector<NodeId> changed;
  std::ranges::set_symmetric_difference(silent_, nodes, std::back_inserter(changed));
  silent_ = std::move(nodes);
  for (const NodeId node : changed) {
    if (is_silent(node)) {
      time_out_requests_to(node);
    } else {
      world_.peers.redial(node);  // A dial from during the outage would hang until its timeout.
    }
    for (const auto& [id, watch] : silence_watches_) watch(node, is_silent(node));
  }
}

void Rpc::set_alive(std::set<NodeId> nodes) {
  for (const NodeId node : nodes) {
    if (!alive_.contains(node)) world_.peers.redial(node);
  }
  alive_ = std::move(nodes);
}

void Rpc::time_out_requests_to(NodeId node) {
  for (auto& [question, pending] : pending_) {
    if (pending.to.node != node || !pending.ends_at_silence) continue;
    pending.deadline = std::min(pending.deadline, world_.clock.steady());
    pending.changed->notify_all();
  }
}

// Whatever was asked before now went into this connection, or waited for it.
void Rpc::on_link(const io::Link& link) {
  if (link.now == io::Link::Now::up) connections_[link.peer] = link.connection;
  if (link.now == io::Link::Now::down) {
    connections_.erase(link.peer);
    for (const auto& [asker, fiber] : waits_) {
      if (asker.shard == link.peer) world_.fibers.cancel(fiber);
    }
    for (auto& [question, pending] : pending_) {
      if (pending.to != link.peer) continue;
      pending.answer =
          fail(link.was_up ? Code::failed : Code::retry_later,
               "connection to node " + std::to_string(link.peer.node.raw()) +
                   (link.was_up ? " was lost: " : " could not be established: ") + link.why);
      pending.changed->notify_all();
    }
  }
  std::vector<std::uint64_t> ids;  // a watcher may come or go in a call
  for (const auto& [id, watch] : watches_) ids.push_back(id);
  for (const std::uint64_t id : ids) {
    const auto found = watches_.find(id);
    if (found == watches_.end()) continue;
    const Watch watch = found->second;
    watch(link);
  }
}

// --- frames --------------------------------------------------------------------------------

void Rpc::on_frame(const io::Origin& from, std::string bytes) {
  if (bytes.size() < head_bytes) {
    world_.trace.count("rpc.frames_malformed");
    return;
  }
  note_size(bytes.size() - head_bytes);
  const auto kind = static_cast<Kind>(bytes[0]);
  const auto question = get_be<std::uint64_t>(std::string_view(bytes).substr(1));
  const auto what = static_cast<std::uint8_t>(bytes[9]);
  const Asker asker{.shard = back_to(from), .connection = from.connection, .question = question};
  switch (kind) {
    case Kind::question: return serve_question(asker, static_cast<Verb>(what), std::move(bytes));
    case Kind::gave_up: return gave_up(asker);
    case Kind::answer: return answered(question, what, std::string_view(bytes).substr(head_bytes));
    case Kind::message: {
      const auto hear = hears_.find(static_cast<Verb>(what));
      if (hear != hears_.end())
        return hear->second(from, std::string_view(bytes).substr(head_bytes));
    }
  }
  world_.trace.count("rpc.frames_unknown");
}

void Rpc::answered(std::uint64_t question, std::uint8_t what, std::string_view bytes) {
  const auto asked = pending_.find(question);
  if (asked == pending_.end()) return;  // gave up meanwhile
  if (what == answered_ok) {
    asked->second.answer = std::string(bytes);
  } else {
    asked->second.answer = fail(code_of(what), std::string(bytes));
  }
  asked->second.changed->notify_all();
}

// --- serving -------------------------------------------------------------------------------

// In the turn of arrival: it may not park.
void Rpc::serve_question(const Asker& asker, Verb verb, std::string bytes) {
  const auto serve = serves_.find(verb);
  const bool known = serve != serves_.end();
  if (!known || serving_.size() - waits_.size() >= limits_.work) {
    const char* why = known ? "the shard is serving too many RPC requests"
                            : "the shard does not serve this RPC yet";
    const Result<void> sent = send_answer(asker, fail(Code::retry_later, why));
    if (!sent) world_.trace.count("rpc.answers_dropped");
    return;
  }
  serving_.start("rpc.serve", [this, asker, &function = serve->second, bytes = std::move(bytes)] {
    answer(asker, function(std::string_view(bytes).substr(head_bytes), asker));
  });
}

bool Rpc::may_wait(const Asker& asker) const {
  const auto up = connections_.find(asker.shard);
  const bool connected =
      asker.connection == 0 || (up != connections_.end() && up->second == asker.connection);
  return connected && waits_.size() < limits_.waits;
}

// What still works for him goes on: it is short.
void Rpc::gave_up(const Asker& asker) {
  const auto [first, last] = waits_.equal_range(asker);
  for (auto wait = first; wait != last; ++wait) world_.fibers.cancel(wait->second);
}

void Rpc::answer(const Asker& to, Result<std::string> result) {
  io::delay_point(world_.trace, world_.fibers, "delay.rpc_response");
  Result<void> sent = send_answer(to, result);
  if (!sent && sent.error().code == Code::invalid) {
    result = fail(Code::invalid, "the RPC response is too large: " + sent.error().detail);
    sent = send_answer(to, result);
  }
  if (!sent && sent.error().code == Code::retry_later) sent = answer_late(to, result);
  if (!sent) world_.trace.count("rpc.answers_dropped");  // the asker times out and asks again
}

// The queue is full, of other large answers for the most part, and will have room soon.
Result<void> Rpc::answer_late(const Asker& to, const Result<std::string>& result) {
  const std::size_t bytes = result ? result->size() : 0;
  const bool too_much = late_bytes_ > 0 && late_bytes_ + bytes > late_bytes_max;
  if (too_much || !may_wait(to))
    return fail(Code::retry_later, "RPC response dropped: the send queue is full");
  const Waiting waiting(*this, to);
  late_bytes_ += bytes;
  const Instant give_up = world_.clock.steady() + late_patience;
  Duration pause = late_pause;
  Result<void> sent;
  do {
    sent = world_.fibers.sleep_until(world_.clock.steady() + pause);
    if (sent) sent = send_answer(to, result);
    pause = std::min(2 * pause, late_pause_max);
  } while (!sent && sent.error().code == Code::retry_later && world_.clock.steady() < give_up);
  late_bytes_ -= bytes;
  return sent;
}

Result<void> Rpc::send_answer(const Asker& to, const Result<std::string>& result) {
  const auto code = result ? answered_ok : static_cast<std::uint8_t>(result.error().code);
  const std::string& body = result ? *result : result.error().detail;
  note_size(body.size());
  return world_.peers.send(to.shard, frame(Kind::answer, to.question, code, body));
}

}  // namespace perdure::rpc

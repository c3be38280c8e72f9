#include "engine/log/replicator.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/probe.h"

namespace perdure::log {
namespace {

constexpr std::size_t frame_bytes = 256 << 10;  // or one record
constexpr std::size_t small_frame_bytes = 512;  // at a buggify point
constexpr std::size_t unanswered_max = 4096;    // frames of one node whose time is taken
constexpr std::size_t large_record_bytes = 1 << 20;
constexpr std::size_t slow_bytes_per_millisecond = 8 << 10;
constexpr int busy_tries_per_transfer = 16;
constexpr Duration busy_pause = std::chrono::milliseconds(50);
constexpr Duration lost_pause = std::chrono::milliseconds(500);
constexpr Duration news_pause = std::chrono::milliseconds(20);  // before news go on their own
constexpr Duration dead_spare_poll = std::chrono::milliseconds(200);

// A hedge against a slow node must not choose a dead one: commits would stop until the next hedge.
bool is_dead_spare(NodeId node, const Sequencer& sequencer, const Servers& servers) {
  return std::ranges::count(sequencer.copyset(), node) == 0 &&
         std::ranges::any_of(servers.members(), [node](const Candidate& server) {
           return server.member.node == node && !server.alive;
         });
}

}  // namespace

Replicator::Replicator(Parts parts)
    : parts_(std::move(parts)), work_(parts_.fibers), group_(parts_.fibers) {
  for (const Member& member : parts_.loglet.nodeset) {
    if (member.node != parts_.self) {
      Link link;
      link.node = member.node;
      link.is_preferred = std::ranges::count(parts_.sequencer.copyset(), link.node) > 0;
      if (is_dead_spare(link.node, parts_.sequencer, parts_.servers)) {
        parts_.sequencer.lost(link.node);
        link.find_at = parts_.fibers.now() + dead_spare_poll;
      }
      links_.push_back(std::move(link));
    }
  }
  progress_at_ = told_at_ = parts_.fibers.now();
  parts_.server.listen(parts_.loglet.id, *this);
}

Replicator::~Replicator() { parts_.server.unlisten(parts_.loglet.id); }

void Replicator::start() {
  group_.start("log.replicator", [this] { run(); });
}

void Replicator::stop() {
  stopping_ = true;
  work_.notify_all();
  group_.stop();
}

void Replicator::work() {
  wanted_ = true;
  work_.notify_all();
}

// --- the fiber ---

void Replicator::run() {
  while (!stopping_ && !parts_.sequencer.is_sealed()) {
    if (!something_to_do(parts_.fibers.now())) {
      const auto woken = work_.wait(next_deadline());
      if (!woken && woken.error().code == Code::cancelled) return;
      if (stopping_) return;
    }
    parts_.fibers.turn_end();  // what this turn still appends goes along
    wanted_ = false;
    keep_time(parts_.fibers.now());
    if (!parts_.sequencer.is_sealed()) parts_.log.pay_effects();
    if (!parts_.sequencer.is_sealed()) tell_committed(parts_.fibers.now());
  }
}

bool Replicator::something_to_do(Instant now) const { return wanted_ || next_deadline() <= now; }

Instant Replicator::next_deadline() const {
  Instant next = io::never;
  for (const Link& link : links_) {
    next = std::min({next, link.hedge_at, link.resend_at, link.find_at});
    if (link.unsent) next = std::min(next, link.retry_at);
    if (link.told_committed < parts_.sequencer.committed()) {
      next = std::min(next, told_at_ + news_pause);
    }
  }
  if (was_in_flight_) next = std::min(next, progress_at_ + parts_.stall_timeout);
  return next;
}

void Replicator::keep_time(Instant now) {
  const Sequencer& sequencer = parts_.sequencer;
  const bool in_flight = sequencer.committed().next() < sequencer.next();
  if (!was_in_flight_ || sequencer.committed() != committed_before_) progress_at_ = now;
  was_in_flight_ = in_flight;
  committed_before_ = sequencer.committed();
  for (Link& link : links_) keep_time(link, now);
  if (in_flight) tend_copyset(now);
  if (in_flight && now - progress_at_ >= parts_.stall_timeout) {
    PROBE("log.stalled");
    parts_.log.end({Code::failed, "no write quorum of loglet " +
                                      std::to_string(parts_.loglet.id.raw()) +
                                      " responded in time"});
  }
}

void Replicator::keep_time(Link& link, Instant now) {
  Sequencer& sequencer = parts_.sequencer;
  if (link.find_at <= now && sequencer.can_commit() &&
      is_dead_spare(link.node, sequencer, parts_.servers)) {
    link.find_at = now + dead_spare_poll;
  }
  if (link.find_at <= now) {
    link.find_at = io::never;
    sequencer.found(link.node);
    ++link.round;
    // A node that was lost while there was no spare is still in the copyset.
    for (const Link& other : links_) {
      if (other.find_at != io::never) sequencer.hedge(other.node);
    }
  }
  if (!sequencer.awaits(link.node)) {
    link.hedge_at = link.resend_at = io::never;
    link.unsent.reset();
    link.was_busy = false;
    return;
  }
  if (link.unsent && link.retry_at <= now) send_unsent(link);
  if (link.hedge_at <= now) {
    link.hedge_at = io::never;
    if (sequencer.hedge(link.node)) {
      parts_.trace.count("log.hedges");
      link.next_trial = now + lost_pause;
      parts_.trace.event(io::Level::debug, "log.hedged",
                         {{"loglet", parts_.loglet.id.raw()}, {"late", link.node.raw()}});
      return;
    }
  }
  if (link.resend_at <= now) {
    link.patience.failed();
    begin_again(link);
  }
}

// The latencies of small records say nothing about a large one, and each repetition copies all of
// it.
Duration Replicator::transfer_time() const {
  return last_large_record_ > parts_.sequencer.committed() ? large_record_time_ : Duration();
}

// What a node holds and is not committed is sent again, all of it, in order.
void Replicator::begin_again(Link& link) {
  ++link.round;
  link.was_busy = false;
  link.unanswered.clear();
  link.unsent.reset();
  link.resend_at = io::never;  // and whoever is hedged against stays so: it is late already
  parts_.sequencer.rewind(link.node);
  parts_.trace.count("log.rewinds");
}

void Replicator::lose(Link& link) {
  link.was_busy = false;
  link.unanswered.clear();
  link.unsent.reset();
  link.hedge_at = link.resend_at = io::never;
  link.patience.failed();
  link.find_at = parts_.fibers.now() + lost_pause * (1 << link.patience.failures()) / 2;
  parts_.trace.event(io::Level::debug, "log.node_lost",
                     {{"loglet", parts_.loglet.id.raw()}, {"node", link.node.raw()}});
  parts_.sequencer.hedge(link.node);
  parts_.sequencer.lost(link.node);
  // Only a stored record resets a node's failures, so those of an idle loglet may be old.
  for (Link& each : links_) {
    if (each.find_at == io::never || parts_.sequencer.can_commit()) continue;
    each.find_at = std::min(each.find_at, parts_.fibers.now() + lost_pause);
  }
  work();
}

// --- out ---

StoreHead Replicator::head(const Link& link, Offset first) const {
  return {.loglet = parts_.loglet.id,
          .writer = parts_.loglet.sequencer,
          .incarnation = parts_.loglet.incarnation,
          .first = first,
          .committed = parts_.sequencer.committed(),
          .round = link.round};
}

void Replicator::send(const Store& store) {
  Link* const link = find(store.to);
  CHECK(link != nullptr);
  const Instant now = parts_.fibers.now();
  if (link->unanswered.size() < unanswered_max) {
    link->unanswered.push_back({.last = store.last, .at = now});
  }
  if (link->unsent) {
    link->unsent->first = std::min(link->unsent->first, store.first);
    link->unsent->last = store.last;
  } else {
    link->unsent = store;
    send_unsent(*link);
  }
}

// A rewind would repeat a large record that is still on its way, and that has filled the queue.
void Replicator::send_unsent(Link& link) {
  const Instant now = parts_.fibers.now();
  Store& rest = *link.unsent;
  const Offset first = rest.first = std::max(rest.first, parts_.sequencer.committed().next());
  const Result<void> sent = first <= rest.last ? send_frames(link, rest) : Result<void>();
  if (!sent && sent.error().code == Code::not_found) return lose(link);
  if (link.hedge_at == io::never)
    link.hedge_at = now + link.patience.hedge_after() + transfer_time();
  if (link.resend_at == io::never ||
      (first <= last_large_record_ && last_large_record_ < rest.first))
    link.resend_at = now + link.patience.resend_after() + transfer_time();
  if (sent) {
    link.told_committed = parts_.sequencer.committed();
    link.unsent.reset();
    return;
  }
  const bool is_large = rest.first <= last_large_record_;
  link.retry_at =
      now + busy_pause + (is_large ? transfer_time() / busy_tries_per_transfer : Duration());
}

Result<void> Replicator::send_frames(Link& link, Store& rest) {
  const Store store = rest;
  const PartitionId partition = partition_of(parts_.loglet.id);
  StoreFrame frame(head(link, store.first));
  const bool split_early = store.first < store.last && parts_.trace.rarely("log.small_frames");
  const std::size_t bytes_max =
      split_early ? small_frame_bytes : knob("log.frame_bytes", frame_bytes);
  bool empty = true;
  for (Offset at = store.first; at <= store.last; at = at.next()) {
    const std::string_view record = parts_.sequencer.record(at);
    if (record.size() >= large_record_bytes) {
      const std::chrono::milliseconds time(record.size() / slow_bytes_per_millisecond);
      large_record_time_ = std::max<Duration>(transfer_time(), time);
      last_large_record_ = std::max(last_large_record_, at);
    }
    if (!empty && frame.bytes() + record.size() > bytes_max) {
      TRY_VOID(parts_.servers.tell(link.node, partition, frame.take()));
      rest.first = at;
      frame = StoreFrame(head(link, at));
    }
    frame.add(record);
    empty = false;
  }
  TRY_VOID(parts_.servers.tell(link.node, partition, frame.take()));
  rest.first = store.last.next();
  return {};
}

// So that who reads from a node, or looks for the tail, need not ask this one.
void Replicator::tell_committed(Instant now) {
  if (now - told_at_ < news_pause) return;
  told_at_ = now;
  const Offset committed = parts_.sequencer.committed();
  for (Link& link : links_) {
    if (link.told_committed >= committed) continue;
    link.told_committed = committed;
    StoreFrame news(head(link, committed.next()));
    const auto told = parts_.servers.tell(link.node, partition_of(parts_.loglet.id), news.take());
    if (!told) parts_.trace.count("log.news_dropped");  // the next one says it as well
  }
}

// --- back ---

void Replicator::stored(NodeId by, const Stored& stored) {
  Link* const link = find(by);
  if (link == nullptr || parts_.sequencer.is_sealed()) return;
  answered(*link, stored.durable);
  switch (stored.status) {
    case StoredStatus::durable: break;
    case StoredStatus::sealed:
      return parts_.log.end({Code::fenced, "node " + std::to_string(by.raw()) +
                                               " reports that loglet " +
                                               std::to_string(stored.loglet.raw()) + " is sealed"});
    case StoredStatus::gap:
      if (stored.round != link->round) break;
      if (link->gap_in_a_row) break;  // it lacks what it once had: the pause is its cure
      link->gap_in_a_row = true;
      begin_again(*link);
      break;
    case StoredStatus::busy:
      if (stored.round != link->round) break;
      link->was_busy = true;
      link->resend_at =
          parts_.fibers.now() + busy_pause + transfer_time() / busy_tries_per_transfer;
      break;
    case StoredStatus::broken: lose(*link); break;
  }
  parts_.log.pay_effects();
  work();
}

void Replicator::answered(Link& link, Offset durable) {
  const Offset before = parts_.sequencer.stored_by(link.node);
  parts_.sequencer.stored(link.node, durable);
  if (parts_.sequencer.stored_by(link.node) == before) return;
  const Instant now = parts_.fibers.now();
  link.gap_in_a_row = false;
  while (!link.unanswered.empty() && link.unanswered.front().last <= durable) {
    link.patience.answered(now - link.unanswered.front().at);
    link.latencies.at(link.answers++ % link.latencies.size()) = now - link.unanswered.front().at;
    parts_.trace.took("log.replication", now - link.unanswered.front().at);
    link.unanswered.pop_front();
  }
  if (!parts_.sequencer.awaits(link.node)) {
    link.hedge_at = link.resend_at = io::never;
    link.was_busy = false;
    return;
  }
  link.hedge_at = now + link.patience.hedge_after() + transfer_time();
  if (!link.was_busy) link.resend_at = now + link.patience.resend_after() + transfer_time();
}

void Replicator::lost(NodeId node) {
  Link* const link = find(node);
  if (link != nullptr && !parts_.sequencer.is_sealed()) lose(*link);
}

void Replicator::found(NodeId node) {
  Link* const link = find(node);
  if (link == nullptr) return;
  // The failures were those of its absence, and it may not serve the first frame yet.
  link->patience.forget_failures();
  const Instant now = parts_.fibers.now();
  if (link->find_at != io::never) {
    link->find_at = now;
  } else if (link->resend_at != io::never) {
    link->resend_at =
        std::min(link->resend_at, now + link->patience.resend_after() + transfer_time());
  } else {
    return;
  }
  work();
}

Replicator::Link* Replicator::find(NodeId node) {
  const auto found = std::ranges::find(links_, node, &Link::node);
  return found == links_.end() ? nullptr : &*found;
}

}  // namespace perdure::log

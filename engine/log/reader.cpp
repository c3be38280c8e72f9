#include "engine/log/reader.h"

#include <algorithm>
#include <functional>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/log/loglet_store.h"
#include "engine/log/sealing.h"

namespace perdure::log {
namespace {

constexpr Duration pause = std::chrono::milliseconds(20);  // after something failed
constexpr Duration one_read = std::chrono::seconds(2);
constexpr Duration chain_poll = std::chrono::seconds(60);

std::size_t bytes_of(const std::vector<Reader::Record>& records) {
  std::size_t bytes = 0;
  for (const Reader::Record& record : records) bytes += record.second.size() + 32;
  return bytes;
}

}  // namespace

Reader::Reader(Parts parts, ReaderOptions options, Lsn from)
    : parts_(parts),
      options_(options),
      fetched_(from),
      handed_out_(from),
      changed_(parts.fibers),
      ready_(parts.fibers),
      group_(parts.fibers) {
  CHECK(from > Lsn(0));
}

Reader::~Reader() = default;

void Reader::start() {
  group_.start("log.reader.chain", [this] { watch_chain(); });
  group_.start("log.reader.pump", [this] { pump(); });
}

void Reader::stop() { group_.stop(); }

Result<Reader::Batch> Reader::next(Instant deadline) {
  while (ahead_.empty()) {
    if (broken_) return std::unexpected(*std::exchange(broken_, std::nullopt));
    TRY_VOID(ready_.wait(deadline));
  }
  Batch batch = std::move(ahead_.front());
  ahead_.pop_front();
  if (const auto* records = std::get_if<std::vector<Record>>(&batch)) {
    CHECK(records->front().first == handed_out_);  // in order, and with no gap that is not reported
    ahead_bytes_ -= bytes_of(*records);
    handed_out_ = records->back().first.next();
  } else {
    handed_out_ = std::get<Gap>(batch).to.next();
  }
  changed_.notify_all();
  return batch;
}

Lsn Reader::known_committed() const {
  const Loglet* const open = open_loglet();
  if (open == nullptr)
    return chain_.chain.sealed_tail == Lsn(0) ? Lsn(0) : chain_.chain.sealed_tail.prev();
  return open->id == committed_of_ ? open->base + (committed_ - Offset(0)) : open->base;
}

Reach Reader::reach() const {
  return {
      .self = parts_.self, .here = parts_.here, .servers = parts_.servers, .fibers = parts_.fibers};
}

const Loglet* Reader::open_loglet() const {
  const Chain& chain = chain_.chain;
  return chain.loglets.empty() || chain.sealed_tail != Lsn(0) ? nullptr : &chain.loglets.back();
}

// --- what changes ---

// A long poll for the tail of an ended loglet may never get a response, so each loglet gets its own
// fiber for those.
void Reader::watch_chain() {
  while (true) {
    io::Group polling(parts_.fibers);
    polling.start("log.reader.tail", [this] { watch_tail(); });
    const Result<void> changed = wait_for_next_loglet();
    polling.stop();
    if (!changed) return;
  }
}

Result<void> Reader::wait_for_next_loglet() {
  const LogletId current = committed_of_;
  while (committed_of_ == current) {
    auto newer = parts_.chains.wait_newer(parts_.partition, chain_.version,
                                          parts_.fibers.now() + chain_poll);
    if (newer) {
      take_chain(std::move(*newer));
      continue;
    }
    if (newer.error().code == Code::cancelled) return std::unexpected(newer.error());
    TRY_VOID(parts_.fibers.sleep_until(parts_.fibers.now() + pause));
  }
  return {};
}

void Reader::take_chain(VersionedChain chain) {
  if (chain.version <= chain_.version || !check_chain(chain.chain)) return;
  chain_ = std::move(chain);
  const Loglet* const open = open_loglet();
  if (open != nullptr && open->id != committed_of_) {
    committed_of_ = open->id;
    committed_ = Offset(0);
    sealed_seen_ = false;
  }
  changed_.notify_all();
}

// Asks for the end of the open loglet, again and again; each question is answered when
// there is more.
void Reader::watch_tail() {
  bool own_copy = true;  // asked first, while there are news
  bool is_idle = true;
  while (true) {
    if (is_idle && !ask_writer_without_copy()) return;
    const Loglet* const open = open_loglet();
    if (open == nullptr) {
      if (const auto woken = changed_.wait(); !woken) return;
      continue;
    }
    const LogletId id = open->id;
    // Then nobody else need ever hear of the last record.
    const bool written_here = open->sequencer == parts_.self;
    bool told_more = false;
    for (const Member& member : whom_to_ask(*open, own_copy)) {
      const bool is_here = member.node == parts_.self;
      const auto within = std::chrono::duration_cast<std::chrono::milliseconds>(
          is_here ? options_.own_copy_poll : options_.long_poll);
      auto tail = reach().tail(member.node, {.loglet = id, .beyond = committed_, .within = within},
                               parts_.fibers.now() + options_.long_poll + one_read);
      if (!tail && tail.error().code == Code::cancelled) return;
      if (id != committed_of_) break;  // the chain went on meanwhile
      if (!tail) continue;
      told_more = tail->committed > committed_;
      committed_ = std::max(committed_, tail->committed);
      if (tail->sealed && !sealed_seen_) {
        sealed_seen_ = true;
        group_.start("log.reader.seal", [this, id] { end_loglet_myself(id); });
      }
      changed_.notify_all();
      break;
    }
    own_copy = told_more || (written_here && !own_copy);
    is_idle = !told_more;
    // Who is sealed, or whose disk failed, answers at once, each time.
    if (!told_more && !parts_.fibers.sleep_until(parts_.fibers.now() + pause)) return;
  }
}

// The writer sends each commit point once. A copy misses it if the frame is lost, and forgets it
// when it restarts, so on an idle log the writer may be the only node that knows it. The long polls
// stay with the copies, because a writer without one does not see a seal. Error: cancelled.
Result<void> Reader::ask_writer_without_copy() {
  const Loglet* const open = open_loglet();
  if (open == nullptr || std::ranges::count(open->nodeset, open->sequencer, &Member::node) > 0) {
    return {};
  }
  const LogletId asked = open->id;
  const auto tail = reach().tail(open->sequencer, {.loglet = asked, .beyond = committed_},
                                 parts_.fibers.now() + one_read);
  if (!tail && tail.error().code == Code::cancelled) return std::unexpected(tail.error());
  if (tail && asked == committed_of_ && tail->committed > committed_) {
    PROBE("log.commit_point_from_writer");
    parts_.trace.event(io::Level::debug, "log.reader.asked_writer",
                       {{"loglet", asked.raw()}, {"committed", tail->committed.raw()}});
    committed_ = tail->committed;
    changed_.notify_all();
  }
  return {};
}

// A copy that has no news is asked again when nobody else can be.
std::vector<Member> Reader::whom_to_ask(const Loglet& open, bool own_copy) const {
  std::vector<Member> order = open.nodeset;
  const auto is_writer = [&](const Member& m) { return m.node == open.sequencer; };
  const auto is_here = [this](const Member& m) { return m.node == parts_.self; };
  std::ranges::stable_partition(order, is_writer);
  if (own_copy) {
    std::ranges::stable_partition(order, is_here);
  } else {
    std::ranges::stable_partition(order, std::not_fn(is_here));
  }
  return order;
}

void Reader::end_loglet_myself(LogletId id) {
  const Instant until = parts_.fibers.now() + options_.seal_patience;
  while (parts_.fibers.now() < until) {
    if (!parts_.fibers.sleep_until(until)) return;
  }
  while (open_loglet() != nullptr && open_loglet()->id == id) {
    const VersionedChain before = chain_;
    const Loglet& last = before.chain.loglets.back();
    const auto end =
        seal_loglet(reach(), parts_.trace, last, parts_.fibers.now() + std::chrono::seconds(30));
    if (end) {
      auto after = sealed(before.chain, id, last.base + (*end - Offset(0)));
      CHECK(after.has_value());
      const auto swapped = parts_.chains.swap({{.partition = parts_.partition,
                                                .expected_version = before.version,
                                                .chain = std::move(*after)}});
      parts_.trace.event(io::Level::info, "log.reader.sealed",
                         {{"loglet", id.raw()}, {"swapped", swapped.has_value()}});
    } else if (end.error().code == Code::cancelled) {
      return;
    }
    if (!parts_.fibers.sleep_until(parts_.fibers.now() + pause * 10)) return;
  }
}

// --- the pump ---

void Reader::pump() {
  while (true) {
    const Result<void> done = pump_once();
    if (done) continue;
    if (done.error().code == Code::cancelled) return;
    if (done.error().code == Code::corrupt && !gone_by_now()) {
      broken_ = done.error();
      ready_.notify_all();
    }
    if (!parts_.fibers.sleep_until(parts_.fibers.now() + pause)) return;
  }
}

// Nobody has it: because its loglet was dropped, and our chain is old?
bool Reader::gone_by_now() {
  const Lsn wanted = fetched_;
  auto found = parts_.chains.read({parts_.partition});
  if (!found || found->empty()) return true;  // who knows: look again
  take_chain(std::move(found->front()));
  const Chain& chain = chain_.chain;
  return chain.loglets.empty() || wanted <= chain.trim_point || wanted < chain.loglets.front().base;
}

Result<void> Reader::pump_once() {
  const Chain& chain = chain_.chain;
  if (ahead_bytes_ >= knob("log.ahead_bytes", options_.ahead_bytes) || chain.loglets.empty())
    return changed_.wait();
  if (fetched_ <= chain.trim_point || fetched_ < chain.loglets.front().base) {
    put_gap(std::max(chain.trim_point, chain.loglets.front().base.prev()));
    return {};
  }
  const Spot spot = *spot_of(chain, fetched_);
  const Loglet loglet = chain.loglets[spot.loglet];  // the chain may change while we park
  const Lsn tail = tail_of(chain, spot.loglet);
  if (tail != Lsn(0)) {
    if (fetched_ >= tail) return changed_.wait();  // sealed, and not extended yet
    return fetch(loglet, spot.offset, Offset(1) + (tail.prev() - loglet.base));
  }
  if (loglet.id != committed_of_ || spot.offset > committed_) return changed_.wait();
  return fetch(loglet, spot.offset, committed_);
}

Result<void> Reader::fetch(const Loglet& loglet, Offset first, Offset last) {
  CHECK(lsn_of(loglet, first) == fetched_);
  // A record is read only after the sequencer or the chain has declared it committed.
  const bool is_open = open_loglet() != nullptr && open_loglet()->id == loglet.id;
  IMPLIES(is_open, loglet.id == committed_of_ && last <= committed_);
  IMPLIES(!is_open,
          lsn_of(loglet, last) < tail_of(chain_.chain, spot_of(chain_.chain, fetched_)->loglet));
  const ReadAsk request{.loglet = loglet.id,
                        .first = first,
                        .last = last,
                        .bytes_max = knob("log.read_bytes", options_.read_bytes)};
  const auto from_any_node = [&](Instant deadline) {
    Reach copies = reach();
    copies.is_bulk = is_catching_up_;
    return copies.fetch(loglet.nodeset, request, deadline);
  };
  TRY(fetched, fetch_timeout_.run(parts_.fibers, from_any_node));
  is_catching_up_ = first + fetched.records.size() <= last;
  if (fetched.records.empty()) {
    put_gap(lsn_of(loglet, std::min(fetched.trim_point, last)));
    return {};
  }
  std::vector<Record> records;
  for (std::string& bytes : fetched.records) {
    records.emplace_back(fetched_, std::move(bytes));
    fetched_ = fetched_.next();
  }
  ahead_bytes_ += bytes_of(records);
  ahead_.emplace_back(std::move(records));
  ready_.notify_all();
  return {};
}

void Reader::put_gap(Lsn to) {
  CHECK(to >= fetched_);
  parts_.trace.event(io::Level::debug, "log.reader.met_a_gap",
                     {{"partition", parts_.partition.raw()}, {"to", to.raw()}});
  fetched_ = to.next();
  ahead_.emplace_back(Gap{to});
  ready_.notify_all();
}

}  // namespace perdure::log

#include "engine/processor/outbox.h"

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/io/trace.h"
#include "engine/tables/scan.h"

namespace perdure::processor {
namespace {

constexpr Duration pause_min = std::chrono::milliseconds(10);
constexpr Duration pause_max = std::chrono::milliseconds(250);
constexpr Duration answers_within = std::chrono::seconds(1);  // or others need not wait for it
constexpr std::uint64_t truncated_at_once = 4096;             // rows, in the turn of one record

tables::OutboxRow message_in(const std::string& row) {
  Result<tables::OutboxRow> decoded = wire::decode<tables::OutboxRow>(row);
  CHECK(decoded.has_value());
  return std::move(*decoded);
}

}  // namespace

Outbox::Outbox(io::World& world, tables::Store& store, Proposer& proposer, Outbound& outbound,
               PartitionId self, std::uint64_t head, std::uint64_t next, const Bounds& bounds)
    : world_(world),
      store_(store),
      proposer_(proposer),
      outbound_(outbound),
      self_(self),
      bounds_(bounds),
      changed_(world.fibers),
      loaded_(head),
      next_(next),
      truncated_(head) {}

void Outbox::grew(std::uint64_t seq) {
  next_ = std::max(next_, seq + 1);
  changed_.notify_all();
}

bool Outbox::wants_more() const {
  return (loaded_ < next_ && room() > 0) || std::ranges::any_of(left_, [this](const auto& left) {
           return lanes_.at(left.first).seqs.empty();
         });
}

Result<void> Outbox::load() {
  make_room();
  TRY_VOID(read_left());
  return read_next();
}

// Who does not answer lets the others have the window.
void Outbox::make_room() {
  if (room() > 0) return;
  const Instant before = world_.fibers.now() - answers_within;
  for (auto& [to, lane] : lanes_) {
    const std::size_t kept = std::max<std::size_t>(lane.sent, 1);
    if (lane.answered > before || lane.seqs.size() <= kept) continue;
    left_[to] = lane.seqs[kept];
    for (; lane.seqs.size() > kept; lane.seqs.pop_back()) window_.erase(lane.seqs.back());
  }
}

Result<void> Outbox::read_left() {
  for (auto left = left_.begin(); left != left_.end();) {
    auto& [to, from] = *left;
    if (lanes_[to].seqs.empty()) TRY_VOID(read_left_of(to, from));
    left = from == loaded_ ? left_.erase(left) : std::next(left);
  }
  return {};
}

// As much as a quarter of the room there is, or one record.
Result<void> Outbox::read_left_of(PartitionId to, std::uint64_t& from) {
  Lane& lane = lanes_[to];
  const std::size_t most = std::max(bounds_.outbox_batch, room() / 4);
  TRY(scan, store_.scan(tables::outbox_key(from), tables::outbox_key(loaded_)));
  while (lane.seqs.size() < most) {
    auto rows = scan->next(bounds_.scan_bytes);
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) {
      PROBE("processor.evicted_messages_exhausted");
      from = loaded_;
      return {};
    }
    for (const auto& [key, row] : *rows) {
      if (lane.seqs.size() == most) break;
      const std::uint64_t seq = tables::seq_in_outbox(key);
      tables::OutboxRow message = message_in(row);
      if (message.to == to) put(lane, seq, std::move(message.command), row.size());
      from = seq + 1;
    }
    world_.fibers.yield();  // there may be many for others
  }
  return {};
}

// What has just been written is in memory; the rest of a window comes by one scan.
Result<void> Outbox::read_next() {
  tables::Reads one;
  one.keys.resize(1);
  while (loaded_ < next_ && room() > 0) {
    const tables::Key key = tables::outbox_key(loaded_);
    one.keys[0].assign(std::string_view(key));
    if (!store_.ready(one)) break;
    const std::string* row = store_.get(key);
    if (row)
      take(loaded_, *row);
    else
      ++loaded_;
    if (loaded_ % 1024 == 0) world_.fibers.yield();  // many may be left to be read later
  }
  if (loaded_ == next_ || room() == 0) return {};
  const std::uint64_t end = next_;
  TRY(scan, store_.scan(tables::outbox_key(loaded_), tables::outbox_key(end)));
  while (room() > 0) {
    auto rows = scan->next(bounds_.scan_bytes);
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) {
      loaded_ = std::max(loaded_, end);
      return {};
    }
    for (const auto& [key, row] : *rows) take(tables::seq_in_outbox(key), row);
    world_.fibers.yield();
  }
  return {};
}

void Outbox::take(std::uint64_t seq, const std::string& row) {
  tables::OutboxRow message = message_in(row);
  loaded_ = seq + 1;
  Lane& lane = lanes_[message.to];
  if (!left_.contains(message.to)) put(lane, seq, std::move(message.command), row.size());
}

void Outbox::put(Lane& lane, std::uint64_t seq, wire::Command command, std::size_t bytes) {
  lane.seqs.push_back(seq);
  window_.emplace(seq, Message{.command = std::move(command), .bytes = bytes});
}

void Outbox::start_lanes(io::Group& group) {
  for (auto& [to, lane] : lanes_) {
    if (lane.sending || lane.seqs.empty()) continue;
    lane.sending = true;
    lane.answered = world_.fibers.now();
    group.start("outbox", [this, partition = to] { serve(partition); });
  }
}

// Takes at most `count` messages, and lowers `count` to the number taken.
std::string Outbox::record_of(const Lane& lane, std::size_t& count) const {
  const std::size_t most = std::exchange(count, 0);
  wire::Record record;
  wire::SourceProducer source{.partition = self_};
  std::size_t bytes = 0;
  for (const std::uint64_t seq : lane.seqs) {
    const Message& message = window_.at(seq);
    bytes += message.bytes;
    if (count > 0 && (count == most || bytes > knob("processor.outbox_batch_bytes", batch_bytes)))
      break;
    record.commands.push_back(message.command);
    source.seqs.push_back(seq);
    source.seq = seq;
    ++count;
  }
  if (count == 1) source.seqs.clear();
  record.producer = std::move(source);
  return wire::encode(record);
}

// Until its lane is empty.
void Outbox::serve(PartitionId to) {
  Lane& lane = lanes_[to];
  Duration pause = pause_min;
  std::size_t batch = bounds_.outbox_batch;
  while (!lane.seqs.empty()) {
    std::size_t count = batch;
    const std::string record = record_of(lane, count);
    lane.sent = count;
    const auto delivered = outbound_.deliver(to, record);
    lane.sent = 0;
    if (delivered) {
      pause = pause_min;
      lane.answered = world_.fibers.now();
      for (; count > 0; --count) {
        window_.erase(lane.seqs.front());
        lane.seqs.pop_front();
      }
      changed_.notify_all();
      continue;
    }
    if (delivered.error().code == Code::cancelled) return;
    // The receiver's log may refuse the record as too large.
    if (delivered.error().code == Code::invalid) batch = (count + 1) / 2;
    world_.trace.event(
        io::Level::info, "processor.outbox.delayed",
        {{"partition", self_.raw()}, {"to", to.raw()}, {"why", delivered.error().detail}});
    if (!world_.fibers.sleep_until(world_.fibers.now() + pause)) return;
    pause = std::min(pause * 2, pause_max);
  }
  lane.sending = false;
}

Result<void> Outbox::truncate() {
  std::uint64_t done_before = window_.empty() ? loaded_ : window_.begin()->first;
  for (const auto& [to, from] : left_) done_before = std::min(done_before, from);
  if (done_before <= truncated_) return {};
  if (world_.fibers.now() < truncation_held_until_) {
    return fail(Code::retry_later, "outbox truncation is held for a restore point");
  }
  const std::uint64_t next = std::min(done_before, truncated_ + truncated_at_once);
  std::vector<wire::Command> commands;
  commands.push_back({.body = wire::TruncateOutbox{.through = next - 1}});
  TRY_VOID(proposer_.propose(std::move(commands)));
  truncated_ = next;
  if (next < done_before)
    return fail(Code::retry_later, "more outbox messages remain to be truncated");
  return {};
}

Result<void> Outbox::run(io::Group& group) {
  while (true) {
    auto loaded = load();
    if (!loaded && loaded.error().code != Code::retry_later) return loaded;
    start_lanes(group);
    auto truncated = truncate();
    if (!truncated && truncated.error().code != Code::retry_later) return truncated;
    const bool busy = !loaded || !truncated;
    if (wants_more() && !busy) continue;
    Instant until = io::never;
    if (room() == 0) until = world_.fibers.now() + answers_within;
    if (busy) until = world_.fibers.now() + pause_min;
    auto woken = changed_.wait(until);
    if (!woken && woken.error().code == Code::cancelled) return woken;
  }
}

}  // namespace perdure::processor

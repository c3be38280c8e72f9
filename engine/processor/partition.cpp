// A Partition opens, leads, stops and checkpoints here. partition_*.cpp have its other jobs.
#include "engine/processor/partition.h"

#include <algorithm>

#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/processor/leader.h"
#include "engine/tables/index.h"

namespace perdure::processor {

Error Partition::elsewhere() {
  return {.code = Code::retry_elsewhere, .detail = "this node is not the partition's leader"};
}

Partition::Partition(const Parts& parts, const Options& options)
    : world_(parts.world),
      owner_(parts.owner),
      store_(parts.store),
      handlers_(parts.handlers),
      outbound_(parts.outbound),
      options_(options),
      fibers_(parts.world.fibers),
      work_(parts.world.fibers),
      applied_grew_(parts.world.fibers),
      reader_(parts.store, options.bounds.reader_bytes),
      always_(parts.store),
      even_(parts.store),
      odd_(parts.store) {
  if (options_.witness) store_.note_writes(&written_);
}

Partition::~Partition() {
  if (log_) log_->observe(nullptr);
  if (options_.witness) store_.note_writes(nullptr);
}

// --- life -------------------------------------------------------------------------------

Result<void> Partition::open_tables() {
  if (opened_) return {};
  const tables::Reads own{
      .keys = {tables::partition_row_key().str(), tables::index_tail_key().str()}, .ranges = {}};
  TRY_VOID(store_.prepare(own, always_));
  if (const std::string* bytes = store_.get(own.keys[0])) {
    TRY(row, wire::decode<tables::PartitionRow>(*bytes));
    applied_ = row.applied;
    epoch_ = row.epoch;
    features_ = row.features;
  }
  opened_ = true;
  committed_ = laid_down_ = last_change_ = applied_;
  if (options_.witness) options_.witness->opened(owner_, applied_);
  return {};
}

Result<void> Partition::follow(std::span<const std::pair<Lsn, std::string>> records) {
  CHECK(log_ == nullptr);
  if (broken_) return std::unexpected(*broken_);
  const Result<void> applied = apply_bytes(records);
  committed_ = applied_;
  release_excess_pins();
  applied_grew_.notify_all();
  if (!applied && applied.error().code != Code::cancelled) break_down(applied.error());
  return applied;
}

Result<void> Partition::open(log::Log& log) {
  CHECK(leader_ == nullptr);
  CHECK(pending_.empty());
  if (broken_) return std::unexpected(*broken_);
  TRY_VOID(open_tables());
  if (applied_ < log.trim_point()) {
    PROBE("processor.tables_behind_trim_point");
    return fail(Code::not_found,
                "the log starts at LSN " + std::to_string(log.trim_point().raw() + 1) +
                    ", but the tables end at LSN " + std::to_string(applied_.raw()));
  }
  if (log.committed() < applied_) {
    return fail(Code::corrupt, "the tables are ahead of their log: LSN " +
                                   std::to_string(applied_.raw()) + " is applied, but only LSN " +
                                   std::to_string(log.committed().raw()) + " is committed");
  }
  log_ = &log;
  log_end_.reset();
  committed_ = log.committed();
  log.observe(this);
  if (!running_) {
    running_ = true;
    fibers_.start("partition", [this] { run(); });
  }
  const Lsn target = committed_;
  work_.notify_all();
  while (applied_ < target && !broken_) {
    if (log_end_) return std::unexpected(*log_end_);
    TRY_VOID(applied_grew_.wait());
  }
  if (broken_) return std::unexpected(*broken_);
  return {};
}

Result<void> Partition::lead(Epoch epoch, std::uint32_t features) {
  if (log_ended()) return fail(Code::failed, "the partition's log is closed");
  if (broken_) return std::unexpected(*broken_);
  if (epoch <= epoch_)
    return fail(Code::fenced,
                "the partition already has a leader with epoch " + std::to_string(epoch_.raw()));
  announcing_ = epoch;
  wire::AnnounceLeader announce{.epoch = epoch,
                                .node = options_.node,
                                .incarnation = options_.incarnation,
                                .features = std::max(features, features_)};
  if (announce.features >= wire::release_5) {
    announce.payload_bytes_min = options_.bounds.payload_bytes_min;
  }
  wire::Record record{.at = world_.clock.wall()};
  record.commands.push_back({.body = announce});
  std::string bytes = wire::encode(record);
  const std::size_t size = bytes.size();
  TRY(lsn, log_->append(std::move(bytes), wal::Admission::reserved));
  pending_.push_back({.lsn = lsn, .record = std::move(record), .bytes = size});
  pending_bytes_ += size;
  while (applied_ < lsn && !broken_) {
    if (log_end_) return std::unexpected(*log_end_);
    TRY_VOID(applied_grew_.wait());
  }
  if (!leads()) return fail(Code::fenced, "another leader was announced");
  return {};
}

void Partition::close() {
  if (!log_) return;
  log_->observe(nullptr);
  announcing_.reset();  // It may be committed, and then applied while this function parks.
  step_down(elsewhere());
  PROBE_IF(applied_ < committed_, "processor.closed_before_applied");
  while (applied_ < committed_ && !broken_) {
    if (!applied_grew_.wait(io::never, io::Heed::deadline_only)) break;
  }
  forget_pending({.code = Code::failed, .detail = "this node is no longer the partition's leader"});
  log_ = nullptr;
  log_end_.reset();
  work_.notify_all();
}

Result<void> Partition::wait_until_it_leads_no_longer() {
  while (leads() && !broken_) TRY_VOID(applied_grew_.wait());
  return {};
}

void Partition::stop() {
  if (log_) log_->observe(nullptr);
  announcing_.reset();  // It may be committed, and then applied while this function parks.
  step_down(elsewhere());
  fibers_.stop();
  running_ = false;
  forget_pending({.code = Code::failed, .detail = "the partition is stopping"});
  log_ = nullptr;
}

void Partition::announced(const LeaderAnnounced& change) {
  CHECK(change.epoch > epoch_);
  epoch_ = change.epoch;
  features_ = change.features;
  if (leader_) step_down(elsewhere());
  const bool ours = change.node == options_.node && change.incarnation == options_.incarnation &&
                    announcing_ == change.epoch;
  if (!ours) return;
  announcing_.reset();
  next_seq_ = 1;
  const std::string* bytes = store_.get(tables::partition_row_key());
  CHECK(bytes != nullptr);
  const auto row = wire::decode<tables::PartitionRow>(*bytes);
  CHECK(row.has_value());
  leader_ =
      std::make_unique<Leader>(Leader::Parts{.world = world_,
                                             .partition = owner_.partition,
                                             .store = store_,
                                             .handlers = handlers_,
                                             .outbound = outbound_,
                                             .proposer = *this,
                                             .reader = reader_,
                                             .bounds = options_.bounds,
                                             .likely_running = std::exchange(likely_running_, {})},
                               *row, [this](const Error& why) {
                                 service_failure_ = why;
                                 work_.notify_one();
                               });
  leader_->start();
  world_.trace.event(io::Level::info, "processor.leader.announced",
                     {{"partition", owner_.partition.raw()}, {"epoch", change.epoch.raw()}});
}

void Partition::step_down(const Error& why) {
  if (!leader_) return;
  const std::unique_ptr<Leader> last = std::move(leader_);
  world_.trace.event(io::Level::info, "processor.leader.ended",
                     {{"partition", owner_.partition.raw()}, {"why", why.detail}});
  last->end(why);
  applied_grew_.notify_all();
}

void Partition::forget_pending(const Error& why) {
  for (const Pending& pending : pending_) {
    if (pending.ticket) pending.ticket->resolve(std::unexpected(why));
  }
  pending_.clear();
  pending_bytes_.clear();
}

void Partition::break_down(const Error& why) {
  broken_ = why;
  world_.trace.event(
      io::Level::error, "processor.broken",
      {{"partition", owner_.partition.raw()}, {"applied", applied_.raw()}, {"why", why.detail}});
  forget_pending({.code = Code::failed, .detail = "the partition stopped: " + why.detail});
  step_down(elsewhere());
  applied_grew_.notify_all();
}

// --- checkpoints
// ------------------------------------------------------------------------------------

tables::Dirt Partition::dirt() const {
  return {.partition = owner_.partition,
          .dirty_bytes = store_.dirty() ? store_.active_bytes() : 0,
          .frozen_bytes = store_.bytes() - store_.active_bytes(),
          .log_bytes = log_bytes_,
          .dirty_since = dirty_since_.value_or(world_.clock.steady()),
          .running = checkpointing_,
          .half_done = store_.frozen() && !checkpointing_};
}

// Apply never parks, so wherever this runs is the border of a record.
Result<Lsn> Partition::checkpoint() {
  if (checkpointing_) return fail(Code::retry_later, "a checkpoint is already in progress");
  PROBE_IF(store_.frozen(), "processor.checkpoint_repeated");
  if (!store_.frozen()) {
    frozen_at_ = applied_;
    store_.freeze();
    log_bytes_ = 0;
    dirty_since_.reset();
  }
  checkpointing_ = true;
  const auto written = store_.write_frozen();
  checkpointing_ = false;
  if (!written) return std::unexpected(written.error());
  CHECK(laid_down_ <= frozen_at_);
  CHECK(frozen_at_ <= applied_);
  laid_down_ = frozen_at_;
  return frozen_at_;
}

void Partition::check_invariants() const {
  IMPLIES(log_ != nullptr, applied_ <= committed_ || broken_.has_value());
  IMPLIES(!pending_.empty(), applied_ < pending_.front().lsn);
  std::size_t pending_bytes = 0;
  for (const Pending& pending : pending_) pending_bytes += pending.bytes;
  CHECK(pending_bytes == pending_bytes_);
  const auto tickets = std::ranges::count_if(pending_, &Pending::ticket);
  CHECK(std::cmp_less_equal(tickets, waiting_));  // each lies on the stack of who waits
  IMPLIES(leader_ != nullptr, !broken_.has_value() || log_end_.has_value());
  store_.check_invariants();
}

}  // namespace perdure::processor

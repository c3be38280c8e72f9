#include "engine/processor/partition.h"

#include <algorithm>

#include "engine/io/admission.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/processor/leader.h"
#include "engine/processor/records.h"
#include "engine/tables/index.h"

namespace perdure::processor {
namespace {

constexpr Duration long_after = std::chrono::seconds(1);  // what was begun may have ended by then
constexpr std::uint64_t dirtier_by = 1 << 20;             // of the log, which is worth telling
constexpr std::size_t likely_running_max = 4096;
// Replay shares its thread with requests of other shards and nodes, which may be starting too.
constexpr std::size_t replayed_per_turn = 64;

bool empty(const tables::Reads& reads) { return reads.keys.empty() && reads.ranges.empty(); }

// Most invocations begin and end between two checkpoints. Without what they leave in memory, the
// rows of running invocations stay close together, and in the CPU's cache.
void forget_completed(tables::Store& store, const Changes& changes) {
  for (const Change& change : changes.list) {
    const auto* completed = std::get_if<Completed>(&change);
    if (completed == nullptr) continue;
    store.forget_absent(tables::live_key(completed->id));
    store.forget_absent(tables::journal_tail_key(completed->id));
  }
}

// The bytes of a record's payloads that do not count towards the next checkpoint. The limit on the
// log behind a checkpoint bounds the time of a replay, and replay only copies a large payload. It
// therefore counts a sixteenth after its first KiB. Checkpoints would otherwise follow each other
// without a pause, and their syncs would delay those of the log.
std::size_t discounted_bytes(const wire::Record& record) {
  constexpr std::size_t counted_whole = 1 << 10;
  std::size_t beyond = 0;
  for (const wire::Command& command : record.commands) {
    std::size_t size = 0;
    if (const auto* invoke = std::get_if<wire::Invoke>(&command.body)) size = invoke->input.size();
    if (const auto* entry = std::get_if<wire::Entry>(&command.body)) size = entry->payload.size();
    const auto* run = std::get_if<wire::CompleteRun>(&command.body);
    const auto* result = run != nullptr ? std::get_if<wire::Value>(&run->result) : nullptr;
    if (result != nullptr) size = result->content.size();
    beyond += size - std::min(size, counted_whole);
  }
  return beyond / 16 * 15;
}

}  // namespace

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
  step_down(elsewhere());
  while (applied_ < committed_ && !broken_) {
    if (!applied_grew_.wait(io::never, io::Heed::deadline_only)) break;
  }
  announcing_.reset();
  forget_pending({.code = Code::failed, .detail = "this node is no longer the partition's leader"});
  log_ = nullptr;
  log_end_.reset();
}

Result<void> Partition::wait_until_it_leads_no_longer() {
  while (leads() && !broken_) TRY_VOID(applied_grew_.wait());
  return {};
}

void Partition::stop() {
  if (log_) log_->observe(nullptr);
  step_down(elsewhere());
  fibers_.stop();
  running_ = false;
  forget_pending({.code = Code::failed, .detail = "the partition is stopping"});
  log_ = nullptr;
}

// --- records --------------------------------------------------------------------------------

Result<void> Partition::admit(const wire::Record& record, std::size_t bytes) const {
  if (!begins_work(record)) return {};
  // A large one would wait for ever for a moment in which nothing else is on its way.
  const std::size_t counts_as = std::min(bytes, options_.pending_bytes_max / 2);
  const bool too_many_bytes = pending_bytes_ + counts_as > options_.pending_bytes_max;
  if (!admits_new_work_ || pending_.size() >= options_.pending_records_max || too_many_bytes) {
    return fail(Code::retry_later, "the partition is busy");
  }
  return {};
}

Result<Submitted> Partition::submit(std::string bytes, Instant deadline,
                                    const wire::InvocationId* unseen) {
  if (!leads() || log_ended()) return std::unexpected(elsewhere());
  auto decoded = wire::decode<wire::Record>(bytes);
  if (!decoded)
    return fail(Code::invalid, "cannot decode the submitted record: " + decoded.error().detail);
  return submit(std::move(bytes), std::move(*decoded), deadline, unseen);
}

Result<Submitted> Partition::submit(std::string bytes, wire::Record record, Instant deadline,
                                    const wire::InvocationId* unseen) {
  if (!leads() || log_ended()) return std::unexpected(elsewhere());
  TRY_VOID(check_submitted(record));
  if (features_ < wire::release_6 && needs_release_6(record)) {
    return fail(Code::retry_later, "the partition does not use feature level 6 yet");
  }
  if (leaves_it_to_the_handler(record)) return Submitted{.lsn = applied_};
  TRY_VOID(admit(record, bytes.size()));
  if (unseen) {
    store_.know_absent(tables::live_key(*unseen));
    store_.know_absent(tables::ended_key(*unseen));
  }
  TRY_VOID(make_ready(record));  // here, so that the loop need not park for it
  if (!leads() || log_ended()) return std::unexpected(elsewhere());
  take_pauses_back(record);
  record.at = world_.clock.wall();
  wire::encode_to(bytes, wire::Stamp{.at = record.at});
  const std::size_t size = bytes.size();
  TRY(lsn, log_->append(std::move(bytes), begins_work(record) ? wal::Admission::ordinary
                                                              : wal::Admission::finishing));
  Ticket<Submitted> ticket(world_.fibers);
  pending_.push_back({.lsn = lsn, .record = std::move(record), .bytes = size, .ticket = &ticket});
  pending_bytes_ += size;
  return wait_for(ticket, lsn, deadline);
}

// An operator's Pause must not cut a step short, which would then be done twice.  So while a
// handler runs it is asked to suspend, and nothing is appended yet.  If this leader dies first the
// wish is forgotten: the operator sees that the invocation still runs, and can ask again.
bool Partition::leaves_it_to_the_handler(const wire::Record& record) {
  if (record.commands.size() != 1) return false;
  const auto* pause = std::get_if<wire::Pause>(&record.commands.front().body);
  return pause && !pause->last_failure && handlers_.ask_to_pause(pause->id);
}

// A resume or a cancel is later than the pause that was asked for, and replaces it.
void Partition::take_pauses_back(const wire::Record& record) {
  for (const wire::Command& command : record.commands) {
    const auto* resume = std::get_if<wire::Resume>(&command.body);
    const auto* cancel = std::get_if<wire::Cancel>(&command.body);
    const auto* signal = std::get_if<wire::Signal>(&command.body);
    const auto* number = signal ? std::get_if<std::uint32_t>(&signal->signal) : nullptr;
    if (resume) handlers_.take_pause_back(resume->id);
    if (cancel) handlers_.take_pause_back(cancel->id);
    if (number && *number == wire::cancel_signal) handlers_.take_pause_back(signal->id);
  }
}

Result<Submitted> Partition::wait_for(Ticket<Submitted>& ticket, Lsn lsn, Instant deadline) {
  ++waiting_;
  auto submitted = ticket.wait(deadline);
  --waiting_;
  if (!pending_.empty() && pending_.front().lsn <= lsn && lsn <= pending_.back().lsn) {
    pending_[lsn - pending_.front().lsn].ticket = nullptr;  // we gave up; it goes on
  }
  if (!submitted) return submitted;
  const bool late = world_.trace.rarely("processor.answer_lost_late");
  if (late) {
    TRY_VOID(world_.fibers.sleep_until(std::min(deadline, world_.fibers.now() + long_after)));
  }
  if (late || world_.trace.rarely("processor.answer_lost")) {
    return fail(Code::timed_out,
                "the record was applied, but its response was not delivered in time");
  }
  return submitted;
}

Result<Lsn> Partition::append_own(std::vector<wire::Command>&& commands,
                                  std::optional<wire::InvocationId> about) {
  if (!leads() || log_ended())
    return fail(Code::fenced, "this node is no longer the partition's leader");
  if (world_.trace.rarely("processor.proposal_waits"))
    return fail(Code::retry_later, "the proposal was delayed by a buggify point");
  wire::Record record{
      .at = world_.clock.wall(),
      .producer = wire::SelfProducer{.epoch = epoch_, .seq = next_seq_, .applied = applied_},
      .commands = std::move(commands)};
  std::string bytes = wire::encode(record);
  const std::size_t size = bytes.size();
  auto lsn = log_->append(std::move(bytes), wal::Admission::finishing);
  if (!lsn) {
    commands = std::move(record.commands);  // not taken
    const Code why = lsn.error().code;
    if (why == Code::invalid) return lsn;  // too large, which ends no leadership
    const bool busy = why == Code::retry_later || why == Code::full;
    return fail(busy ? Code::retry_later : Code::fenced, lsn.error().detail);
  }
  ++next_seq_;
  pending_.push_back({.lsn = *lsn, .record = std::move(record), .bytes = size, .about = about});
  pending_bytes_ += size;
  return lsn;
}

Result<Lsn> Partition::propose(const wire::InvocationId& about,
                               std::vector<wire::Command>&& commands) {
  return append_own(std::move(commands), about);
}

Result<Lsn> Partition::propose(std::vector<wire::Command>&& commands) {
  return append_own(std::move(commands), std::nullopt);
}

Result<Lsn> Partition::record_failure(wire::RecordFailure failure) {
  CHECK(features_ >= wire::release_4);
  std::vector<wire::Command> commands;
  commands.push_back({.body = std::move(failure)});
  return append_own(std::move(commands), std::nullopt);
}

Result<void> Partition::wait_applied(Lsn lsn, Instant deadline) {
  while (applied_ < lsn) {
    if (!leads()) return fail(Code::fenced, "this node is no longer the partition's leader");
    TRY_VOID(applied_grew_.wait(deadline));
  }
  return {};
}

// --- the loop ---------------------------------------------------------------------------------

void Partition::committed(Lsn last) {
  committed_ = last;
  work_.notify_one();
}

void Partition::ended(const Error& why) {
  log_end_ = why;
  work_.notify_one();
}

void Partition::run() {
  while (true) {
    if (!broken_) {
      const auto done = apply_committed();
      release_excess_pins();
      applied_grew_.notify_all();
      if (!done && done.error().code == Code::cancelled) return;
      if (!done) break_down(done.error());
      if (service_failure_ && !broken_) break_down(*service_failure_);
    }
    if (log_end_ && (leader_ || !pending_.empty())) {
      // Before it parks, while the log that ended is the one that is open.
      forget_pending({.code = Code::failed, .detail = "the log was closed: " + log_end_->detail});
      step_down(elsewhere());
      applied_grew_.notify_all();
    }
    const bool more = !broken_ && applied_ < committed_;
    const bool over = log_end_ && (leader_ || !pending_.empty());
    if (more || over) continue;
    if (!work_.wait()) return;
  }
}

Result<void> Partition::apply_committed() {
  while (applied_ < committed_) {
    if (!pending_.empty() && pending_.front().lsn == applied_.next()) {
      TRY_VOID(apply_pending());
    } else {
      TRY_VOID(apply_read());
      world_.fibers.yield();
    }
  }
  return {};
}

// Records of our own: as they were proposed.
Result<void> Partition::apply_pending() {
  while (!pending_.empty() && pending_.front().lsn <= committed_) {
    Pending& next = pending_.front();
    TRY_VOID(apply_one(next.lsn, next.record, next.bytes));
    const Pending done = std::move(next);
    pending_bytes_ -= done.bytes;
    pending_.pop_front();
    settle(done);
    changes_.clear();  // They may hold a large result, which an idle partition would keep.
  }
  return {};
}

// Records of others, or of our past: from the log.
Result<void> Partition::apply_read() {
  TRY(records, log_->read(applied_.next(), options_.bounds.replay_bytes));
  if (records.empty()) return fail(Code::corrupt, "the log has lost a committed record");
  return apply_bytes(records);
}

Result<void> Partition::apply_bytes(std::span<const std::pair<Lsn, std::string>> records) {
  // A slice at a time: its records stay in the CPU's cache from decoding to applying.
  std::vector<wire::Record> decoded;
  decoded.reserve(std::min(records.size(), replayed_per_turn));
  while (!records.empty()) {
    const auto slice = records.first(std::min(records.size(), replayed_per_turn));
    records = records.subspan(slice.size());
    decoded.clear();
    for (const auto& [lsn, bytes] : slice) {
      auto record = wire::decode<wire::Record>(bytes);
      if (!record) {
        return fail(Code::corrupt, "record " + std::to_string(lsn.raw()) +
                                       " cannot be decoded: " + record.error().detail);
      }
      decoded.push_back(std::move(*record));
    }
    for (std::size_t i = 0; i < slice.size(); ++i) {
      TRY_VOID(apply_one(slice[i].first, decoded[i], slice[i].second.size(),
                         std::span(decoded).subspan(i + 1)));
      follow_changes();
      changes_.clear();
    }
    if (!records.empty()) world_.fibers.yield();
  }
  const bool follows = log_ == nullptr && !decoded.empty();
  if (follows) {
    world_.trace.took("processor.follower_lag", world_.clock.wall() - decoded.back().at);
  }
  return {};
}

Result<void> Partition::apply_one(Lsn lsn, const wire::Record& record, std::size_t bytes,
                                  std::span<const wire::Record> ahead) {
  CHECK(lsn == applied_.next());
  TRY_VOID(make_ready(record, ahead));
  changes_.clear();
  const std::size_t rows_before = store_.active_bytes();
  TRY_VOID(apply(lsn, record, owner_, store_, changes_));
  applied_ = lsn;
  if (!record.commands.empty()) last_change_ = lsn;
  const bool is_first = !dirty_since_;
  const std::uint64_t told = log_bytes_ / dirtier_by;
  const std::size_t discount = std::min(bytes, discounted_bytes(record));
  log_bytes_ += bytes - discount;
  const bool rows_grew =
      discount > 0 && store_.active_bytes() / dirtier_by > rows_before / dirtier_by;
  if (is_first) dirty_since_ = world_.clock.steady();
  if (options_.became_dirty && (is_first || rows_grew || log_bytes_ / dirtier_by > told)) {
    options_.became_dirty();
  }
  const bool read = world_.trace.wants(io::Level::debug);
  world_.trace.event(io::Level::debug, "processor.applied",
                     {{"partition", owner_.partition.raw()},
                      {"lsn", lsn.raw()},
                      {"commands", read ? summary(record) : std::string()}});
  if (options_.witness) tell_witness(record);
  if (observer_) observer_(lsn, record, changes_);
  forget_completed(store_, changes_);
  return {};
}

void Partition::tell_witness(const wire::Record& record) {
  RowsWritten written{.erased = std::move(written_.erased), .rows = {}};
  for (const std::string& key : written_.keys) written.rows.emplace_back(key, store_.get(key));
  options_.witness->applied(owner_, applied_, record, written);
  written_ = {};
}

Result<void> Partition::make_ready(const wire::Record& record,
                                   std::span<const wire::Record> ahead) {
  tables::Pins* pins = nullptr;  // the same in each round: another could release what is needed
  while (true) {
    tables::Reads missing;
    missing_for(record, owner_, store_, missing);
    if (empty(missing)) return {};
    for (const wire::Record& later : ahead) missing_for(later, owner_, store_, missing);
    if (!pins) pins = &window(1 + ahead.size());
    const io::Counted counted(fetching_);
    TRY_VOID(store_.prepare(missing, *pins));
  }
}

// Rows stay pinned until all records that were on their way when the next window was
// begun are applied.
tables::Pins& Partition::window(std::size_t records) {
  filled_ += records;
  const bool is_full = filled_ > options_.bounds.window_records ||
                       (fill_even_ ? even_ : odd_).bytes() >= options_.bounds.window_bytes;
  if (is_full && applied_ >= other_until_) {
    fill_even_ = !fill_even_;
    (fill_even_ ? even_ : odd_).release();
    filled_ = 0;
    other_until_ = pending_.empty() ? Lsn(applied_.raw() + records - 1) : pending_.back().lsn;
  }
  return fill_even_ ? even_ : odd_;
}

// A window keeps its last rows however large they are. Without this, each partition would hold
// some large rows for as long as it reads nothing else.
void Partition::release_excess_pins() {
  reader_.release_excess();
  if (fetching_ > 0 || !pending_.empty()) return;
  if ((even_.bytes() + odd_.bytes()) / 2 <= options_.bounds.window_bytes) return;
  even_.release();
  odd_.release();
  filled_ = 0;
}

// The record is applied: its changes are told, then whoever proposed it.
void Partition::settle(const Pending& done) {
  follow_changes();
  if (done.about) handlers_.applied(*done.about);
  if (!done.ticket) return;
  Submitted submitted{.lsn = done.lsn,
                      .began = changes_.began,
                      .duplicate = changes_.verdict == Verdict::duplicate};
  if (changes_.verdict == Verdict::refused) submitted.refused_at = changes_.request_time;
  done.ticket->resolve(submitted);
}

void Partition::follow_changes() {
  for (const Change& change : changes_.list) {
    const auto* leader = std::get_if<LeaderAnnounced>(&change);
    if (leader) return announced(*leader);  // such a record changes nothing else
  }
  if (leader_) return leader_->follow(changes_);
  for (const Change& change : changes_.list) {
    const auto* run = std::get_if<Run>(&change);
    if (run && likely_running_.size() < likely_running_max) likely_running_.insert(run->id);
    if (const auto* stopped = std::get_if<Stopped>(&change)) likely_running_.erase(stopped->id);
  }
}

void Partition::announced(const LeaderAnnounced& change) {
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
  pending_bytes_ = 0;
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

#include "engine/replica/replica.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/peers.h"
#include "engine/io/trace.h"
#include "engine/log/reader.h"
#include "engine/replica/family.h"
#include "engine/replica/open_tables.h"
#include "engine/replica/replicas.h"
#include "engine/replica/rot_watch.h"
#include "engine/replica/snapshot_fetch.h"
#include "engine/replica/snapshot_sources.h"

namespace perdure::replica {
namespace {

constexpr Duration going_pause = std::chrono::milliseconds(1);
constexpr Duration full_disk_pause = std::chrono::milliseconds(100);
constexpr Duration source_poll = std::chrono::seconds(1);
constexpr Duration unreadable_after = std::chrono::seconds(5);

// A bucket that is down takes over a minute to fail. A replica that returns meanwhile is quicker.
// One whose copy has just failed gets another try after `timeout`, because a bucket may hang for
// ever. That doubles each time, so a long restore still ends.
Result<void> restore_unless_replica_returns(const ReplicaNeeds& needs, PartitionId id, Lsn applied,
                                            tables::Snapshots& into, Duration& timeout) {
  io::Fibers& fibers = needs.world.fibers;
  const Instant deadline = fibers.now() + timeout;
  const std::set<NodeId> tried = find_checkpoints_beyond(needs, id, applied);
  std::optional<Result<void>> restored;
  io::Event ended(fibers);
  io::Group restoring(fibers);
  const auto restore = [&] {
    restored = needs.archive->restore(id, applied.next(), into);
    ended.notify_all();
  };
  restoring.start("node.replica.restores", restore, io::Stack::large);
  Result<void> waited;
  while (!restored) {
    waited = ended.wait(fibers.now() + source_poll);
    if (restored || (!waited && waited.error().code == Code::cancelled)) break;
    const std::set<NodeId> sources = find_checkpoints_beyond(needs, id, applied);
    if (std::ranges::includes(tried, sources)) {
      if (sources.empty() || fibers.now() < deadline) continue;
      PROBE("replica.slow_bucket_left_for_replica");
      timeout *= 2;
    }
    waited = fail(Code::retry_later, "another replica has one");
    break;
  }
  const bool has_ended = restored.has_value();
  restoring.stop();
  return has_ended || (restored && *restored) ? *restored : waited;
}

}  // namespace

Replica::Replica(const ReplicaNeeds& needs, PartitionId id)
    : needs_(needs),
      id_(id),
      changed_(needs.world.fibers),
      settled_event_(needs.world.fibers),
      trim_requested_(needs.world.fibers),
      group_(needs.world.fibers) {}

Replica::~Replica() = default;

void Replica::start() {
  group_.start("node.replica", [this] { live(); }, io::Stack::large);
}

void Replica::rest() { group_.stop(); }

void Replica::stop() {
  rest();
  if (!settled_) settled(fail(Code::retry_elsewhere, "the replica was moved to another node"));
  unmake();
  (void)wait_until_closed();  // rest() may have cancelled an earlier unmake().
}

void Replica::look() { changed_.notify_all(); }

Role Replica::role() const { return role_in(needs_.state.line_of(id_), needs_.layout.node); }

void Replica::settled(const Result<void>& how) {
  settled_ = how;
  settled_event_.notify_all();
}

Result<void> Replica::wait_settled() {
  while (!settled_) TRY_VOID(settled_event_.wait());
  return *settled_;
}

// --- lifecycle -------------------------------------------------------------------------------

void Replica::live() {
  io::Clock& clock = needs_.world.clock;
  while (role() != Role::none) {
    lifecycle_.begin(clock.steady());
    if (lifecycle_.suspects_damage()) unmake();
    Result<void> done = make();
    IMPLIES(done.has_value(), needs_.checkpointer.last_snapshot(id_) != nullptr);
    if (done) done = role() == Role::leader ? lead() : follow();
    if (done) {
      lifecycle_.succeeded();
      continue;
    }
    const Lifecycle::Retry retry =
        lifecycle_.failed(clock.steady(), partition_ ? partition_->broken() : std::nullopt);
    if (done.error().code == Code::cancelled) return;
    has_lost_tables_ =
        done.error().code == Code::not_found ||
        (done.error().code == Code::corrupt && (!partition_ || partition_->broken()));
    if (retry.report) settled(done);
    needs_.world.trace.event(io::Level::warn, "node.replica.delayed",
                             {{"partition", id_.raw()}, {"why", done.error().detail}});
    if (retry.close) unmake();
    if (!needs_.world.fibers.sleep_until(clock.steady() + retry.pause)) return;
  }
}

Result<void> Replica::make() {
  if (partition_) return {};
  PROBE_IF(!closing_.expired(), "replica.tables_still_closing");
  TRY_VOID(wait_until_closed());
  auto standing = std::make_shared<Standing>(
      Standing{.snapshots = {needs_.world.disk, needs_.world.trace, id_}});
  TRY_VOID(standing->snapshots.open());
  TRY(family, open_tables(needs_, id_, standing->snapshots, lifecycle_));
  standing->family = watch_for_rot(std::move(family), [this] { report_damage(); });
  standing->store = std::make_unique<tables::Store>(needs_.world.fibers, *standing->family);
  standing->partition = std::make_unique<processor::Partition>(
      processor::Partition::Parts{.world = needs_.world,
                                  .owner = {.partition = id_,
                                            .partitions = needs_.layout.partitions,
                                            .features = needs_.options.features},
                                  .store = *standing->store,
                                  .handlers = needs_.handlers,
                                  .outbound = needs_.partitions},
      processor::Options{.node = needs_.layout.node,
                         .incarnation = needs_.layout.incarnation,
                         .pending_bytes_max = needs_.options.bounds.append_bytes / 4 * 3,
                         .bounds = needs_.options.bounds,
                         .became_dirty = [this] { needs_.checkpointer.look(); },
                         .witness = needs_.options.witness});
  standing_ = std::move(standing);
  partition_ = standing_->partition.get();
  if (const Result<void> opened = partition_->open_tables(); !opened) {
    unmake();
    return opened;
  }
  CHECK(partition_->laid_down() == partition_->applied());
  needs_.partitions.add(std::shared_ptr<processor::Partition>(standing_, partition_));
  start_checkpoints();
  return {};
}

void Replica::start_checkpoints() {
  needs_.checkpointer.add({.partition = *partition_,
                           .family = *standing_->family,
                           .snapshots = standing_->snapshots,
                           .trim = [this](Lsn last) { return trim(last); }});
}

void Replica::unmake() {
  if (!standing_) return;  // it could not be made, or not yet again
  needs_.checkpointer.remove(id_);
  needs_.partitions.remove(id_);
  partition_->stop();
  if (standing_->log) standing_->log->stop();
  standing_->log.reset();
  partition_ = nullptr;
  if (needs_.archive != nullptr) needs_.archive->closing(id_);
  closing_ = std::exchange(standing_, nullptr);
  (void)wait_until_closed();
}

Result<void> Replica::wait_until_closed() {
  while (!closing_.expired()) {  // they have all been told to go
    TRY_VOID(needs_.world.fibers.sleep_until(needs_.world.clock.steady() + going_pause));
  }
  return {};
}

// --- tables ----------------------------------------------------------------------------------

// The tables end before the log begins, so nothing can be applied to them any more.  They are
// replaced by a newer snapshot: a local one, which an error may have hidden, another node's, or
// the state in the bucket.
Result<void> Replica::replace_stale_tables() {
  CHECK(!partition_->leads());
  needs_.checkpointer.remove(id_);  // which would take snapshots too
  const Lsn applied = partition_->applied();
  const Result<bool> is_here = standing_->snapshots.has_whole_one(
      needs_.world.tables,
      [applied](const tables::SnapshotManifest& one) { return one.applied > applied; });
  if (!is_here.value_or(false)) {
    Result<void> fetched =
        fetch_snapshot(needs_, id_, snapshot_sources(), applied, standing_->snapshots);
    if (!fetched && fetched.error().code != Code::cancelled && needs_.archive != nullptr) {
      PROBE("replica.no_snapshot_on_other_nodes");
      Result<void> restored = restore_unless_replica_returns(
          needs_, id_, applied, standing_->snapshots, restore_timeout_);
      if (restored || restored.error().code != Code::not_found) fetched = std::move(restored);
    }
    if (!fetched) start_checkpoints();  // The log may become readable again.
    if (!fetched && !is_here && fetched.error().code == Code::not_found) {
      return std::unexpected(is_here.error());
    }
    if (!fetched) {
      return fail(
          fetched.error().code,
          "the tables end at LSN " + std::to_string(applied.raw()) +
              ", before the log begins, and this node has no later snapshot that is intact: " +
              fetched.error().detail);
    }
    restore_timeout_ = first_restore_timeout;
    // The tables are dropped only for a snapshot that has more.
    CHECK(!standing_->snapshots.kept().empty());
    CHECK(standing_->snapshots.kept().back().applied > applied);
  }
  unmake();
  TRY_VOID(wait_until_closed());
  return needs_.world.tables.drop(family_of(id_));  // the next make() restores the newest
}

std::vector<NodeId> Replica::snapshot_sources() const {
  const cluster::PlanLine* const line = needs_.state.line_of(id_);
  std::vector<NodeId> others;  // the leader before all
  if (line != nullptr && line->leader) others.push_back(*line->leader);
  for (const membership::NodeEntry& node : needs_.state.nodes().nodes) {
    if (std::ranges::find(others, node.id) == others.end()) others.push_back(node.id);
  }
  std::erase(others, needs_.layout.node);
  return others;
}

// --- following -------------------------------------------------------------------------------

Result<void> Replica::follow() {
  CHECK(!partition_->leads());
  CHECK(!standing_->log);
  settled({});
  std::optional<Result<void>> ended;
  io::Group reading(needs_.world.fibers);
  reading.start(
      "node.replica.follows",
      [this, &ended] {
        ended = read_and_apply();
        changed_.notify_all();
      },
      io::Stack::large);
  Result<void> waited;
  while (waited && !ended && lifecycle_.keeps_following(role())) {
    waited = changed_.wait();
  }
  const std::optional<Result<void>> by_itself = ended;
  reading.stop();
  if (!waited) return waited;
  if (!by_itself || *by_itself) return {};
  if (by_itself->error().code == Code::not_found) return replace_stale_tables();
  return *by_itself;
}

// Error: not_found, when what comes next is trimmed, or only in a snapshot.
Result<void> Replica::read_and_apply() {
  // After an outage all partitions read ahead at once, so each gets its share of the memory.
  log::ReaderOptions options;
  options.ahead_bytes =
      std::clamp(needs_.options.bounds.window_bytes, options.read_bytes, options.ahead_bytes);
  log::Reader reader({.partition = id_,
                      .self = needs_.layout.node,
                      .here = &needs_.loglets_of(id_),
                      .servers = &needs_.cluster.servers,
                      .chains = needs_.chains,
                      .fibers = needs_.world.fibers,
                      .trace = needs_.world.trace},
                     options, partition_->applied().next());
  reader.start();
  Result<void> done;
  bool is_behind = false;  // although the last wait has brought no record
  while (done) {
    // The leader does not hold back for a replica that is being replaced.
    if (needs_.state.disk().report.level == cluster::DiskLevel::critical &&
        needs_.state.disk_level_of(id_) < cluster::DiskLevel::full) {
      PROBE("replica.waits_for_disk_space");
      done = needs_.world.fibers.sleep_until(needs_.world.fibers.now() + full_disk_pause);
      continue;
    }
    Result<log::Reader::Batch> batch = reader.next(needs_.world.fibers.now() + unreadable_after);
    const bool was_behind =
        std::exchange(is_behind, !batch && reader.known_committed() > reader.cursor());
    if (!batch) {
      const Code why = batch.error().code;
      if (why != Code::timed_out) done = std::unexpected(batch.error());
      const bool is_stuck = why == Code::corrupt || (why == Code::timed_out && was_behind);
      if (is_stuck && can_skip_unreadable_log(needs_, id_, partition_->applied()))
        done = fail(Code::not_found, "no log server has the next record to apply");
    } else if (std::holds_alternative<log::Reader::Gap>(*batch)) {
      done = fail(Code::not_found, "the next record to apply has been trimmed");
    } else {
      done = partition_->follow(std::get<std::vector<log::Reader::Record>>(*batch));
      needs_.checkpointer.look();
      batch = log::Reader::Gap();  // It frees the records.
      if (done) done = partition_->wait_for_memory();
    }
  }
  reader.stop();
  return done;
}

void Replica::check_invariants() const {
  CHECK((partition_ != nullptr) == (standing_ != nullptr));
  if (partition_ && partition_->leads()) {
    CHECK(standing_->log);
    CHECK(partition_->applied() <= standing_->log->committed());
  }
  if (partition_) partition_->check_invariants();  // and its store
  if (standing_ && standing_->log) standing_->log->check_invariants();
}

}  // namespace perdure::replica

#include "engine/replica/replica.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/cluster/progress.h"
#include "engine/io/clock.h"
#include "engine/io/peers.h"
#include "engine/io/trace.h"
#include "engine/log/nodeset.h"
#include "engine/log/reader.h"
#include "engine/metadata/metadata_update.h"
#include "engine/replica/family.h"
#include "engine/replica/replicas.h"
#include "engine/replica/rot_watch.h"
#include "engine/replica/snapshot_fetch.h"

namespace perdure::replica {
namespace {

constexpr Duration metadata_patience = std::chrono::seconds(30);  // with the metadata store
constexpr Duration pause_min = std::chrono::milliseconds(20);
constexpr Duration pause_max = std::chrono::seconds(2);
constexpr Duration going_pause = std::chrono::milliseconds(1);
constexpr Duration better_for = std::chrono::seconds(2);  // then the log moves to better nodes
constexpr Duration fragile_for = std::chrono::milliseconds(100);  // and then away from too few
constexpr Duration progress_patience = std::chrono::seconds(2);
constexpr Duration drain_patience = std::chrono::seconds(1);
constexpr std::size_t look_bytes = 1 << 20;  // of tables that may be rotten, at a time
constexpr Duration copies_pause = std::chrono::seconds(10);  // between two tries to restore them
constexpr Duration trim_pause = std::chrono::minutes(1);     // or less, if checkpoints are closer

bool has_whole_one(tables::Snapshots& snapshots, io::Tables& tables,
                   const std::optional<tables::SnapshotManifest>& other_than) {
  const std::vector<tables::SnapshotManifest> kept = snapshots.kept();
  return std::ranges::any_of(kept, [&](const tables::SnapshotManifest& one) {
    return one != other_than && snapshots.verify(one) &&
           tables.verify_export(snapshots.folder_of(one) + "/rows");
  });
}

}  // namespace

Replica::Replica(const ReplicaNeeds& needs, PartitionId id)
    : needs_(needs),
      id_(id),
      changed_(needs.world.fibers),
      settled_event_(needs.world.fibers),
      group_(needs.world.fibers) {}

Replica::~Replica() = default;

void Replica::start() {
  group_.start("node.replica", [this] { live(); }, io::Stack::large);
}

void Replica::rest() { group_.stop(); }

void Replica::stop() {
  rest();
  if (!settled_) settled(fail(Code::retry_elsewhere, "it moved away"));
  unmake();
}

void Replica::look() { changed_.notify_all(); }

bool Replica::is_to_be() const {
  const cluster::PlanLine* const line = needs_.state.line_of(id_);
  return line != nullptr &&
         std::ranges::find(line->replicas, needs_.layout.node) != line->replicas.end();
}

bool Replica::is_to_lead() const {
  const cluster::PlanLine* const line = needs_.state.line_of(id_);
  return is_to_be() && line->leader == needs_.layout.node;
}

void Replica::settled(const Result<void>& how) {
  settled_ = how;
  settled_event_.notify_all();
}

Result<void> Replica::wait_settled() {
  while (!settled_) TRY_VOID(settled_event_.wait());
  return *settled_;
}

// --- the journey -----------------------------------------------------------------------------

void Replica::live() {
  Duration pause = pause_min;
  bool was_rotten = false;
  while (is_to_be()) {
    const Instant begun = needs_.world.clock.steady();
    if (may_be_rotten_) unmake();
    Result<void> done = make();
    if (done) done = is_to_lead() ? lead() : follow();
    if (done || needs_.world.clock.steady() - begun > pause_max) pause = pause_min;
    if (done) continue;
    if (done.error().code == Code::cancelled) return;
    const std::optional<Error> broken = partition_ ? partition_->broken() : std::nullopt;
    const bool is_rotten = broken && broken->code == Code::corrupt;
    // Rot is cured by tables that are made anew: only if that did not help is it an outcome.
    if (!is_rotten || was_rotten) settled(done);
    was_rotten |= is_rotten;
    may_be_rotten_ |= is_rotten;
    needs_.world.trace.event(io::Level::warn, "node.replica.delayed",
                             {{"partition", id_.raw()}, {"why", done.error().detail}});
    if (broken) unmake();
    if (!needs_.world.fibers.sleep_until(needs_.world.clock.steady() + pause)) return;
    pause = std::min(pause * 2, pause_max);
  }
}

Result<void> Replica::make() {
  if (partition_) return {};
  auto standing = std::make_shared<Standing>(
      Standing{.snapshots = {needs_.world.disk, needs_.world.trace, id_}});
  TRY_VOID(standing->snapshots.open());
  TRY(family, open_family(standing->snapshots));
  standing->family = watch_for_rot(std::move(family), [this] { mend(); });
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
                         .bounds = needs_.options.bounds,
                         .became_dirty = [this] { needs_.checkpointer.look(); },
                         .witness = needs_.options.witness});
  standing_ = std::move(standing);
  partition_ = standing_->partition.get();
  if (const Result<void> opened = partition_->open_tables(); !opened) {
    unmake();
    return opened;
  }
  needs_.partitions.add(std::shared_ptr<processor::Partition>(standing_, partition_));
  needs_.checkpointer.add({.partition = *partition_,
                           .family = *standing_->family,
                           .snapshots = standing_->snapshots,
                           .trim = [this](Lsn last) { return trim(last); }});
  return {};
}

void Replica::unmake() {
  if (!standing_) return;  // it could not be made, or not yet again
  needs_.checkpointer.remove(id_);
  needs_.partitions.remove(id_);
  partition_->stop();
  if (standing_->log) standing_->log->stop();
  standing_->log.reset();
  partition_ = nullptr;
  const std::weak_ptr<Standing> used = std::exchange(standing_, nullptr);
  while (!used.expired()) {  // they have all been told to go
    const Instant soon = needs_.world.clock.steady() + going_pause;
    if (!needs_.world.fibers.sleep_until(soon)) return;
  }
}

// --- tables ----------------------------------------------------------------------------------

Result<std::optional<tables::SnapshotManifest>> Replica::restore_if_there_is_one(
    tables::Snapshots& snapshots) {
  const Result<tables::SnapshotManifest> restored =
      snapshots.restore(needs_.world.tables, family_of(id_));
  if (restored) return *restored;
  if (restored.error().code == Code::not_found) return std::nullopt;
  return std::unexpected(restored.error());
}

// Once for the same tables: they are kept where there are no better ones.
void Replica::mend() {
  if (std::exchange(tried_to_mend_, true)) return;
  may_be_rotten_ = true;
  changed_.notify_all();
}

// One row tells whether the family is there.  A rotten block may be anywhere.
Result<void> Replica::look_over(io::Family& family) const {
  const auto row = family.get(tables::partition_row_key().str());
  if (!row) return std::unexpected(row.error());
  if (!may_be_rotten_) return {};
  TRY(cursor, family.scan("", tables::key_end));
  while (true) {
    TRY(rows, cursor->next(look_bytes));
    if (rows.empty()) return {};
  }
}

// Tables may be deleted at any time: rotten ones are.  Those that are not there come back
// from the newest snapshot that is not rotten too, or from the log alone.  Only where nothing
// whole could take their place are they kept, as most of them can be read.
Result<std::unique_ptr<io::Family>> Replica::open_family(tables::Snapshots& snapshots) {
  io::Tables& tables = needs_.world.tables;
  const std::string name = family_of(id_);
  TRY(families, tables.list());
  bool is_there = std::ranges::find(families, name) != families.end();
  const bool only_here = needs_.state.replication().copies == 1 && snapshots.trim_point();
  while (true) {
    std::optional<tables::SnapshotManifest> restored;
    if (!is_there) {
      TRY(found, restore_if_there_is_one(snapshots));
      restored = std::move(found);
      tried_to_mend_ = false;
    }
    Result<std::unique_ptr<io::Family>> opened = tables.open(name);
    const Result<void> readable = opened ? look_over(**opened) : std::unexpected(opened.error());
    if (readable) {
      may_be_rotten_ = false;
      return opened;
    }
    const bool is_new = !is_there && !restored;
    if (readable.error().code != Code::corrupt || is_new) return std::unexpected(readable.error());
    if (opened && only_here && !has_whole_one(snapshots, tables, restored)) {
      may_be_rotten_ = false;
      return opened;
    }

    needs_.world.trace.event(io::Level::warn, "node.tables.dropped",
                             {{"partition", id_.raw()}, {"why", readable.error().detail}});
    opened = fail(Code::corrupt, "dropped");
    TRY_VOID(tables.drop(name));
    if (restored) snapshots.distrust(std::move(*restored));
    is_there = false;
  }
}

// Our tables end before the log begins, so nothing can be applied to them any more.
Result<void> Replica::take_snapshot_of_others() {
  const cluster::PlanLine* const line = needs_.state.line_of(id_);
  std::vector<NodeId> others;  // the leader before all
  if (line != nullptr && line->leader) others.push_back(*line->leader);
  for (const membership::NodeEntry& node : needs_.state.nodes().nodes) {
    if (std::ranges::find(others, node.id) == others.end()) others.push_back(node.id);
  }
  std::erase(others, needs_.layout.node);
  needs_.checkpointer.remove(id_);  // which would take snapshots too
  TRY_VOID(fetch_snapshot(needs_, id_, others, partition_->applied(), standing_->snapshots));
  unmake();
  TRY(families, needs_.world.tables.list());
  const std::string name = family_of(id_);
  if (std::ranges::find(families, name) != families.end()) {
    TRY_VOID(needs_.world.tables.drop(name));  // the next make() restores the newest
  }
  return {};
}

// --- leading ---------------------------------------------------------------------------------

// The version that the store gives the object is the epoch.
Result<Epoch> Replica::mint_epoch() {
  const std::string key = cluster::epoch_key(id_);
  const cluster::PlanLine* const line = needs_.state.line_of(id_);
  const cluster::PartitionEpoch ours{.leader = needs_.layout.node,
                                     .life = membership::NodeLife(needs_.layout.incarnation),
                                     .replicas = line ? line->replicas : std::vector<NodeId>()};
  const Instant deadline = needs_.world.clock.steady() + metadata_patience;
  while (true) {
    TRY(found, needs_.metadata.get(key, deadline));
    metadata::Proposal proposal = metadata::new_proposal(needs_.world);
    proposal.writes.push_back({.key = key, .expected = found.version, .value = wire::encode(ours)});
    const Result<void> written = needs_.metadata.compare_and_set(std::move(proposal), deadline);
    if (written) return Epoch(found.version + 1);
    if (written.error().code != Code::conflict) return std::unexpected(written.error());
  }
}

// What nodes for a loglet are chosen by, and measured by while it is open.
log::NodesetWish Replica::wish() const {
  const cluster::PlanLine* const line = needs_.state.line_of(id_);
  return {.partition = id_,
          .replication = needs_.state.replication(),
          .sequencer = needs_.layout.node,
          .readers = line ? line->replicas : std::vector<NodeId>()};
}

Result<void> Replica::open_log() {
  const membership::NodeEntry* const self = needs_.state.nodes().find(needs_.layout.node);
  log::NodesetWish wished = wish();
  TRY(logs, log::open_logs({{.partition = id_, .store = needs_.loglets_of(id_)}}, needs_.chains,
                           needs_.world.fibers, needs_.world.trace,
                           {.node = wished.sequencer,
                            .incarnation = log::Incarnation(needs_.layout.incarnation),
                            .zone = self ? self->zone : std::string(),
                            .replication = wished.replication,
                            .nodeset_size = wished.size,
                            .readers = std::move(wished.readers)},
                           &needs_.cluster));
  standing_->log = std::move(logs.front());
  return {};
}

Result<void> Replica::lead() {
  TRY(epoch, mint_epoch());
  TRY_VOID(open_log());
  Result<void> done = partition_->open(*standing_->log);
  const bool too_late = !done && done.error().code == Code::not_found;  // trimmed, maybe unseen
  if (done) done = partition_->lead(epoch, needs_.state.nodes().features);
  if (done) {
    settled({});
    done = lead_while_planned();
  }
  partition_->close();
  standing_->log->stop();
  standing_->log.reset();
  if (too_late) return take_snapshot_of_others();
  if (done || !partition_->broken()) return done;
  return std::unexpected(*partition_->broken());
}

// Until the plan says otherwise, the log has ended, or is better opened anew.
Result<void> Replica::lead_while_planned() {
  io::Clock& clock = needs_.world.clock;
  bool over = false, restoring = false, trimming = false;
  io::Group watching(needs_.world.fibers);
  watching.start("node.replica.leads", [this, &over] {
    over = partition_->wait_until_it_leads_no_longer().has_value();
    changed_.notify_all();
  });
  Instant due = io::never;
  Result<void> waited;
  while (!over && is_to_lead() && partition_->features() >= needs_.state.nodes().features) {
    if (may_be_rotten_) break;
    if (!restoring && lost_copies() != copies_restored_) {
      restoring = true;
      watching.start("node.replica.restores_copies", [this, &restoring] {
        if (!restore_copies()) {
          (void)needs_.world.fibers.sleep_until(needs_.world.fibers.now() + copies_pause);
        }
        restoring = false;
        changed_.notify_all();
      });
    }
    if (!trimming && kept_by_who_leaves() > Lsn(0)) {
      trimming = true;
      watching.start("node.replica.trims", [this, &trimming] {
        trim_for_who_leaves();
        trimming = false;
      });
    }
    const log::NodesetFitness fitness = fitness_of_log();
    if (fitness == log::NodesetFitness::cannot_write) break;
    const bool fragile = fitness == log::NodesetFitness::fragile;
    if (fitness == log::NodesetFitness::well) {
      due = io::never;
    } else if (due == io::never) {
      due = clock.steady() + (fragile ? fragile_for : better_for);
    } else if (clock.steady() >= due) {
      (void)standing_->log->drain(clock.steady() + drain_patience);
      break;
    }
    waited = changed_.wait(due);
    if (!waited && waited.error().code == Code::cancelled) break;
  }
  watching.stop();
  if (!waited && waited.error().code == Code::cancelled) return waited;
  needs_.world.trace.event(io::Level::info, "node.replica.leads_no_longer",
                           {{"partition", id_.raw()}, {"log_ended", over}});
  return {};
}

log::NodesetFitness Replica::fitness_of_log() const {
  const log::Loglet& open = standing_->log->chain().loglets.back();
  return log::fitness_of(open.nodeset, open.replication, wish(), needs_.state.log_servers());
}

// Nodes that are gone for good, and held some of what the log still has.
std::set<NodeId> Replica::lost_copies() const {
  std::set<NodeId> lost;
  const std::vector<log::Candidate> servers = needs_.state.log_servers();
  for (const log::Loglet& loglet : standing_->log->chain().loglets) {
    for (const log::Member& member : loglet.nodeset) {
      const auto found = std::ranges::find_if(
          servers, [&](const log::Candidate& c) { return c.member.node == member.node; });
      if (found != servers.end() && found->state == log::StorageState::gone) {
        lost.insert(member.node);
      }
    }
  }
  return lost;
}

Result<void> Replica::restore_copies() {
  const std::set<NodeId> lost = lost_copies();
  if (!lost.empty()) {
    const Result<log::Scrubbed> done =
        standing_->log->scrub(needs_.world.clock.steady() + metadata_patience);
    if (!done) {
      needs_.world.trace.event(io::Level::warn, "node.replica.copies_missing",
                               {{"partition", id_.raw()}, {"why", done.error().detail}});
      return std::unexpected(done.error());
    }
  }
  copies_restored_ = lost;
  return {};
}

// The last record of which a node that is draining or gone has a copy; 0: there is none.  The open
// loglet does not count: it is soon replaced by one on other nodes.
Lsn Replica::kept_by_who_leaves() const {
  const auto leaves = [this](const log::Member& member) {
    const membership::NodeEntry* const entry = needs_.state.nodes().find(member.node);
    return entry != nullptr && (entry->state == membership::NodeState::draining ||
                                entry->state == membership::NodeState::gone);
  };
  const std::vector<log::Loglet>& loglets = standing_->log->chain().loglets;
  for (std::size_t next = loglets.size(); --next > 0;) {
    if (std::ranges::any_of(loglets[next - 1].nodeset, leaves)) return loglets[next].base.prev();
  }
  return Lsn(0);
}

// Where the log has one copy, a node can be removed only when its records are trimmed.  That takes
// checkpoints, which a partition in which nothing happens does not take by itself.
void Replica::trim_for_who_leaves() {
  io::Fibers& fibers = needs_.world.fibers;
  const Duration pause = std::min(needs_.options.checkpoint_every, trim_pause);
  while (fibers.sleep_until(fibers.now() + pause)) {
    const Lsn kept = kept_by_who_leaves();
    if (kept == Lsn(0)) return;
    const Lsn unneeded = standing_->snapshots.trim_point().value_or(Lsn(0));
    if (unneeded < kept) {
      needs_.checkpointer.ask(id_);  // which trims, too
    } else if (const Result<void> trimmed = trim(unneeded); !trimmed) {
      needs_.world.trace.event(io::Level::info, "node.replica.not_trimmed",
                               {{"partition", id_.raw()}, {"why", trimmed.error().detail}});
    }
  }
}

// --- following -------------------------------------------------------------------------------

Result<void> Replica::follow() {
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
  while (waited && !ended && !may_be_rotten_ && is_to_be() && !is_to_lead()) {
    waited = changed_.wait();
  }
  const std::optional<Result<void>> by_itself = ended;
  reading.stop();
  if (!waited) return waited;
  if (!by_itself || *by_itself) return {};
  if (by_itself->error().code == Code::not_found) return take_snapshot_of_others();
  return *by_itself;
}

// Error: not_found, when what comes next is trimmed.
Result<void> Replica::read_and_apply() {
  log::Reader reader({.partition = id_,
                      .self = needs_.layout.node,
                      .here = &needs_.loglets_of(id_),
                      .servers = &needs_.cluster.servers,
                      .chains = needs_.chains,
                      .fibers = needs_.world.fibers,
                      .trace = needs_.world.trace},
                     {}, partition_->applied().next());
  reader.start();
  Result<void> done;
  while (done) {
    Result<log::Reader::Batch> batch = reader.next(io::never);
    if (!batch) {
      done = std::unexpected(batch.error());
    } else if (std::holds_alternative<log::Reader::Gap>(*batch)) {
      done = fail(Code::not_found, "what comes next is trimmed");
    } else {
      done = partition_->follow(std::get<std::vector<log::Reader::Record>>(*batch));
      needs_.checkpointer.look();
    }
  }
  reader.stop();
  return done;
}

// --- trimming --------------------------------------------------------------------------------

// Only who leads trims, and only what two disks hold the effects of, where there are two.
Result<void> Replica::trim(Lsn last) {
  if (!log() || !partition_->leads()) return {};
  if (needs_.state.replication().copies > 1) last = std::min(last, laid_down_elsewhere());
  const std::shared_ptr<log::Log> log = this->log();
  if (!log) return {};
  // Its chain may still name what is trimmed: that change may have failed.
  const std::vector<log::Loglet>& loglets = log->chain().loglets;
  const bool is_named = loglets.size() > 1 && loglets[1].base <= log->trim_point().next();
  if (last <= log->trim_point() && !is_named) return {};
  return log->trim(last);
}

Lsn Replica::laid_down_elsewhere() {
  const cluster::PlanLine* const line = needs_.state.line_of(id_);
  std::vector<NodeId> others = line == nullptr ? std::vector<NodeId>() : line->replicas;
  std::erase(others, needs_.layout.node);
  std::vector<Lsn> laid_down;
  for (const NodeId node : others) {
    const auto to = needs_.state.shard_of(node, id_);
    if (!to) continue;
    const auto there = cluster::ask_progress(needs_.rpc, *to, id_,
                                             needs_.world.clock.steady() + progress_patience);
    if (there) laid_down.push_back(there->laid_down);
  }
  // A full log does not wait for replicas that are new or slow: they will fetch a snapshot.
  const bool is_full = needs_.loglets_of(id_).wal().is_full();
  const std::size_t copies = is_full ? laid_down.size() + 1 : needs_.state.replication().copies;
  return cluster::laid_down_elsewhere(std::move(laid_down), copies);
}

void Replica::check_invariants() const {
  if (partition_) partition_->check_invariants();
  if (standing_ && standing_->store) standing_->store->check_invariants();
  if (standing_ && standing_->log) standing_->log->check_invariants();
}

}  // namespace perdure::replica

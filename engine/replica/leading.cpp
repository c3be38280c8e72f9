// A Replica while it leads: its epoch, its log, and the copies of that log.
#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/log/nodeset.h"
#include "engine/metadata/metadata_update.h"
#include "engine/replica/log_renewal.h"
#include "engine/replica/repeated_trims.h"
#include "engine/replica/replica.h"
#include "engine/replica/replicas.h"
#include "engine/replica/snapshot_sources.h"

namespace perdure::replica {
namespace {

constexpr Duration metadata_patience = std::chrono::seconds(30);  // with the metadata store
constexpr Duration drain_patience = std::chrono::seconds(1);
constexpr Duration copies_pause = std::chrono::seconds(10);  // between two tries to restore them
constexpr Duration renewal_pause = std::chrono::milliseconds(250);  // after one has failed
constexpr Duration time_poll_interval = std::chrono::milliseconds(100);
constexpr Duration handover_poll_interval = std::chrono::milliseconds(250);

// A leader that was frozen or cut off may still see itself in an old placement. If it led again, it
// would seal the log of its successor, which would then have to take over a second time.
Result<void> catch_up_with_placement(const ReplicaNeeds& needs, io::Event& state_changed) {
  const Instant deadline = needs.world.clock.steady() + metadata_patience;
  TRY(placement, needs.metadata.get(cluster::plan_key, deadline));
  while (needs.state.plan_version() < placement.version) TRY_VOID(state_changed.wait(deadline));
  return {};
}

bool is_short_of_space(const cluster::ClusterState& state) {
  return state.is_log_short_of_space() && !state.is_alone();
}

// A failed trim is simply repeated.
void trim_by_snapshots(Replica& replica) {
  const Lsn unneeded = replica.snapshots()->trim_point().value_or(Lsn(0));
  if (unneeded > replica.log()->trim_point()) (void)replica.trim(unneeded);
}

}  // namespace

// The epoch is the version that the store gives the object, plus any restored epochs.
Result<Epoch> Replica::mint_epoch() {
  const std::string key = cluster::epoch_key(id_);
  const cluster::PlanLine* const line = needs_.state.line_of(id_);
  cluster::PartitionEpoch ours{.leader = needs_.layout.node,
                               .life = membership::NodeLife(needs_.layout.incarnation),
                               .replicas = line ? line->replicas : std::vector<NodeId>()};
  const Instant deadline = needs_.world.clock.steady() + metadata_patience;
  while (true) {
    TRY(found, needs_.metadata.get(key, deadline));
    TRY(before, wire::decode<cluster::PartitionEpoch>(found.value));
    ours.restored = before.restored;
    metadata::Proposal proposal = metadata::new_proposal(needs_.world);
    proposal.writes.push_back({.key = key, .expected = found.version, .value = wire::encode(ours)});
    const Result<void> written = needs_.metadata.compare_and_set(std::move(proposal), deadline);
    if (written) return Epoch(ours.restored.raw() + found.version + 1);
    PROBE_IF(written.error().code == Code::conflict, "replica.epoch_conflict");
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

log::Options Replica::log_options() const {
  const membership::NodeEntry* const self = needs_.state.nodes().find(needs_.layout.node);
  log::NodesetWish wished = wish();
  return {.node = wished.sequencer,
          .incarnation = log::Incarnation(needs_.layout.incarnation),
          .zone = self ? self->zone : std::string(),
          .replication = wished.replication,
          .nodeset_size = wished.size,
          .readers = std::move(wished.readers),
          .window_records = knob("log.window_records", log::Options().window_records),
          .window_bytes = knob("log.window_bytes", needs_.options.bounds.append_bytes),
          .current_replication = [this] { return needs_.state.replication(); },
          .is_writer = [this] { return role() == Role::leader; }};
}

Result<void> Replica::open_log() {
  TRY(logs,
      log::open_logs({{.partition = id_, .store = needs_.loglets_of(id_)}}, needs_.chains,
                     needs_.world.fibers, needs_.world.trace, log_options(), &needs_.cluster));
  standing_->log = std::move(logs.front());
  // No record is in the new loglet yet, and only this process can put one there.
  const log::Loglet& open = standing_->log->chain().loglets.back();
  CHECK(open.sequencer == needs_.layout.node);
  CHECK(open.incarnation == log::Incarnation(needs_.layout.incarnation));
  CHECK(standing_->log->tail() == open.base);
  CHECK(standing_->log->committed().next() == open.base);
  return {};
}

Result<void> Replica::lead() {
  CHECK(!partition_->leads());
  CHECK(!standing_->log);
  while (!needs_.knows_time()) {
    TRY_VOID(needs_.world.fibers.sleep_until(needs_.world.fibers.now() + time_poll_interval));
    if (role() != Role::leader) return {};
  }
  // A sick node's placement may stay old for ever, and each attempt would seal its successor's log.
  if (settled_ && !*settled_) {
    TRY_VOID(catch_up_with_placement(needs_, changed_));
    if (role() != Role::leader) return {};
  }
  leads_since_ = needs_.world.clock.steady();
  needs_.world.trace.event(io::Level::debug, "node.replica.takeover_started",
                           {{"partition", id_.raw()}});
  TRY(epoch, mint_epoch());
  if (Result<void> opened = open_log(); !opened)
    return opened.error().code == Code::fenced && role() != Role::leader ? Result<void>() : opened;
  Result<void> done = partition_->open(*standing_->log);
  const bool too_late = !done && done.error().code == Code::not_found;  // trimmed, maybe unseen
  const bool is_stuck = !done && done.error().code != Code::cancelled && settled_ && !*settled_;
  const Lsn first_of_ours = standing_->log->chain().loglets.back().base;
  // The announcement, too, may need a new loglet: a member may have died unnoticed.
  io::Group renewing(needs_.world.fibers);
  if (done) renewing.start("node.replica.watches_log", [this] { renew_log_when_unfit(); });
  if (done) done = partition_->lead(epoch, needs_.state.nodes().features);
  if (done) {
    // The announcement is in the new loglet, so every record of the predecessors is applied.
    CHECK(partition_->epoch() == epoch);
    CHECK(partition_->applied() >= first_of_ours);
    needs_.world.trace.count("partition.elections");
    needs_.world.trace.took("partition.takeover", needs_.world.clock.steady() - leads_since_);
    settled({});
    done = lead_while_planned();
  }
  renewing.stop();
  partition_->close();
  CHECK(!partition_->leads());
  standing_->log->stop();
  standing_->log.reset();
  if (too_late || (is_stuck && can_skip_unreadable_log(needs_, id_, partition_->applied())))
    return replace_stale_tables();
  if (done && role() == Role::leader) return catch_up_with_placement(needs_, changed_);
  if (done || !partition_->broken()) return done;
  return std::unexpected(*partition_->broken());
}

// Until the plan says otherwise, the log has ended, or a new feature level must be announced.
Result<void> Replica::lead_while_planned() {
  io::Clock& clock = needs_.world.clock;
  bool over = false, restoring = false, trimming = false;
  io::Group watching(needs_.world.fibers);
  watching.start("node.replica.leads", [this, &over] {
    over = partition_->wait_until_it_leads_no_longer().has_value();
    changed_.notify_all();
  });
  watching.start("node.replica.repeats_trims", [this] {
    RepeatedTrims{.fibers = needs_.world.fibers,
                  .changed = changed_,
                  .usual_pause = needs_.options.checkpoint_every,
                  .is_short_of_space = [this] { return is_short_of_space(needs_.state); },
                  .trim = [this] { trim_by_snapshots(*this); }}
        .run();
  });
  bool may_restart = false;  // as the leader, without repeating a step
  const auto is_behind = [this] { return partition_->features() < needs_.state.nodes().features; };
  const auto keeps_leading = [&] {
    return lifecycle_.keeps_leading(
        {.assigned = role(), .log_ended = over, .features_behind = may_restart && is_behind()});
  };
  Result<void> waited;
  while (keeps_leading()) {
    if (!restoring && lost_copies() != copies_restored_) {
      restoring = true;
      watching.start("node.replica.restores_copies", [this, &restoring] {
        if (!restore_copies()) {
          PROBE("replica.copies_not_restored");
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
    const bool wants_restart = is_behind();
    may_restart = wants_restart && needs_.prepare_handover(id_);
    if (!keeps_leading()) break;
    waited = changed_.wait(wants_restart ? clock.steady() + handover_poll_interval : io::never);
    if (!waited && waited.error().code == Code::cancelled) break;
  }
  watching.stop();
  if (!waited && waited.error().code == Code::cancelled) return waited;
  needs_.world.trace.event(io::Level::info, "node.replica.leads_no_longer",
                           {{"partition", id_.raw()}, {"log_ended", over}});
  return {};
}

// Runs until it is cancelled or the log has ended.
void Replica::renew_log_when_unfit() {
  io::Fibers& fibers = needs_.world.fibers;
  LogRenewal renewal;
  bool is_renewing = false;
  io::Group renewing(fibers);
  const auto renew = [&](Duration drain) {
    PROBE_IF(!partition_->leads(), "replica.renews_during_takeover");
    renewing_since_ = fibers.now();
    const Result<void> renewed = standing_->log->renew(log_options(), drain);
    renewing_since_.reset();
    if (!renewed) (void)fibers.sleep_until(fibers.now() + renewal_pause);
    is_renewing = false;
    changed_.notify_all();
  };
  while (is_renewing || !standing_->log->ended()) {
    const LogRenewal::Step step = is_renewing || role() != Role::leader
                                      ? LogRenewal::Step::keep
                                      : renewal.poll(fitness_of_log(), needs_.world.clock.steady());
    if (step != LogRenewal::Step::keep) {
      is_renewing = true;
      const Duration drain = step == LogRenewal::Step::renew ? Duration() : drain_patience;
      renewing.start(
          "node.replica.renews_log", [&renew, drain] { renew(drain); }, io::Stack::large);
    }
    if (is_renewing || role() != Role::leader) renewal = {};
    const Result<void> waited = changed_.wait(renewal.deadline().value_or(io::never));
    if (!waited && waited.error().code == Code::cancelled) break;
  }
  renewing.stop();
}

bool Replica::is_stalled() const {
  constexpr Duration renewal_time_max = std::chrono::seconds(3);
  return renewing_since_ && needs_.world.fibers.now() - *renewing_since_ > renewal_time_max;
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
    const Lsn trimmed = standing_->log->trim_point();
    const Result<log::Scrubbed> done =
        standing_->log->scrub(needs_.world.clock.steady() + metadata_patience);
    if (!done) {
      // A trim may have removed the records that were being copied. The next try leaves them out.
      const bool was_overtaken = standing_->log->trim_point() > trimmed;
      PROBE_IF(was_overtaken, "replica.trim_overtook_repair");
      const bool is_handed_over = done.error().code == Code::cancelled;  // to the next leader
      needs_.world.trace.event(was_overtaken || is_handed_over ? io::Level::debug : io::Level::warn,
                               "node.replica.copies_missing",
                               {{"partition", id_.raw()}, {"why", done.error().detail}});
      return std::unexpected(done.error());
    }
  }
  copies_restored_ = lost;
  return {};
}

}  // namespace perdure::replica

#include "engine/processor/leader.h"

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/match.h"
#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/processor/row_indexes.h"
#include "engine/processor/scoped_state_fill.h"
#include "engine/tables/lock.h"

namespace perdure::processor {
namespace {

constexpr Duration busy_pause = std::chrono::milliseconds(10);
// Partitions take over together, at a start or a failover. A long scan of the live rows would take
// the CPU and the disk threads from those that do not serve yet, so it pauses once.
constexpr std::size_t scanned_before_pause_bytes = 32 << 10;
constexpr Duration long_scan_pause = std::chrono::milliseconds(500);

}  // namespace

Leader::Leader(const Parts& parts, const tables::PartitionRow& row, Failed failed)
    : world_(parts.world),
      partition_(parts.partition),
      store_(parts.store),
      handlers_(parts.handlers),
      proposer_(parts.proposer),
      reader_(parts.reader),
      bounds_(parts.bounds),
      failed_(std::move(failed)),
      fibers_(parts.world.fibers),
      timers_(parts.world, parts.store, parts.proposer, bounds_),
      outbox_(parts.world, parts.store, parts.proposer, parts.outbound, parts.partition,
              row.outbox_head, row.outbox_next, bounds_),
      expiry_(parts.world, parts.store, parts.proposer, bounds_),
      state_sweeper_(parts.world, parts.store, parts.proposer, parts.handlers, bounds_,
                     row.state_ttls > 0),
      indexer_(parts.world, parts.store, parts.proposer, bounds_, row),
      dispatcher_({.world = parts.world,
                   .partition = parts.partition,
                   .store = parts.store,
                   .handlers = parts.handlers,
                   .proposer = parts.proposer,
                   .bounds = bounds_},
                  row),
      schedules_(parts.world, parts.store, parts.proposer, parts.handlers),
      overflow_({.fibers = parts.world.fibers,
                 .partition = parts.partition,
                 .store = parts.store,
                 .handlers = parts.handlers,
                 .proposer = parts.proposer,
                 .bounds = bounds_}),
      has_flow_control_(row.features >= wire::release_6),
      has_live_index_(tables::has_live_index(row)),
      likely_running_(parts.likely_running) {
  if (row.features < wire::invocation_hooks) return;
  hook_copier_.emplace(HookCopier{.fibers = world_.fibers,
                                  .store = store_,
                                  .proposer = proposer_,
                                  .handlers = handlers_,
                                  .scan_bytes = bounds_.scan_bytes,
                                  .digest = row.hooks_digest,
                                  .version = row.hooks_version,
                                  .may_search = row.has_deadlines});
}

Leader::~Leader() { CHECK(fibers_.size() == 0); }

void Leader::start() {
  // It comes first, so that no invocation fails before the partition has the hooks.
  if (hook_copier_) guard("hook_copier", [this] { return hook_copier_->run(); });
  guard("derive", [this] { return derive(); });
  guard("timers", [this] { return timers_.run(); });
  guard("outbox", [this] { return outbox_.run(fibers_); });
  guard("expiry", [this] { return expiry_.run(); });
  if (indexer_.is_enabled()) guard("indexer", [this] { return indexer_.run(); });
  if (!has_flow_control_) return;
  guard("state_sweeper", [this] { return state_sweeper_.run(); });
  guard("dispatcher", [this] { return dispatcher_.run(); });
  guard("overflow", [this] { return overflow_.run(); });
  guard("scoped_state_fill", [this] {
    return fill_scoped_state_index(world_.fibers, store_, proposer_, bounds_.scan_bytes);
  });
  guard("row_indexes_fill",
        [this] { return fill_row_indexes(world_.fibers, store_, proposer_, bounds_.scan_bytes); });
  guard("schedules", [this] { return schedules_.run(); });
  guard("dispatcher.schema", [this] { return dispatcher_.watch_schema(); });
}

// A service ends when it is cancelled, when the leadership is over, or because it cannot
// go on; the last is the end of the leadership.
void Leader::guard(std::string_view name, std::function<Result<void>()> service) {
  fibers_.start(name, [this, service = std::move(service)] {
    const auto ended = service();
    if (ended || ended.error().code == Code::cancelled || ended.error().code == Code::fenced)
      return;
    failed_(ended.error());
  });
}

// What is running by the rows; what changes meanwhile is told by follow(), and being
// started twice does not matter.
Result<void> Leader::derive() {
  TRY_VOID(start_likely_running());
  const tables::KeyRange all =
      tables::all_of(has_live_index_ ? tables::running_kind : tables::Kind::live);
  std::string from = all.from;
  const std::size_t pause_at =
      knob("processor.scanned_before_pause_bytes", scanned_before_pause_bytes);
  std::size_t scanned = 0;
  bool paused = false;
  while (true) {
    Duration pause = busy_pause;
    touched_.emplace();
    auto scan = store_.scan(from, all.to);
    if (!scan && scan.error().code != Code::retry_later) return std::unexpected(scan.error());
    while (scan) {
      auto rows =
          (*scan)->next(paused ? bounds_.scan_bytes : std::min(bounds_.scan_bytes, pause_at));
      if (!rows && rows.error().code != Code::retry_later) return std::unexpected(rows.error());
      if (!rows) break;
      if (rows->empty()) return touched_.reset(), Result<void>();
      if (has_live_index_) {
        start_indexed(*rows);
      } else {
        TRY_VOID(start_running(*rows));
      }
      from = rows->back().first + '\0';
      for (const auto& [key, value] : *rows) scanned += key.size() + value.size();
      if (overflow_.is_behind()) break;
      if (paused || scanned < pause_at) continue;
      paused = true;
      pause = long_scan_pause;
      break;
    }
    if (scan) scan->reset();
    touched_.reset();
    do {
      TRY_VOID(world_.fibers.sleep_until(world_.fibers.now() + std::exchange(pause, busy_pause)));
    } while (overflow_.is_behind());
  }
}

Result<void> Leader::start_likely_running() {
  for (const wire::InvocationId& id : std::exchange(likely_running_, {})) {
    const Result<bool> runs = reader_.runs(id);
    if (!runs && runs.error().code != Code::retry_later) return std::unexpected(runs.error());
    if (runs.value_or(false)) start_attempt(id);
  }
  return {};
}

// follow() has already started or stopped those that have changed since the scan.
void Leader::start_indexed(const tables::Scan::Rows& rows) {
  for (const auto& [key, value] : rows) {
    const wire::InvocationId id = tables::id_in_live(key);
    const bool has_changed = touched_->contains(id);
    PROBE_IF(has_changed, "processor.changed_during_derive");
    if (!has_changed) start_attempt(id);
  }
}

// One trip for the locks of all of them; rows that changed since the scan are looked at anew.
Result<void> Leader::start_running(const tables::Scan::Rows& rows) {
  struct Candidate {
    wire::InvocationId id;
    std::string lock;  // empty: needs none
  };
  std::vector<Candidate> candidates;
  tables::Reads locks;
  for (const auto& [key, value] : rows) {
    TRY(row, wire::decode<tables::InvocationRow>(value));
    const wire::InvocationId id = tables::id_in_live(key);
    if (!std::holds_alternative<tables::Active>(row.status) || tables::waits_in_flow(row)) continue;
    Candidate candidate{.id = id, .lock = {}};
    if (row.target.handler_type == wire::HandlerType::exclusive) {
      candidate.lock = tables::lock_key(tables::object_of(id, row.target)).str();
      if (locks.keys.empty() || locks.keys.back() != candidate.lock) {
        locks.keys.push_back(candidate.lock);
      }
    }
    candidates.push_back(std::move(candidate));
  }
  tables::Pins pins(store_);
  while (!store_.ready(locks)) TRY_VOID(store_.prepare(locks, pins));
  std::vector<wire::InvocationId> again;
  for (const auto& [id, lock] : candidates) {
    if (touched_->contains(id)) {
      PROBE("processor.changed_during_derive");
      again.push_back(id);
      continue;
    }
    const std::string* held = lock.empty() ? nullptr : store_.get(lock);
    const bool runs = lock.empty() || (held && tables::LockView(*held).held_by(id));
    if (runs) start_attempt(id);
  }
  for (const auto& id : again) {
    TRY(runs, reader_.runs(id));
    if (runs) start_attempt(id);
  }
  return {};
}

void Leader::follow(const Changes& changes) {
  for (const Change& change : changes.list) tell(change);
  indexer_.tail_grew(changes.index_tail_bytes);
}

void Leader::tell(const Change& change) {
  match(
      change,
      [&](const Run& c) {
        if (touched_) touched_->insert(c.id);
        if (c.is_dispatched) return handlers_.start_dispatched(partition_, c.id);
        start_attempt(c.id, c.is_awaited || waiting_.contains(c.id));
      },
      [&](const Stored& c) { handlers_.stored(c.id, c.first, c.frames); },
      [&](const Stopped& c) {
        if (touched_) touched_->insert(c.id);
        overflow_.stopped(c.id);
        handlers_.stop(c.id);
        for (const PauseDetails& pause : c.pause) handlers_.paused(c.id, pause);
      },
      [&](const Completed& c) { completed(c); }, [&](const OutboxGrew& c) { outbox_.grew(c.seq); },
      [&](const TimerAdded& c) { timers_.added(c.timer); },
      [&](const TimerRemoved& c) { timers_.removed(c.timer); },
      [&](const WillExpire& c) { expiry_.will_expire(c.bucket); },
      [&](const RowChanged& c) {
        dispatcher_.changed(c);
        schedules_.changed(c);
      },
      [&](const Called& c) { dispatcher_.called(c); },
      [](const LeaderAnnounced&) {});  // the partition's own business
}

void Leader::start_attempt(const wire::InvocationId& id, bool is_awaited) {
  if (has_flow_control_ && overflow_.offer(id, is_awaited)) return;
  if (is_awaited) return handlers_.start_awaited(partition_, id);
  handlers_.start(partition_, id);
}

void Leader::completed(const Completed& change) {
  handlers_.completed(change);
  const auto [first, last] = waiting_.equal_range(change.id);
  for (auto waiting = first; waiting != last; ++waiting) {
    InvocationStatus status{.state = State::completed,
                            .service = change.service,
                            .handler = change.handler,
                            .outcome = change.outcome,
                            .output_type = change.output_type,
                            .stacktrace = change.stacktrace};
    if (change.kept_until != WallTime()) status.kept_until = change.kept_until;
    waiting->second->resolve(std::move(status));
  }
  waiting_.erase(first, last);
}

Result<InvocationStatus> Leader::await_completion(const wire::InvocationId& id, Instant deadline) {
  Waiting ticket(world_.fibers);
  const auto place = waiting_.emplace(id, &ticket);
  auto done = ticket.wait(deadline);
  // Resolved tickets were taken off before; an iterator to one of those is no longer ours.
  if (!ticket.resolved()) waiting_.erase(place);
  return done;
}

void Leader::end(const Error& why) {
  for (const auto& [id, ticket] : waiting_) ticket->resolve(std::unexpected(why));
  waiting_.clear();
  handlers_.drop_partition(partition_);
  fibers_.stop();
  handlers_.report_flow(partition_, {});  // only now, when the dispatcher reports no more
}

}  // namespace perdure::processor

#include "engine/reads/runner.h"

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/match.h"
#include "engine/tables/scan.h"

namespace perdure::reads {
namespace {

// The invoker reports no failed attempt to its journal, so a waiting read asks for one this often.
constexpr Duration failure_poll = std::chrono::milliseconds(50);
constexpr std::size_t key_scan_bytes = std::size_t{256} << 10;

Result<wire::NotificationResult> state_value(tables::Store& store, const tables::ObjectName& object,
                                             std::string_view key) {
  TRY(value, store.read(tables::state_key(object, key)));
  if (!value) return wire::Void();
  return wire::Value{.content = std::move(*value)};
}

Result<wire::NotificationResult> state_keys(tables::Store& store, const tables::ObjectName& object,
                                            std::size_t bytes_max) {
  const tables::KeyRange range = tables::state_range(object);
  TRY(scan, store.scan(range.from, range.to));
  wire::StateKeys found;
  for (std::size_t bytes = 0; bytes <= bytes_max;) {
    TRY(rows, scan->next(knob("reads.key_scan_bytes", key_scan_bytes)));
    if (rows.empty()) return found;
    for (const auto& row : rows) {
      bytes += found.keys.emplace_back(tables::state_key_in(row.first, object)).size() + 1;
    }
  }
  return fail(Code::full, "the object has too many state keys");
}

}  // namespace

Runner::Runner(io::World& world, routing::Partitions& partitions, invoker::Schemas& schemas,
               const invoker::Options& options)
    : world_(world),
      partitions_(partitions),
      journal_bytes_max_(std::size_t{2} * options.message_bytes_max),
      invoker_(world, options, *this, schemas) {}

void Runner::Running::end(Outcome result) {
  if (!outcome) outcome = std::move(result);
  changed.notify_all();
}

// The replica is held only while `use` runs, because a replica that is held cannot be closed.
template <class Use>
auto Runner::with_replica(Running& running, Use use) {
  using Found = decltype(use(std::declval<processor::Partition&>(), tables::ObjectName()));
  const std::shared_ptr<processor::Partition> replica = partitions_.find_for(running.id);
  if (!replica || replica->broken() || replica->applied() < running.seen) {
    return Found(fail(Code::not_found, "the replica was closed during the read"));
  }
  Found found = use(*replica, tables::object_of(running.id, running.target));
  running.seen = std::max(running.seen, replica->applied());
  return found;
}

Result<Outcome> Runner::run(const wire::Invoke& invoke, Lsn index, Instant deadline) {
  if (stopped_ || running_.contains(invoke.id)) return Fallback::unavailable;
  const std::shared_ptr<Running> running(new Running{.id = invoke.id,
                                                     .target = invoke.target,
                                                     .journal = {invoke, journal_bytes_max_},
                                                     .seen = index,
                                                     .changed = io::Event(world_.fibers)});
  running_.emplace(invoke.id, running);
  invoker_.start(partitions_.partition_of(invoke.id.partition_key), invoke.id);
  const Result<void> waited = wait_for_outcome(*running, deadline);

  running_.erase(invoke.id);
  invoker_.stop(invoke.id);
  for (; !running->proposed.empty(); running->proposed.pop_front()) invoker_.applied(invoke.id);
  if (!waited) return std::unexpected(waited.error());
  return std::move(*running->outcome);
}

Result<void> Runner::wait_for_outcome(Running& running, Instant deadline) {
  while (!running.outcome) {
    const Instant now = world_.fibers.now();
    if (!running.proposed.empty()) {
      take_proposal(running);
    } else if (const auto attempts = invoker_.find(running.id);
               !attempts || attempts->last_failure || now >= deadline) {
      running.end(Fallback::failed);
    } else if (Result<void> woken = running.changed.wait(std::min(deadline, now + failure_poll));
               !woken && woken.error().code == Code::cancelled) {
      return woken;
    }
  }
  return {};
}

// The proposal stays in the queue until the invoker has been told that it is applied.
void Runner::take_proposal(Running& running) {
  const std::vector<wire::Command> commands = std::move(running.proposed.front());
  for (const wire::Command& command : commands) {
    match(
        running.journal.take(command), [](Continue) {},
        [&](const LookUp& wanted) {
          Result<wire::NotificationResult> found = look_up(running, wanted);
          if (!found) return running.end(Fallback::unavailable);
          running.journal.complete(wanted, std::move(*found));
        },
        [&](ingress::Answer answer) { running.end(std::move(answer)); },
        [&](Fallback reason) { running.end(reason); });
    if (running.outcome) return;
  }
  const ReadJournal::Appended appended = running.journal.take_appended();
  if (!appended.frames.empty()) invoker_.stored(running.id, appended.first, appended.frames);
  running.proposed.pop_front();
  invoker_.applied(running.id);
}

Result<wire::NotificationResult> Runner::look_up(Running& running, const LookUp& wanted) {
  return with_replica(
      running, [&](processor::Partition& replica, const tables::ObjectName& object) {
        return wanted.key ? state_value(replica.store(), object, *wanted.key)
                          : state_keys(replica.store(), object, journal_bytes_max_ / 2);
      });
}

Result<invoker::Replay> Runner::read(const wire::InvocationId& id, std::uint64_t state_bytes_max) {
  const auto over = [] { return fail(Code::not_found, "the read is over"); };
  const auto found = running_.find(id);
  if (found == running_.end()) return over();
  const std::shared_ptr<Running> running = found->second;
  // Without state, the invoker only asks which deployment a queued read will call.
  if (state_bytes_max == 0) return invoker::Replay{.target = running->target};
  std::optional<wire::Replay> replay = running->journal.start();
  if (!replay) {
    running->end(Fallback::failed);
    return over();
  }
  const Result<void> added =
      with_replica(*running, [&](processor::Partition& replica, const tables::ObjectName& object) {
        return replica.reader().add_state(object, state_bytes_max, *replay);
      });
  if (!added) {
    running->end(Fallback::unavailable);
    return over();
  }
  return std::move(*replay);
}

Result<void> Runner::propose(const wire::InvocationId& id, std::vector<wire::Command>&& commands) {
  constexpr std::size_t proposals_max = 16;  // then the invoker stops reading from the handler
  const auto found = running_.find(id);
  if (found == running_.end()) return fail(Code::fenced, "the read is over");
  Running& running = *found->second;
  if (running.proposed.size() >= knob("reads.proposals_max", proposals_max))
    return fail(Code::retry_later, "the read is busy");
  running.proposed.push_back(std::move(commands));
  running.changed.notify_all();
  return {};
}

void Runner::stop() {
  stopped_ = true;
  for (const auto& entry : running_) entry.second->end(Fallback::unavailable);
  invoker_.shut_down();
}

}  // namespace perdure::reads

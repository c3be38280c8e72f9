#include "engine/invoker/invoker.h"

#include <algorithm>

#include "engine/base/knob.h"
#include "engine/base/match.h"
#include "engine/base/probe.h"
#include "engine/invoker/revision.h"
#include "engine/invoker/versions.h"
#include "engine/io/clock.h"
#include "engine/io/memory.h"
#include "engine/io/trace.h"

namespace perdure::invoker {
namespace {

constexpr std::size_t sorted_between_yields = 64;
// More awaited invocations are a backlog themselves, and a place among them is slow to make.
constexpr std::size_t awaited_ahead_max = 1'024;
constexpr std::size_t urgent_attempts_max = 16;

std::uint32_t entries_in(std::string_view frames) {
  std::uint32_t entries = 0;
  while (wire::next_frame(frames)) ++entries;
  return entries;
}

bool have_a_cancel(std::string_view frames) {
  while (const auto frame = wire::next_frame(frames)) {
    if (frame->header.type != wire::MessageType::signal_notification) continue;
    const auto signal = wire::decode<wire::Notification>(frame->payload);
    const auto* number = signal ? std::get_if<2>(&signal->id) : nullptr;
    if (number && *number == wire::cancel_signal) return true;
  }
  return false;
}

InvocationState state_of(const Live& live) {
  return {.id = live.id,
          .partition = live.partition,
          .in_flight = live.phase == Phase::running,
          .attempts = live.attempts,
          .failures = live.retry.failures(),
          .last_start = live.last_start,
          .next_retry = live.phase == Phase::running ? std::nullopt : live.next_retry,
          .last_failure = live.last_failure,
          .last_deployment = live.last_deployment,
          .last_server = live.last_server,
          .awaiting = live.attempt != nullptr ? live.attempt->awaiting() : std::nullopt};
}

}  // namespace

Invoker::Invoker(io::World& world, Options options, Journal& journal, Schemas& schemas)
    : world_(world),
      options_(std::move(options)),
      shared_{.world = world,
              .options = options_,
              .journal = journal,
              .schemas = schemas,
              .was_read = [this] { was_read(); }},
      watched_(world.fibers),
      fibers_(world.fibers) {}

Invoker::~Invoker() = default;

// --- what the processor says -------------------------------------------------------------

void Invoker::start(PartitionId partition, const wire::InvocationId& id) {
  start(partition, id, false, false);
}

void Invoker::start_dispatched(PartitionId partition, const wire::InvocationId& id) {
  start(partition, id, /*is_dispatched=*/true, false);
}

void Invoker::start_awaited(PartitionId partition, const wire::InvocationId& id) {
  start(partition, id, false, /*is_awaited=*/true);
}

bool Invoker::has_place_for_send(std::string_view service) const {
  return !is_backlog_contended() ||
         (shared_.backlogs.has_place(service, waiting()) && !shared_.backlogs.is_failing(service));
}

// Some calls pass the backlog of their own service, as they pass the queue.
bool Invoker::start_if_place(PartitionId partition, const wire::InvocationId& id,
                             std::string_view service, bool is_awaited) {
  const bool passes =
      is_awaited && (awaited_ < std::min(awaited_ahead_max, options_.waiting_max / 4) ||
                     shared_.backlogs.has_place(service, waiting()));
  const bool is_new = !live_.contains(id);
  if (is_new && !passes && !has_place_for_send(service)) return false;
  start(partition, id, false, is_awaited);
  Live* const live = is_new ? find_queued(id) : nullptr;
  if (live != nullptr) shared_.backlogs.join(live->backlog, service, Backlogs::Kind::queued);
  return true;
}

void Invoker::hurry(const wire::InvocationId& id) {
  Live* const live = find_live(id);
  if (live == nullptr || std::exchange(live->is_urgent, true) || live->phase != Phase::queued)
    return;
  urgent_.push_back(id);
  begin_queued();
}

Duration Invoker::take_turn(const Backlogs::Head& head) {
  return shared_.backlogs.take_turn(head, world_.clock.steady());
}

void Invoker::start(PartitionId partition, const wire::InvocationId& id, bool is_dispatched,
                    bool is_awaited) {
  const auto [found, is_new] = live_.try_emplace(
      id, Live{.partition = partition, .id = id, .retry = RetryState(world_.clock.steady())});
  Live& live = found->second;
  if (is_new || live.phase == Phase::waiting) {
    live.is_dispatched = is_dispatched;
    live.is_awaited = is_awaited;
  }
  if (is_new) return enqueue(live);
  if (live.phase == Phase::waiting) return static_cast<void>(retry_now(id));
  live.to_pause = false;
  if (live.wanted) return;
  live.wanted = true;      // proposals of an earlier attempt are still on their way
  live.entries_known = 0;  // and that may have been another invocation of the same id
  live.retry = RetryState(world_.clock.steady());
  live.retry_at.reset();
  live.next_retry.reset();
  live.last_options.reset();
  live.is_failure_recorded = false;
}

void Invoker::stored(const wire::InvocationId& id, std::uint32_t index, std::string_view frames) {
  Live* live = find_live(id);
  if (!live) return;
  live->entries_known = std::max(live->entries_known, index + entries_in(frames));
  live->retry.stored(world_.clock.steady());
  // Who is cancelled is to hear it, and would not while it is paused.
  const bool is_cancelled = have_a_cancel(frames);
  if (is_cancelled) {
    live->to_pause = false;
    live->has_new_cancel = true;
  }
  if (live->attempt) live->attempt->stored(index, frames);
  if (is_cancelled && live->phase == Phase::waiting && live->retry_at != io::never) {
    PROBE("invoker.cancel_ended_retry_delay");
    retry_now(id);
  }
}

void Invoker::applied(const wire::InvocationId& id) {
  Live* live = find_live(id);
  if (!live || live->outstanding == 0) return;
  --live->outstanding;
  if (live->phase == Phase::settling) settled(*live);
}

void Invoker::stop(const wire::InvocationId& id) {
  Live* live = find_live(id);
  if (!live) return;
  take_off(*live);
  live->wanted = false;
  settled(*live);
  begin_queued();
}

void Invoker::drop_partition(PartitionId partition) {
  shared_.handovers.erase(partition);
  for (auto at = live_.begin(); at != live_.end();) {
    Live& live = (at++)->second;
    if (live.partition != partition) continue;
    take_off(live);
    erase(live);
  }
  begin_queued();
}

bool Invoker::ask_to_pause(const wire::InvocationId& id) {
  Live* live = find_live(id);
  if (!live || !live->attempt || !live->attempt->ask_to_suspend()) return false;
  live->to_pause = true;
  return true;
}

void Invoker::take_pause_back(const wire::InvocationId& id) {
  if (Live* live = find_live(id)) live->to_pause = false;
}

bool Invoker::suspend_if_idle(const wire::InvocationId& id, Instant before) {
  const Live* live = find_live(id);
  return live != nullptr && live->attempt != nullptr && live->attempt->suspend_if_idle(before);
}

bool Invoker::retry_now(const wire::InvocationId& id) {
  Live* live = find_live(id);
  if (!live || live->phase != Phase::waiting) return false;
  take_off(*live);
  enqueue(*live);
  return true;
}

void Invoker::shut_down() {
  for (auto& [id, live] : live_) {
    if (live.attempt) live.attempt->supersede();
    live.attempt = nullptr;
    shared_.shares.release(live.share);
    shared_.backlogs.leave(live.backlog);
  }
  live_.clear();
  shared_.shares.dissolve_into(queue_);
  queue_.clear();
  urgent_.clear();
  retries_.clear();
  running_.clear();
  dispatched_.clear();
  awaited_.clear();
  fibers_.stop();
  shared_.failures.stop();
}

// --- slots -------------------------------------------------------------------------------

void Invoker::enqueue(Live& live) {
  live.phase = Phase::queued;
  live.next_retry.reset();
  if (live.is_dispatched) ++dispatched_;
  if (live.is_awaited) ++awaited_;
  if (live.is_urgent) urgent_.push_back(live.id);
  const std::size_t place = std::min(place_in_queue(live), queue_.size());
  queue_.insert(queue_.begin() + static_cast<std::ptrdiff_t>(place), live.id);
  begin_queued();
}

// Never the first place, which sort_queue() may be reading.
std::size_t Invoker::place_in_queue(const Live& live) const {
  if (live.is_dispatched) return 2 * dispatched_ - 1;
  if (!live.is_awaited || awaited_ > knob("invoker.awaited_ahead_max", awaited_ahead_max))
    return SIZE_MAX;
  const std::size_t place = 2 * (dispatched_ + awaited_) - 1;
  PROBE_IF(place < queued(), "invoker.call_passes_backlog");
  return place;
}

void Invoker::leave_queue(Live& live) {
  shared_.backlogs.leave(live.backlog);
  if (std::exchange(live.is_dispatched, false)) --dispatched_;
  if (std::exchange(live.is_awaited, false)) --awaited_;
}

void Invoker::begin_queued() {
  if (!urgent_.empty()) begin_urgent();
  if (queued() == 0) return;
  follow_schema();
  while (queued() > 0 && has_reader() && !waits_for_memory() && begin_next()) {
  }
  while (!queue_.empty() && !find_queued(queue_.front())) queue_.pop_front();
  const bool contended = !queue_.empty() && (!has_slot() || shared_.shares.waiting() > 0);
  if (contended && !sorting_ && (callable_deployments_ > 1 || has_several_services_)) {
    sorting_ = true;
    fibers_.start("invoker.sort", [this] { sort_queue(); });
  }
  if (starved()) ensure_watch();
}

void Invoker::begin_urgent() {
  for (; !urgent_.empty(); urgent_.pop_front()) {
    Live* const live = find_queued(urgent_.front());
    if (live == nullptr) continue;
    if (running_.size() >= options_.attempts_max || running_urgently_ >= urgent_attempts_max ||
        !has_reader())
      return;
    live->runs_urgently = true;
    ++running_urgently_;
    begin(*live);
  }
}

std::size_t Invoker::attempts_that_fit() const {
  const std::uint64_t unused = options_.bytes_max - std::min(bytes_held(), options_.bytes_max);
  const std::size_t by_memory =
      in_flight() + unused / std::max<std::uint64_t>(options_.attempt_bytes, 1);
  PROBE_IF(by_memory < attempts_max() && in_flight() >= by_memory / 2,
           "invoker.memory_limits_attempts");
  return std::min(attempts_max(), std::max<std::size_t>(by_memory, 1));
}

bool Invoker::waits_for_memory() const {
  return options_.memory && !running_.empty() && options_.memory->is_short();
}

// Sorted invocations have waited longer than the others. False: none may begin.
bool Invoker::begin_next() {
  if (const std::optional<Shares::Admitted> admitted = shared_.shares.admit(load())) {
    if (Live* live = find_queued(admitted->invocation)) {
      shared_.shares.assign(live->share, admitted->deployment);
      begin(*live);
    }
    return true;
  }
  if (queue_.empty() || !has_slot()) return false;
  Live* live = find_queued(queue_.front());
  queue_.pop_front();
  if (live) begin(*live);
  return true;
}

// A registration changes the deployment of invocations that are not pinned yet.
void Invoker::follow_schema() {
  const wire::Schema& schema = shared_.schemas.current();
  if (std::exchange(schema_version_, schema.version) == schema.version) return;
  shared_.shares.dissolve_into(queue_);
  has_several_services_ = schema.services.size() > 1;
  callable_deployments_ = static_cast<std::size_t>(
      std::ranges::count_if(schema.deployments, [](const wire::Deployment& deployment) {
        return common_version(deployment, newest_version).has_value();
      }));
}

// Only the tables know an invocation's deployment, so this fiber runs only under contention. An
// invocation without a deployment, or with a read error, fails later in its attempt.
void Invoker::sort_queue() {
  for (std::size_t sorted = 1; !queue_.empty() && !fibers_.cancelled(); ++sorted) {
    const wire::InvocationId id = queue_.front();
    const Result<Replay> replay = shared_.journal.read(id, 0);
    if (queue_.empty() || queue_.front() != id) continue;
    const wire::Deployment* deployment =
        replay ? deployment_for(*replay, shared_.schemas.current()) : nullptr;
    queue_.pop_front();
    Live* live = find_queued(id);
    const std::string_view service = replay ? replay->target.service : std::string_view();
    if (live != nullptr && replay && (live->is_dispatched || live->backlog.service == nullptr)) {
      shared_.backlogs.join(
          live->backlog, service,
          live->is_dispatched ? Backlogs::Kind::dispatched : Backlogs::Kind::queued);
    }
    shared_.shares.wait(deployment ? deployment->id : wire::DeploymentId(), service, id,
                        live != nullptr ? place_in_queue(*live) : SIZE_MAX);
    begin_queued();
    if (sorted % sorted_between_yields == 0) world_.fibers.yield();
  }
  sorting_ = false;
}

void Invoker::begin(Live& live) {
  leave_queue(live);
  live.phase = Phase::running;
  live.token = ++tokens_;
  live.retry_at.reset();
  live.slot = running_.size();
  running_.push_back(&live);
  live.reads_small = !has_full_reader();
  if (live.reads_small) ++shared_.small_readers;
  ++reading_;
  shared_.bytes_held += options_.attempt_bytes;
  world_.trace.count("invoker.attempts");
  fibers_.start("attempt", [this, id = live.id, token = live.token, small = live.reads_small] {
    run(id, token, small);
    begin_queued();  // its bytes are free
  });
}

void Invoker::was_read() {
  --reading_;
  begin_queued();
}

// The fiber of an attempt.  Its slot is free as soon as its Live has settled or was
// taken off; afterwards leave() lets the handler finish what it is saying.
void Invoker::run(const wire::InvocationId& id, std::uint64_t token, bool reads_small) {
  Live* live = find_live(id);
  if (!live || live->phase != Phase::running || live->token != token) {
    PROBE("invoker.stopped_before_attempt_began");
    shared_.bytes_held -= options_.attempt_bytes;
    if (reads_small) --shared_.small_readers;
    return was_read();
  }
  Attempt attempt(shared_, *live);
  live->attempt = &attempt;
  const Instant begun = world_.clock.steady();
  const AttemptEnd end = attempt.run();
  world_.trace.took("invoker.attempt", world_.clock.steady() - begun);
  if (!std::holds_alternative<Superseded>(end)) settle(*live, end);
  attempt.leave();
}

void Invoker::settle(Live& live, const AttemptEnd& end) {
  live.attempt = nullptr;
  live.phase = Phase::settling;
  free_slot(live);
  match(
      end,  //
      [&](const Ended&) { live.wanted = false; },
      [&](const Suspended&) { live.retry = RetryState(world_.clock.steady()); },
      [&](const RetryAt& retry) { live.retry_at = retry.at; },
      [&](const GivenUp&) { live.wanted = false, live.outstanding = 0; },
      [&](const Superseded&) { UNREACHABLE(); });
  settled(live);
  begin_queued();
}

// Nobody runs it.  Once all that was proposed is back it may run again, or is forgotten.
void Invoker::settled(Live& live) {
  if (live.outstanding > 0) return;
  if (!live.wanted) return erase(live);
  if (live.has_new_cancel && live.retry_at != io::never) live.retry_at.reset();
  if (live.retry_at && *live.retry_at > world_.clock.steady()) {
    return wait_until(live, *live.retry_at);
  }
  enqueue(live);
}

// Out of whatever it is in; `settling` afterwards.
void Invoker::take_off(Live& live) {
  if (live.phase == Phase::running) {
    if (live.attempt) live.attempt->supersede();
    live.attempt = nullptr;
    free_slot(live);
  }
  if (live.phase == Phase::queued) leave_queue(live);
  if (live.phase == Phase::waiting) {
    retries_.erase({*live.retry_at, live.id});
    if (retries_.empty()) watched_.notify_all();  // Its fiber would sleep until that retry.
  }
  live.phase = Phase::settling;
  live.is_held = false;
  live.retry_at.reset();
}

void Invoker::free_slot(Live& live) {
  if (std::exchange(live.runs_urgently, false)) --running_urgently_;
  shared_.shares.release(live.share);
  running_.back()->slot = live.slot;
  running_[live.slot] = running_.back();
  running_.pop_back();
}

void Invoker::erase(Live& live) {
  shared_.backlogs.leave(live.backlog);
  live_.erase(live_.find(live.id));
}

Live* Invoker::find_live(const wire::InvocationId& id) {
  const auto found = live_.find(id);
  return found == live_.end() ? nullptr : &found->second;
}

Live* Invoker::find_queued(const wire::InvocationId& id) {
  Live* live = find_live(id);
  return live && live->phase == Phase::queued ? live : nullptr;
}

// --- retries, and starving ----------------------------------------------------------------

void Invoker::wait_until(Live& live, Instant at) {
  live.phase = Phase::waiting;
  live.retry_at = at;
  retries_.emplace(at, live.id);
  ensure_watch();
}

void Invoker::ensure_watch() {
  if (watching_) return watched_.notify_all();
  watching_ = true;
  fibers_.start("invoker.watch", [this] { watch(); });
}

// One fiber while somebody waits for a time.
void Invoker::watch() {
  while (!fibers_.cancelled()) {
    const Instant now = world_.clock.steady();
    while (!retries_.empty() && retries_.begin()->first <= now) {
      Live* live = find_live(retries_.begin()->second);
      CHECK(live != nullptr);
      retries_.erase(retries_.begin());
      enqueue(*live);
    }
    // Nobody tells when an attempt that goes on holds less.
    begin_queued();
    if (starved() && next_ask_ <= now) {
      ask_idle_to_suspend();
      next_ask_ = now + options_.idle_at_limit / 4;
    }
    if (starved() && next_ask_of_callers_ <= now) {
      ask_callers_to_suspend();
      next_ask_of_callers_ = now + options_.caller_idle_at_limit;
    }
    if (retries_.empty() && !starved()) break;
    Instant next = retries_.empty() ? io::never : retries_.begin()->first;
    if (starved()) next = std::min({next, next_ask_, next_ask_of_callers_});
    (void)watched_.wait(next);  // whatever woke it, look again
  }
  watching_ = false;
}

// As many as wait for a slot, but not those of a deployment that is not the cause.
void Invoker::ask_idle_to_suspend() {
  const Instant before = world_.clock.steady() - options_.idle_at_limit;
  std::size_t asked = 0;
  for (const Live* live : running_) {
    if (asked >= queued()) return;
    if (live->share && shared_.shares.is_modest(*live->share)) continue;
    if (live->attempt && live->attempt->suspend_if_idle(before)) ++asked;
  }
}

// A caller that is resumed by each result takes a slot again and again. If callers could keep all
// slots, their callees would run only once in each idle_at_limit.
void Invoker::ask_callers_to_suspend() {
  const auto is_caller = [](const Live* live) {
    return live->attempt != nullptr && live->attempt->waits_for_callee();
  };
  const auto callers = static_cast<std::size_t>(std::ranges::count_if(running_, is_caller));
  std::size_t wanted = std::min(queued(), callers - std::min(callers, running_.size() / 2));
  const Instant before = world_.clock.steady() - options_.caller_idle_at_limit;
  for (const Live* live : running_) {
    if (wanted == 0) return;
    if (!is_caller(live) || !live->attempt->suspend_if_idle(before)) continue;
    PROBE("invoker.caller_yields_slot");
    --wanted;
  }
}

// --- for people ----------------------------------------------------------------------------

std::optional<InvocationState> Invoker::find(const wire::InvocationId& id) const {
  const auto found = live_.find(id);
  if (found == live_.end()) return std::nullopt;
  return state_of(found->second);
}

std::vector<InvocationState> Invoker::list(PartitionId partition,
                                           std::optional<wire::InvocationId> after,
                                           std::size_t limit) const {
  std::vector<InvocationState> found;
  auto at = after ? live_.upper_bound(*after) : live_.begin();
  for (; at != live_.end() && found.size() < limit; ++at) {
    if (at->second.partition == partition) found.push_back(state_of(at->second));
  }
  return found;
}

void Invoker::check_invariants() const {
  std::size_t running = 0, counted = 0;
  for (const auto& [id, live] : live_) {
    if (live.phase == Phase::running) ++running;
    IMPLIES(live.is_dispatched, live.phase == Phase::queued);
    IMPLIES(live.is_awaited, live.phase == Phase::queued);
    if (live.backlog.service != nullptr) ++counted;
    IMPLIES(live.backlog.service != nullptr, live.phase != Phase::running);
    IMPLIES(live.attempt != nullptr, live.phase == Phase::running);
    IMPLIES(live.phase == Phase::running, live.wanted);
    IMPLIES(live.share.has_value(), live.phase == Phase::running);
    IMPLIES(live.phase == Phase::running, running_.at(live.slot) == &live);
    IMPLIES(live.phase == Phase::waiting, retries_.contains({*live.retry_at, id}));
    IMPLIES(live.phase == Phase::queued || live.phase == Phase::waiting, live.outstanding == 0);
    IMPLIES(live.phase == Phase::settling, live.outstanding > 0);
  }
  CHECK(running == running_.size());
  for (const auto& [name, service] : shared_.backlogs.services()) counted -= service.waiting;
  CHECK(counted == 0);
  CHECK(shared_.backlogs.dispatched() <= dispatched_);
  CHECK(running <= options_.attempts_max);
  const auto slots =
      std::ranges::count_if(running_, [](const Live* live) { return !!live->share; });
  shared_.shares.check_invariants(static_cast<std::size_t>(slots), shared_.bytes_held);
  const bool could_begin = has_slot() && has_full_reader() && options_.memory == nullptr;
  IMPLIES(could_begin && !fibers_.cancelled(), queued() == 0 || queue_.empty());
  CHECK(reading_ <= fibers_.size() || fibers_.cancelled());
  CHECK(shared_.bytes_held == 0 || fibers_.size() > 0 || fibers_.cancelled());
}

}  // namespace perdure::invoker

#include "engine/jobs/runner.h"

#include <algorithm>
#include <utility>

#include "engine/admin/actions.h"
#include "engine/base/bytes.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"

namespace perdure::jobs {
namespace {

constexpr Duration watch_timeout = std::chrono::minutes(10);
constexpr Duration retry_interval = std::chrono::seconds(1);
constexpr std::size_t actions_in_flight = 64;
// A page takes no longer than this, so that a slow job also stops soon.
constexpr Duration page_time_max = std::chrono::seconds(1);
// Each listing reads all unfinished invocations, so one listing serves many pages.
constexpr std::size_t listing_size_max = 20'000, listing_size_min = 100;

// An action costs about as much as a call, and would otherwise take half of a busy server.
Duration action_interval(const StoredJob& stored) {
  return std::chrono::microseconds(
      std::max(stored.job.options.interval_us, admin::job_interval_us_min));
}

// Pages start small, so that an operator who sees a mistake can stop the job early.
std::size_t page_size(const StoredJob& stored) {
  constexpr std::uint64_t smallest = 4;
  constexpr std::uint64_t largest = 500;
  const auto in_time = static_cast<std::uint64_t>(page_time_max / action_interval(stored));
  return std::min(
      std::clamp(stored.job.succeeded + stored.job.skipped + stored.job.failed, smallest, largest),
      std::max<std::uint64_t>(in_time, 1));
}

wire::Uuid request_id(const StoredJob& stored, const wire::InvocationId& id) {
  const std::string bytes = id.bytes();
  return {.high = hash64(bytes, stored.job.id.high), .low = hash64(bytes, stored.job.id.low)};
}

// StoredJob::newest excludes most of a job's own restarts, but not those on a slower clock.
bool is_own_restart(const StoredJob& stored, const Match& match) {
  return match.restarted_from &&
         request_id(stored, *match.restarted_from).low == match.position.id.uuid.low;
}

}  // namespace

Runner::Runner(Parts parts)
    : parts_(std::move(parts)),
      store_(parts_.world, parts_.metadata),
      fibers_(parts_.world.fibers) {}

void Runner::start() {
  fibers_.start("jobs.watch", [this] { watch(); });
}

void Runner::stop() { fibers_.stop(); }

// Every member of the metadata group has a fiber for each running job, which waits for its turn.
void Runner::watch() {
  io::World& world = parts_.world;
  for (std::uint64_t seen = 0; !fibers_.cancelled();) {
    const Result<metadata::Versioned> newer =
        parts_.metadata.wait_newer(jobs_key, seen, world.clock.steady() + watch_timeout);
    if (!newer) {
      if (!world.fibers.sleep_until(world.clock.steady() + retry_interval)) return;
      continue;
    }
    seen = newer->version;
    const Result<JobList> list = wire::decode<JobList>(newer->value);
    if (!list) {
      world.trace.event(io::Level::error, "jobs.unreadable", {{"why", list.error().detail}});
      continue;
    }
    for (const StoredJob& stored : list->jobs) {
      const admin::JobId id = stored.job.id;
      if (!stored.is_running() || !running_.insert(id).second) continue;
      fibers_.start("jobs.run", [this, id] { run(id); }, io::Stack::large);
    }
  }
}

void Runner::run(admin::JobId id) {
  io::World& world = parts_.world;
  while (!fibers_.cancelled()) {
    Result<JobList> list = store_.read();
    const StoredJob* const stored = list ? list->find(id) : nullptr;
    if (list && (stored == nullptr || !stored->is_running())) break;
    if (stored != nullptr && parts_.leads()) {
      const Result<void> ran = run_until_interrupted(*stored);
      if (ran) continue;
      world.trace.event(io::Level::debug, "jobs.delayed",
                        {{"job", id.text()}, {"why", ran.error().detail}});
    }
    if (!world.fibers.sleep_until(world.clock.steady() + retry_interval)) break;
  }
  running_.erase(id);
}

Result<void> Runner::run_until_interrupted(StoredJob stored) {
  io::World& world = parts_.world;
  if (!stored.page.ids.empty()) {
    TRY_VOID(advance(stored, [&](StoredJob& job) { return resume_page(job, stored.step); }));
    world.trace.event(io::Level::info, "jobs.resumed", {{"job", stored.job.id.text()}});
    TRY_VOID(run_stored_page(stored));
  }
  Selection selection(world, parts_.admin.queries, stored.job.action, stored.job.filter,
                      stored.job.permissions);
  for (std::size_t listing_size = listing_size_max;;) {
    const std::size_t size = world.trace.rarely("jobs.short_listing") ? 3 : listing_size;
    const Result<std::vector<Match>> matches = selection.list(stored.newest, stored.cursor, size);
    // The limits of a query follow the node's memory.
    if (!matches && matches.error().code == Code::full && size / 2 >= listing_size_min) {
      listing_size /= 2;
      continue;
    }
    if (!matches && !is_final(matches.error())) return std::unexpected(matches.error());
    if (!matches) return end_job(stored, "the filter failed: " + matches.error().detail);
    TRY_VOID(run_listed(stored, *matches));
    if (matches->size() < size) break;
  }
  while (!stored.deferred.empty()) {
    TRY_VOID(advance(stored, [&](StoredJob& job) {
      return begin_deferred_page(job, stored.step, page_size(stored), world.clock.wall());
    }));
    TRY_VOID(run_stored_page(stored));
  }
  return end_job(stored, "");
}

Result<void> Runner::run_listed(StoredJob& stored, std::span<const Match> matches) {
  while (!matches.empty()) {
    if (!parts_.leads()) return fail(Code::retry_elsewhere, "another node leads");
    const bool may_defer = parts_.may_defer && parts_.may_defer();
    std::vector<wire::InvocationId> ids, deferred;
    Position cursor;
    for (; !matches.empty() && ids.size() < page_size(stored); matches = matches.subspan(1)) {
      const Match& match = matches.front();
      cursor = match.position;
      if (may_defer && match.holds_others_back &&
          stored.deferred.size() + deferred.size() < deferred_max) {
        deferred.push_back(cursor.id);
      } else if (!is_own_restart(stored, match)) {
        ids.push_back(cursor.id);
      }
    }
    TRY_VOID(advance(stored, [&](StoredJob& job) {
      return begin_page(job, stored.step, ids, cursor, parts_.world.clock.wall(), deferred);
    }));
    parts_.world.trace.event(io::Level::debug, "jobs.page.stored", {{"invocations", ids.size()}});
    TRY_VOID(run_stored_page(stored));
  }
  return {};
}

// Loops because finish_page() may give a part of the page a new time.
Result<void> Runner::run_stored_page(StoredJob& stored) {
  while (!stored.page.ids.empty()) {
    const Instant next_page =
        parts_.world.fibers.now() +
        action_interval(stored) * static_cast<std::int64_t>(stored.page.ids.size());
    const std::vector<Outcome> outcomes = act_on_page(stored);
    if (fibers_.cancelled() || parts_.world.trace.rarely("jobs.page_interrupted")) {
      return fail(Code::cancelled, "the page was interrupted");
    }
    parts_.world.trace.event(io::Level::debug, "jobs.page.applied",
                             {{"invocations", outcomes.size()}});
    TRY_VOID(
        advance(stored, [&](StoredJob& job) { return finish_page(job, stored.step, outcomes); }));
    if (stored.job.options.interval_us != 0 && next_page > parts_.world.fibers.now())
      TRY_VOID(parts_.world.fibers.sleep_until(next_page));
  }
  return {};
}

Result<void> Runner::end_job(StoredJob& stored, std::string_view error) {
  const WallTime now = parts_.world.clock.wall();
  TRY_VOID(advance(stored, [&](StoredJob& job) { return end(job, stored.step, error, now); }));
  parts_.world.trace.event(io::Level::info, "jobs.ended",
                           {{"job", stored.job.id.text()},
                            {"state", admin::state_name(stored.job.state)},
                            {"succeeded", stored.job.succeeded},
                            {"failed", stored.job.failed}});
  return {};
}

std::vector<Outcome> Runner::act_on_page(const StoredJob& stored) {
  const std::vector<wire::InvocationId>& ids = stored.page.ids;
  std::vector<Outcome> outcomes(ids.size());
  std::size_t next = 0;
  std::size_t finished = 0;
  io::Event progress(parts_.world.fibers);
  io::Group workers(parts_.world.fibers);
  const Instant began = parts_.world.fibers.now();
  const auto work = [&] {
    while (next < ids.size() && !workers.cancelled()) {
      const std::size_t item = next++;
      const Instant due = began + action_interval(stored) * static_cast<std::int64_t>(item);
      if (due > parts_.world.fibers.now() && !parts_.world.fibers.sleep_until(due)) return;
      outcomes[item] = act_on(stored, ids[item]);
      ++finished;
      progress.notify_all();
    }
  };
  for (std::size_t i = 0; i < std::min(ids.size(), actions_in_flight); ++i) {
    workers.start("jobs.act", work, io::Stack::large);
  }
  // Group::join() would not pass a cancellation on to the workers.
  while (finished < ids.size() && progress.wait()) {
  }
  workers.stop();
  return outcomes;
}

// Waits for an unavailable partition for as long as the job runs.
Outcome Runner::act_on(const StoredJob& stored, const wire::InvocationId& id) {
  using Kind = Outcome::Kind;
  for (bool is_first = true;; is_first = false) {
    admin::FixedRequest request{.id = request_id(stored, id), .time = stored.page.request_time};
    admin::ActionResult result = admin::act(parts_.admin, parts_.admin_options, stored.job.action,
                                            id, request, stored.job.options, /*is_dry_run=*/false);
    if (const Kind kind = outcome_of_status(result.status); kind != Kind::failed)
      return {.id = id, .kind = kind, .message = std::move(result.message)};
    if (request.partition_time && is_first) {
      return {.id = id, .kind = Kind::wrong_time, .partition_time = *request.partition_time};
    }
    io::Fibers& fibers = parts_.world.fibers;
    if (result.status != 503 || request.partition_time ||
        !fibers.sleep_until(fibers.now() + retry_interval) || is_superseded(stored)) {
      return {.id = id, .kind = Kind::failed, .message = std::move(result.message)};
    }
  }
}

bool Runner::is_superseded(const StoredJob& stored) {
  Result<JobList> list = store_.read();
  if (!list) return false;
  const StoredJob* const current = list->find(stored.job.id);
  return current == nullptr || !current->is_running() || current->step != stored.step;
}

Result<void> Runner::advance(StoredJob& stored, const std::function<bool(StoredJob&)>& transition) {
  StoredJob after;
  TRY_VOID(store_.update([&](JobList& list) -> Result<void> {
    StoredJob* const current = list.find(stored.job.id);
    if (current == nullptr || !transition(*current)) {
      return fail(Code::conflict, "the job was stopped, or another node runs it");
    }
    after = *current;
    return {};
  }));
  stored = std::move(after);
  return {};
}

}  // namespace perdure::jobs

#include "engine/jobs/job.h"

#include <algorithm>
#include <utility>

#include "engine/base/probe.h"
#include "engine/wire/json.h"

namespace perdure::jobs {
namespace {

std::string shortened(std::string_view message) {
  message = message.substr(0, message_bytes_max);
  return std::string(message.substr(0, wire::utf8_prefix(message)));
}

void count_failure(admin::Job& job, const wire::InvocationId& id, std::string_view message) {
  ++job.failed;
  if (job.errors.size() < errors_kept) job.errors.push_back({id, shortened(message)});
}

// Refusals for one reason then have the same text.
std::string without_ids(std::string message) {
  constexpr std::string_view id_start = "inv_1";
  const std::size_t id_size = wire::InvocationId().text().size();
  for (std::size_t at = 0; (at = message.find(id_start, at)) != std::string::npos; ++at)
    message.replace(at, id_size, "inv_…");
  return message;
}

}  // namespace

Outcome::Kind outcome_of_status(int status) {
  if (status < 300) return Outcome::Kind::succeeded;
  return status == 404 || status == 409 || status == 425 ? Outcome::Kind::skipped
                                                         : Outcome::Kind::failed;
}

void count_reason(std::vector<admin::JobReason>& reasons, const Outcome& outcome) {
  if (outcome.message.empty()) return;
  std::string message = shortened(without_ids(outcome.message));
  const auto known = std::ranges::find(reasons, message, &admin::JobReason::message);
  if (known != reasons.end()) {
    ++known->count;
  } else if (reasons.size() < reasons_kept) {
    reasons.push_back({.message = std::move(message), .count = 1, .example = outcome.id});
  }
}

StoredJob* JobList::find(admin::JobId id) {
  const auto found = std::ranges::find(jobs, id, [](const StoredJob& each) { return each.job.id; });
  return found == jobs.end() ? nullptr : &*found;
}

Result<admin::Job> add(JobList& list, StoredJob added) {
  CHECK(added.is_running() && added.step == 0);
  const auto earlier = std::ranges::find(list.jobs, added.key_hash, &StoredJob::key_hash);
  if (added.key_hash != 0 && earlier != list.jobs.end()) {
    PROBE("jobs.job_requested_again");
    if (earlier->job.action == added.job.action && earlier->job.filter == added.job.filter &&
        earlier->job.options == added.job.options &&
        earlier->job.permissions == added.job.permissions) {
      return earlier->job;
    }
    return fail(Code::conflict, "this idempotency key belongs to a job with another request");
  }
  if (std::cmp_greater_equal(std::ranges::count_if(list.jobs, &StoredJob::is_running),
                             running_max)) {
    return fail(Code::full, std::to_string(running_max) +
                                " jobs are running, which is the limit; wait for one or stop it");
  }
  if (list.jobs.size() >= kept_max) {
    static_assert(kept_max > running_max);
    list.jobs.erase(std::ranges::find(list.jobs, false, &StoredJob::is_running));
  }
  list.jobs.push_back(std::move(added));
  return list.jobs.back().job;
}

void cancel(StoredJob& stored, WallTime now) {
  if (!stored.is_running()) return;
  stored.job.state = admin::JobState::cancelled;
  stored.job.finished_at = now;
  stored.page = {};
  stored.deferred.clear();
}

bool begin_page(StoredJob& stored, std::uint64_t step, std::vector<wire::InvocationId> ids,
                Position cursor, WallTime now, std::span<const wire::InvocationId> deferred) {
  if (stored.step != step || !stored.is_running()) return false;
  CHECK(stored.page.ids.empty());
  CHECK(!stored.cursor || std::pair(stored.cursor->created_at, stored.cursor->id.text()) <
                              std::pair(cursor.created_at, cursor.id.text()));
  stored.cursor = cursor;
  stored.deferred.insert(stored.deferred.end(), deferred.begin(), deferred.end());
  CHECK(stored.deferred.size() <= deferred_max);
  stored.page = {.ids = std::move(ids), .request_time = now};
  ++stored.step;
  return true;
}

bool begin_deferred_page(StoredJob& stored, std::uint64_t step, std::size_t size, WallTime now) {
  if (stored.step != step || !stored.is_running()) return false;
  CHECK(stored.page.ids.empty());
  PROBE("jobs.deferred_page");
  std::vector<wire::InvocationId>& deferred = stored.deferred;
  const auto end = deferred.begin() + static_cast<std::ptrdiff_t>(std::min(size, deferred.size()));
  stored.page = {.ids = {deferred.begin(), end}, .request_time = now};
  deferred.erase(deferred.begin(), end);
  ++stored.step;
  return true;
}

bool resume_page(StoredJob& stored, std::uint64_t step) {
  if (stored.step != step || !stored.is_running()) return false;
  CHECK(!stored.page.ids.empty());
  stored.page.keeps_time = true;
  ++stored.step;
  return true;
}

bool finish_page(StoredJob& stored, std::uint64_t step, std::span<const Outcome> outcomes) {
  if (stored.step != step) return false;
  CHECK(!stored.is_running() || outcomes.size() == stored.page.ids.size());
  Page again{.keeps_time = true};
  for (const Outcome& outcome : outcomes) {
    count_reason(stored.job.reasons, outcome);
    switch (outcome.kind) {
      case Outcome::Kind::succeeded: ++stored.job.succeeded; break;
      case Outcome::Kind::skipped: ++stored.job.skipped; break;
      case Outcome::Kind::failed: count_failure(stored.job, outcome.id, outcome.message); break;
      case Outcome::Kind::wrong_time:
        if (!stored.is_running()) break;
        if (stored.page.keeps_time) {
          count_failure(stored.job, outcome.id,
                        "the action may not have been applied: the job was interrupted for more "
                        "than ten minutes, or the clocks of the nodes disagree");
          break;
        }
        again.ids.push_back(outcome.id);
        again.request_time = outcome.partition_time;
        break;
    }
  }
  stored.page = again.ids.empty() ? Page() : std::move(again);
  ++stored.step;
  return true;
}

bool end(StoredJob& stored, std::uint64_t step, std::string_view error, WallTime now) {
  if (stored.step != step || !stored.is_running()) return false;
  CHECK(stored.page.ids.empty());
  stored.job.state = error.empty() ? admin::JobState::done : admin::JobState::failed;
  IMPLIES(error.empty(), stored.deferred.empty());
  stored.deferred.clear();
  stored.job.error = shortened(error);
  stored.job.finished_at = now;
  ++stored.step;
  return true;
}

}  // namespace perdure::jobs

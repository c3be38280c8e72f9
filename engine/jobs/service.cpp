#include "engine/jobs/service.h"

#include <ranges>

#include "engine/base/bytes.h"
#include "engine/io/clock.h"
#include "engine/io/random.h"
#include "engine/jobs/selection.h"

namespace perdure::jobs {
namespace {

constexpr std::size_t sample_size = 10, checked_max = 1000, checks_in_flight = 32;
constexpr Duration checks_timeout = std::chrono::seconds(10);

std::unexpected<admin::Refused> refusal(int status, std::string message) {
  return std::unexpected(admin::Refused{.status = status, .message = std::move(message)});
}

std::unexpected<admin::Refused> filter_refusal(const Error& error) {
  if (is_final(error)) return refusal(400, "The filter is invalid: " + error.detail);
  return refusal(503, "The filter could not be evaluated: " + error.detail);
}

std::unexpected<admin::Refused> store_refusal(const Error& error) {
  return refusal(503, "The metadata store is not available: " + error.detail);
}

admin::OrRefused<std::string> checked_condition(const Service::Parts& parts,
                                                std::string_view filter) {
  Result<std::string> condition = condition_in(filter);
  if (!condition) return filter_refusal(condition.error());
  const std::string name = parts.unknown_name_in ? parts.unknown_name_in(*condition) : "";
  if (name.empty()) return std::move(*condition);
  return refusal(409, "A filter with '" + name +
                          "' needs feature level 12; upgrade every node, then try again");
}

void try_actions(const Service::Parts& parts, const admin::JobRequest& request,
                 const std::vector<Match>& matches, admin::JobPreview& preview) {
  io::Fibers& fibers = parts.world.fibers;
  const Instant deadline = fibers.now() + checks_timeout;
  std::size_t next = 0;
  const auto work = [&] {
    while (next < matches.size() && fibers.now() < deadline) {
      const wire::InvocationId id = matches[next++].position.id;
      admin::ActionResult result = parts.try_action(request, id);
      const Outcome::Kind kind = outcome_of_status(result.status);
      ++(kind == Outcome::Kind::succeeded ? preview.succeeded
         : kind == Outcome::Kind::skipped ? preview.skipped
                                          : preview.failed);
      count_reason(preview.reasons, {.id = id, .kind = kind, .message = std::move(result.message)});
    }
  };
  io::Group workers(fibers);
  for (std::size_t i = 0; i < std::min(matches.size(), checks_in_flight); ++i)
    workers.start("jobs.try", work, io::Stack::large);
  workers.join();
}

}  // namespace

admin::OrRefused<admin::JobPreview> Service::preview(const admin::JobRequest& request) {
  const admin::OrRefused<std::string> condition = checked_condition(parts_, request.filter);
  if (!condition) return std::unexpected(condition.error());
  Selection selection(parts_.world, parts_.queries, request.action, *condition,
                      request.permissions);
  const Result<Census> census = selection.count();
  if (!census) return filter_refusal(census.error());
  admin::JobPreview preview{.matched = census->matched};
  if (census->matched == 0) return preview;
  const auto matches = selection.list(census->newest, std::nullopt, checked_max);
  if (!matches) return filter_refusal(matches.error());
  for (const Match& match : *matches | std::views::take(sample_size))
    preview.sample.push_back(match.position.id);
  if (parts_.try_action) try_actions(parts_, request, *matches, preview);
  return preview;
}

admin::OrRefused<admin::Job> Service::create(const admin::JobRequest& request) {
  if (!parts_.is_enabled()) {
    return refusal(409, "Jobs are available once every node of the cluster has been upgraded.");
  }
  const admin::OrRefused<std::string> condition = checked_condition(parts_, request.filter);
  if (!condition) return std::unexpected(condition.error());
  const Result<Census> census =
      Selection(parts_.world, parts_.queries, request.action, *condition, request.permissions)
          .count();
  if (!census) return filter_refusal(census.error());

  io::Random& random = parts_.world.random;
  const WallTime now = parts_.world.clock.wall();
  const std::uint64_t low = random.draw("jobs.id");
  const wire::Uuid ulid = wire::ulid(now, random.draw("jobs.id"), low);
  const StoredJob added{.job = {.id = {.high = ulid.high, .low = ulid.low},
                                .action = request.action,
                                .filter = *condition,
                                .created_at = now,
                                .matched = census->matched,
                                .options = request.options,
                                .permissions = request.permissions},
                        .key_hash = request.idempotency_key.empty()
                                        ? 0
                                        : hash64(request.permissions + request.idempotency_key) | 1,
                        .newest = census->newest};
  Result<admin::Job> job;
  const Result<void> stored = store_.update([&](JobList& list) -> Result<void> {
    job = add(list, added);
    return {};
  });
  if (!stored) {
    return refusal(503, "The job may or may not have been created: " + stored.error().detail);
  }
  if (!job) return refusal(job.error().code == Code::full ? 429 : 409, job.error().detail);
  return *job;
}

admin::OrRefused<std::vector<admin::Job>> Service::list() {
  Result<JobList> list = store_.read();
  if (!list) return store_refusal(list.error());
  std::vector<admin::Job> jobs;
  jobs.reserve(list->jobs.size());
  for (StoredJob& stored : list->jobs) jobs.push_back(std::move(stored.job));
  return jobs;
}

admin::OrRefused<admin::Job> Service::cancel(admin::JobId id) {
  admin::OrRefused<admin::Job> job;
  const Result<void> stored = store_.update([&](JobList& list) -> Result<void> {
    job = refusal(404, "The requested job does not exist");
    if (StoredJob* const found = list.find(id)) {
      jobs::cancel(*found, parts_.world.clock.wall());
      job = found->job;
    }
    return {};
  });
  return stored ? job : store_refusal(stored.error());
}

}  // namespace perdure::jobs

// Bulk jobs as the admin API shows them: one action on every invocation that matches a filter.
// engine/jobs stores and runs them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/admin/admin.h"
#include "engine/wire/codec.h"

namespace perdure::admin {

// The numbers of both enums are stored.
enum class Action : std::uint8_t { cancel, kill, pause, resume, restart, purge, purge_journal };
// It is no enumerator, because that would break the switch statements of existing programs.
inline constexpr Action retry_action{7};
enum class JobState : std::uint8_t { running, done, cancelled, failed };

std::string_view action_name(Action action);
std::string_view state_name(JobState state);

struct JobId {
  std::uint64_t high = 0, low = 0;  // a ULID
  static constexpr auto fields =
      wire::list(wire::field(1, "high", &JobId::high), wire::field(2, "low", &JobId::low));
  std::string text() const { return "job_" + wire::ulid_text({.high = high, .low = low}); }
  friend auto operator<=>(const JobId&, const JobId&) = default;
};

struct JobError {
  wire::InvocationId invocation;
  std::string message;
  static constexpr auto fields = wire::list(wire::field(1, "invocation", &JobError::invocation),
                                            wire::field(2, "message", &JobError::message));
};

inline constexpr std::uint64_t job_interval_us_min = 400, job_interval_us_max = 60'000'000;

// Any but the defaults need `wire::repairs`.
struct JobOptions {
  std::string deployment, from;  // as in the query of the action's route; empty: not given
  bool force = false;
  std::uint64_t interval_us = 0;  // between two actions; 0: the shortest
  friend bool operator==(const JobOptions&, const JobOptions&) = default;
  static constexpr auto fields = wire::list(
      wire::field(1, "deployment", &JobOptions::deployment),
      wire::field(2, "from", &JobOptions::from), wire::field(3, "force", &JobOptions::force),
      wire::field(4, "interval_us", &JobOptions::interval_us));
};

// Why the action was skipped or has failed for some invocations.
struct JobReason {
  std::string message;  // without the ids of invocations
  std::uint64_t count = 0;
  wire::InvocationId example;
  static constexpr auto fields = wire::list(wire::field(1, "message", &JobReason::message),
                                            wire::field(2, "count", &JobReason::count),
                                            wire::field(3, "example", &JobReason::example));
};

struct Job {
  JobId id;
  Action action = Action::cancel;
  std::string filter;  // a SQL condition on sys_invocation
  JobState state = JobState::running;
  WallTime created_at;
  std::optional<WallTime> finished_at;
  std::uint64_t matched = 0;  // when the job was created
  std::uint64_t succeeded = 0, skipped = 0, failed = 0;
  std::vector<JobError> errors;  // of the first invocations that failed
  std::string error;             // why the job has failed
  JobOptions options = {};
  std::vector<JobReason> reasons = {};  // the first few
  // The text of the authz::Permissions under which it selects invocations. Empty: unlimited. Any
  // other value needs `wire::limited_jobs`.
  std::string permissions = {};
  static constexpr auto fields = wire::list(
      wire::field(1, "id", &Job::id), wire::field(2, "action", &Job::action),
      wire::field(3, "filter", &Job::filter), wire::field(4, "state", &Job::state),
      wire::field(5, "created_at", &Job::created_at),
      wire::field(6, "finished_at", &Job::finished_at), wire::field(7, "matched", &Job::matched),
      wire::field(8, "succeeded", &Job::succeeded), wire::field(9, "skipped", &Job::skipped),
      wire::field(10, "failed", &Job::failed), wire::field(11, "errors", &Job::errors),
      wire::field(12, "error", &Job::error), wire::field(13, "options", &Job::options),
      wire::field(14, "reasons", &Job::reasons), wire::field(15, "permissions", &Job::permissions));
};

struct JobRequest {
  Action action = Action::cancel;
  std::string filter;
  std::string idempotency_key;  // empty: none
  JobOptions options = {};
  std::string permissions = {};  // as in Job
};

struct JobPreview {
  std::uint64_t matched = 0;
  std::vector<wire::InvocationId> sample;
  // What the action would do now to the first matches.
  std::uint64_t succeeded = 0, skipped = 0, failed = 0;
  std::vector<JobReason> reasons = {};
};

// All functions park.
class Jobs {
 public:
  virtual ~Jobs() = default;
  virtual OrRefused<JobPreview> preview(const JobRequest& request) = 0;
  virtual OrRefused<Job> create(const JobRequest& request) = 0;
  virtual OrRefused<std::vector<Job>> list() = 0;  // oldest first
  virtual OrRefused<Job> cancel(JobId id) = 0;
};

}  // namespace perdure::admin

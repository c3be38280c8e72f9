// The stored state of bulk jobs, and its transitions. This file has no I/O.
//
//                 begin_page                 finish_page
//     no page ──────────────► page ──► (act on each invocation) ──► no page
//        │                     ▲ │ resume_page: another runner found it unfinished
//        ▼ end                 └─┘
//     done, failed
//
// A job acts on an invocation at most once, whichever nodes fail. It stores a page of ids and one
// request time before it acts on them. Every runner derives the same request ids from these, and a
// partition applies a request id once. The cursor moves when the page is stored, so no later page
// repeats an id.
//
// A job that ends invocations defers those that others may wait for, or the waiters would start one
// after the other. Their ids are stored with the cursor that passes them, and make the last pages.
//
// A partition rejects a request whose time is more than ten minutes from its own. The page gets a
// new time only if no other runner has had it, because that runner may have been in time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/admin/jobs.h"

namespace perdure::jobs {

inline constexpr std::string_view jobs_key = "jobs";  // in the metadata store
inline constexpr std::size_t running_max = 4;
inline constexpr std::size_t kept_max = 20;  // including those that run
inline constexpr std::size_t deferred_max = 2000;
inline constexpr std::size_t errors_kept = 5, reasons_kept = 8;
inline constexpr std::size_t message_bytes_max = 300;

// A job visits invocations in the order of their creation, then of their ids as text.
struct Position {
  WallTime created_at;
  wire::InvocationId id;
  static constexpr auto fields = wire::list(wire::field(1, "created_at", &Position::created_at),
                                            wire::field(2, "id", &Position::id));
};

struct Page {
  std::vector<wire::InvocationId> ids;
  WallTime request_time;
  bool keeps_time = false;  // an earlier runner may have used it, or it was already replaced
  static constexpr auto fields = wire::list(wire::field(1, "ids", &Page::ids),
                                            wire::field(2, "request_time", &Page::request_time),
                                            wire::field(3, "keeps_time", &Page::keeps_time));
};

struct StoredJob {
  admin::Job job;
  std::uint64_t key_hash = 0;      // of the idempotency key; 0: none
  WallTime newest;                 // invocations that were created later are not part of the job
  std::optional<Position> cursor;  // the end of the latest page
  Page page;
  std::uint64_t step = 0;  // counts a runner's transitions, and so fences its predecessor
  std::vector<wire::InvocationId> deferred = {};  // needs `release_8`
  static constexpr auto fields = wire::list(
      wire::field(1, "job", &StoredJob::job), wire::field(2, "key_hash", &StoredJob::key_hash),
      wire::field(3, "newest", &StoredJob::newest), wire::field(4, "cursor", &StoredJob::cursor),
      wire::field(5, "page", &StoredJob::page), wire::field(6, "step", &StoredJob::step),
      wire::field(7, "deferred", &StoredJob::deferred));

  bool is_running() const { return job.state == admin::JobState::running; }
};

struct JobList {
  std::vector<StoredJob> jobs;  // oldest first
  static constexpr auto fields = wire::list(wire::field(1, "jobs", &JobList::jobs));

  StoredJob* find(admin::JobId id);
};

// What became of one invocation of a page.
struct Outcome {
  enum class Kind {
    succeeded,
    skipped,  // it is gone, or the action does not apply in its status
    failed,
    wrong_time,  // the partition rejected the request time, and has applied nothing of this runner
  };
  wire::InvocationId id;
  Kind kind = Kind::succeeded;
  std::string message;      // of `skipped` and `failed`
  WallTime partition_time;  // of `wrong_time`
};

Outcome::Kind outcome_of_status(int status);  // of the action's route
void count_reason(std::vector<admin::JobReason>& reasons, const Outcome& outcome);

// Returns the job that the list now has for this request, which is an earlier one if the
// idempotency key is known. Errors: conflict (that job differs), full (too many run).
Result<admin::Job> add(JobList& list, StoredJob added);

// An operator stops the job. Its runner may still report the page that it has begun.
void cancel(StoredJob& stored, WallTime now);

// The transitions of a runner, which last saw the job at `step`. Each returns false, and changes
// nothing, if another runner has moved the job on or the job does not allow it any more.
bool begin_page(StoredJob& stored, std::uint64_t step, std::vector<wire::InvocationId> ids,
                Position cursor, WallTime now, std::span<const wire::InvocationId> deferred = {});
bool begin_deferred_page(StoredJob& stored, std::uint64_t step, std::size_t size, WallTime now);
bool resume_page(StoredJob& stored, std::uint64_t step);
bool finish_page(StoredJob& stored, std::uint64_t step, std::span<const Outcome> outcomes);
// An empty `error` means that the job is done.
bool end(StoredJob& stored, std::uint64_t step, std::string_view error, WallTime now);

}  // namespace perdure::jobs

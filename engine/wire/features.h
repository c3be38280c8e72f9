// engine/wire/features.h
//
// What a release can do that an older one cannot, by number: a feature is a new kind of record,
// a new field that must not be lost, a new way to lay rows down.  Numbers rise, one a release
// that needs one, and are never given twice.
//
//     1   all that the first release does
//     2   births: an invocation is told from earlier ones of its name
//         fresh_signals: a named signal wakes its handler once
//         kept_results: a result counts while it is there, though its hour was dropped before
//     3   release_3: reads on followers, backups, bulk jobs, expiring promises, and a result's
//         content type and stack trace
//     4   release_4: the times of journal entries, the failures of attempts, the index of
//         completed invocations, and W3C tracestate
//     5   release_5: large payloads in rows of their own
//     6   release_6: scopes, flow control, schedules, state expiry, traffic splits, Kafka
//         subscriptions, and serverless deployments
//     7   release_7: a client's request is remembered if its invocation is removed early; write
//         marks and backup claims reveal old copies of a data directory
//     8   release_8: held queues of objects; permits by arrival, and withdrawn requests for them;
//         topic ids and complete marks; deferred invocations of jobs; traces of schedules; a
//         promise command removes an expired workflow
//     9   release_9: compressed payloads; scoped invocations that skip their lane; the index of
//         scoped state
//     10  release_10: the head starts of subscriptions, which only an import writes
//     11  all new formats of release 0.3.0. Each gets a constant below that is named for its
//         feature, as `births` is.
//     12  all new formats of release 0.4.0
//
//     a node starts ──► its entry says what its build knows
//     all of them know 2 ──► the nodes configuration says: 2 is in use   (membership/nodes.h)
//     a leader announces itself with 2 ──► from that record on 2 may be written there
//
// It never goes back.  A build that does not know what is in use is not let in; one that meets
// it in a log or in tables stops there and says so: nothing is misread.
#pragma once

#include <cstdint>

namespace perdure::wire {

inline constexpr std::uint32_t features_known = 12;  // by this build

// Those that somebody asks for, by name.
inline constexpr std::uint32_t release_1 = 1;
inline constexpr std::uint32_t births = 2;
inline constexpr std::uint32_t fresh_signals = 2;
inline constexpr std::uint32_t kept_results = 2;
inline constexpr std::uint32_t release_3 = 3;
inline constexpr std::uint32_t release_4 = 4;
inline constexpr std::uint32_t release_5 = 5;
inline constexpr std::uint32_t release_6 = 6;
inline constexpr std::uint32_t release_7 = 7;
inline constexpr std::uint32_t release_8 = 8;
inline constexpr std::uint32_t release_9 = 9;
inline constexpr std::uint32_t release_10 = 10;
inline constexpr std::uint32_t abridged_gossip = 11;  // membership/failure_detector.h
inline constexpr std::uint32_t schema_parts = 11;     // registry/schema_parts.h, packed_revisions.h
inline constexpr std::uint32_t row_indexes = 11;      // tables/live_index.h, tables/scoped_keys.h
inline constexpr std::uint32_t ordered_starts = 11;   // tables::Timer::arrival, tables::Times::due
inline constexpr std::uint32_t older_ids = 11;  // Schema::has_older_ids, which only an import sets
inline constexpr std::uint32_t invocation_labels = 12;  // labels.h, tables/labels.h
inline constexpr std::uint32_t invocation_hooks = 12;   // hooks.h
inline constexpr std::uint32_t repairs = 12;  // Retry, Repair, Retention::failure, options of jobs
inline constexpr std::uint32_t prompt_cancel = 12;   // A cancel ends a retry delay in a lane.
inline constexpr std::uint32_t kept_patches = 12;    // service_patch.h
inline constexpr std::uint32_t restore_window = 12;  // backup/window.h
inline constexpr std::uint32_t limited_jobs = 12;    // admin::Job::permissions

}  // namespace perdure::wire

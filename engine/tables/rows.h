// engine/tables/rows.h
//
// What the rows named in keys.h hold.  Each is a struct with a list of fields (codec.h):
// a number once used keeps its meaning for ever.
//
// The words of an invocation's life, and where each is kept:
//
//     Scheduled   live row                            timer row
//     Queued      live row, Active; the lock row of its object lists it as waiting
//     Running     live row, Active; the lock row says it holds, or its handler needs none
//     Suspended   live row                            it keeps the lock
//     Paused      live row                            it keeps the lock
//     Completed   ended row: where to look;  completed row: what came of it
//
// Queued and Running are told apart by the lock row alone, so that letting the next one
// in changes one row: the one that is in hand.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "engine/base/interval_set.h"
#include "engine/tables/flow.h"
#include "engine/tables/keys.h"
#include "engine/wire/command.h"

namespace perdure::tables {

inline constexpr std::uint64_t storage_version = 1;

// One for each partition: how far it is, and the marks by which records that were applied before,
// or are of an earlier leader, are told apart (processor/apply.cpp, fence()).
struct PartitionRow {
  Lsn applied;
  Epoch epoch;  // of the leader announced last
  NodeId leader;
  std::uint64_t incarnation = 0;  // of that leader's process
  std::uint64_t self_mark = 0;    // highest seq of its Self records
  std::uint64_t outbox_head = 1;  // lowest seq still there; the first ever is 1
  std::uint64_t outbox_next = 1;
  std::uint64_t storage = storage_version;
  WallTime requests_pruned;           // request rows before this are gone
  std::uint64_t dropped_buckets = 0;  // all below this one
  PartitionId partition;
  std::uint64_t partitions = 0;  // how many there are: decides who owns what
  std::uint32_t features = 0;    // that were announced: what only they may be in the rows
  // Of the index of completed invocations (index.h).
  std::uint64_t index_blocks = 0;  // the number of the last sealed block
  bool is_indexed = false;         // the index has all completed invocations
  std::string indexed_through;     // until then: the last `completed` key that was back-filled
  // Of large payloads (payloads.h).
  std::uint64_t payload_bytes_min = 0;  // as the leader announced it; 0: none is large
  std::uint64_t last_payload = 0;       // the highest number that was used
  std::uint64_t last_ticket = 0;        // of flow control (flow.h)
  std::uint64_t waiting = 0;            // the number of its waiting rows
  bool has_scopes = false;              // It has ever stored an invocation or state in a scope.
  std::uint64_t state_ttls = 0;         // the number of its `state_ttl` rows (state_ttl.h)
  WallTime last_removed_request = {};   // the latest `submitted_at` of a removed invocation
  // From this key on, the index of scoped state may lack rows (scoped_state.h). Empty: it lacks
  // none.
  std::string unindexed_state = {};
  // The rows before this key are in the indexes of live_index.h and scoped_keys.h.
  std::string indexed_before = {};
  // Of the `hooks` row (hooks.h).
  std::uint64_t hooks_digest = 0;   // 0: there is no hook
  std::uint64_t hooks_version = 0;  // of the schema that they came from
  bool has_deadlines = false;       // One of them reports overdue invocations.
  // 8 was the version of a schema.
  static constexpr auto fields =
      wire::list(wire::field(1, "applied", &PartitionRow::applied),
                 wire::field(2, "epoch", &PartitionRow::epoch),
                 wire::field(3, "leader", &PartitionRow::leader),
                 wire::field(4, "incarnation", &PartitionRow::incarnation),
                 wire::field(5, "self_mark", &PartitionRow::self_mark),
                 wire::field(6, "outbox_head", &PartitionRow::outbox_head),
                 wire::field(7, "outbox_next", &PartitionRow::outbox_next),
                 wire::field(9, "storage", &PartitionRow::storage),
                 wire::field(10, "requests_pruned", &PartitionRow::requests_pruned),
                 wire::field(11, "dropped_buckets", &PartitionRow::dropped_buckets),
                 wire::field(12, "partition", &PartitionRow::partition),
                 wire::field(13, "partitions", &PartitionRow::partitions),
                 wire::field(14, "features", &PartitionRow::features),
                 wire::field(15, "index_blocks", &PartitionRow::index_blocks),
                 wire::field(16, "is_indexed", &PartitionRow::is_indexed),
                 wire::field(17, "indexed_through", &PartitionRow::indexed_through),
                 wire::field(18, "payload_bytes_min", &PartitionRow::payload_bytes_min),
                 wire::field(19, "last_payload", &PartitionRow::last_payload),
                 wire::field(20, "last_ticket", &PartitionRow::last_ticket),
                 wire::field(30, "has_scopes", &PartitionRow::has_scopes),
                 wire::field(21, "waiting", &PartitionRow::waiting),
                 wire::field(25, "state_ttls", &PartitionRow::state_ttls),
                 wire::field(31, "last_removed_request", &PartitionRow::last_removed_request),
                 wire::field(32, "unindexed_state", &PartitionRow::unindexed_state),
                 wire::field(33, "indexed_before", &PartitionRow::indexed_before),
                 wire::field(34, "hooks_digest", &PartitionRow::hooks_digest),
                 wire::field(35, "hooks_version", &PartitionRow::hooks_version),
                 wire::field(36, "has_deadlines", &PartitionRow::has_deadlines));
};

struct Scheduled {
  WallTime due;
  std::uint64_t arrival = 0;  // as in its Timer
  static constexpr auto fields = wire::list(wire::field(1, "due", &Scheduled::due),
                                            wire::field(2, "arrival", &Scheduled::arrival));
};
struct Active {                 // queued or running: the lock row knows
  std::uint64_t queued_at = 0;  // its position in the lock row, if it ever waited there
  bool is_held = false;         // That position is in the row of its held queue instead.
  static constexpr auto fields = wire::list(wire::field(1, "queued_at", &Active::queued_at),
                                            wire::field(2, "is_held", &Active::is_held));
};
struct Suspended {
  wire::Future awaiting;
  static constexpr auto fields = wire::list(wire::field(1, "awaiting", &Suspended::awaiting));
};
struct Paused {
  std::optional<wire::Failure> last_failure;
  static constexpr auto fields = wire::list(wire::field(1, "last_failure", &Paused::last_failure));
};

struct NamedSignal {
  std::string name;
  bool failed = false;
  bool heard = false;  // it came before the last start, so the handler knows it
  static constexpr auto fields = wire::list(wire::field(1, "name", &NamedSignal::name),
                                            wire::field(2, "failed", &NamedSignal::failed),
                                            wire::field(3, "heard", &NamedSignal::heard));
};
struct OpenCall {  // whom a kill must follow
  wire::InvocationId callee;
  std::uint32_t completion_id = 0;
  static constexpr auto fields =
      wire::list(wire::field(1, "callee", &OpenCall::callee),
                 wire::field(2, "completion_id", &OpenCall::completion_id));
};
struct OpenSleep {  // whose timer goes when the invocation goes
  WallTime due;
  std::uint32_t completion_id = 0;
  static constexpr auto fields =
      wire::list(wire::field(1, "due", &OpenSleep::due),
                 wire::field(2, "completion_id", &OpenSleep::completion_id));
};

// What the journal has, so that nobody needs to read it to know.
struct JournalRow {
  std::uint32_t entries = 0;   // commands and notifications
  std::uint32_t commands = 0;  // the input is number 0
  std::uint32_t chunks = 0;    // full ones; the tail comes after them
  IntervalSet completions;     // notifications that are there, by completion id
  IntervalSet failures;        // those of them that are failures
  IntervalSet signals;         // by number; the cancel signal only since the last start
  IntervalSet failed_signals;
  std::vector<NamedSignal> named_signals;  // the last of each name
  std::string times = {};     // of the last entries, back to the last chunk (history.h)
  std::uint64_t events = 0;   // recorded so far; only some are kept (history.h)
  std::string payloads = {};  // the numbers of its payload rows (payloads.h), until it ends
  static constexpr auto fields = wire::list(
      wire::field(1, "entries", &JournalRow::entries),
      wire::field(2, "commands", &JournalRow::commands),
      wire::field(3, "chunks", &JournalRow::chunks),
      wire::field(4, "completions", &JournalRow::completions),
      wire::field(5, "failures", &JournalRow::failures),
      wire::field(6, "signals", &JournalRow::signals),
      wire::field(7, "failed_signals", &JournalRow::failed_signals),
      wire::field(8, "named_signals", &JournalRow::named_signals),
      wire::field(9, "times", &JournalRow::times), wire::field(10, "events", &JournalRow::events),
      wire::field(11, "payloads", &JournalRow::payloads));
};

// All times are of records.
struct Times {
  WallTime created, modified, scheduled, queued, running;
  WallTime due = {};  // of a delayed invocation, from `ordered_starts` on
  static constexpr auto fields = wire::list(
      wire::field(1, "created", &Times::created), wire::field(2, "modified", &Times::modified),
      wire::field(3, "scheduled", &Times::scheduled), wire::field(4, "queued", &Times::queued),
      wire::field(5, "running", &Times::running), wire::field(6, "due", &Times::due));
};

// For the hooks that report an invocation as overdue.
struct Deadline {
  WallTime next;                      // when its timer is due; 1970: it has none
  std::vector<std::string> reported;  // the hooks that have done so
  static constexpr auto fields = wire::list(wire::field(1, "next", &Deadline::next),
                                            wire::field(2, "reported", &Deadline::reported));
};

using Status = std::variant<std::monostate, Scheduled, Active, Suspended, Paused>;

struct InvocationRow {
  Status status;
  wire::Target target;
  wire::Retention retention;
  std::optional<wire::DeploymentId> deployment;  // pinned; absent: not yet
  std::uint32_t protocol_version = 0;
  std::optional<wire::InvocationId> invoked_by;
  std::optional<wire::Target> invoked_by_target;
  std::vector<wire::Waiter> waiters;  // invocations to be told the outcome
  JournalRow journal;
  std::vector<OpenCall> open_calls;
  std::vector<OpenSleep> open_sleeps;
  wire::Outcome output;  // of its Output entry; the outcome once it ends
  Times times;
  std::uint64_t random_seed = 0;
  std::optional<std::string> idempotency_key;
  std::string traceparent;
  Lsn born;     // of the record that began it; 0: before births were a feature
  Lsn resumed;  // of the last one by which it went on; 0: none, or the same
  std::optional<wire::InvocationId> restarted_from;
  std::optional<wire::OutputType> output_type;  // set when the handler ends with a value
  std::string stacktrace;                       // set when the last attempt fails for good
  // The payload row that has the value of `output`, which is then empty here; 0: there is none.
  std::uint64_t output_payload = 0;
  std::optional<FlowState> flow = {};  // absent: it has never been in a lane
  std::optional<wire::Trigger> trigger = {};
  std::vector<wire::InvocationId> slot_holders = {};  // as in wire::Invoke
  WallTime submitted_at = {};                         // the same; moves to the EndedRow
  std::vector<wire::KeyValue> labels = {};
  bool is_hook_work = false;  // as in wire::Invoke
  std::optional<Deadline> deadline = {};
  std::optional<wire::Repair> repair = {};
  static constexpr auto fields =
      wire::list(wire::one_of("status", &InvocationRow::status, 1, 2, 3, 4),
                 wire::field(5, "target", &InvocationRow::target),
                 wire::field(6, "retention", &InvocationRow::retention),
                 wire::field(7, "deployment", &InvocationRow::deployment),
                 wire::field(8, "protocol_version", &InvocationRow::protocol_version),
                 wire::field(9, "invoked_by", &InvocationRow::invoked_by),
                 wire::field(10, "invoked_by_target", &InvocationRow::invoked_by_target),
                 wire::field(11, "waiters", &InvocationRow::waiters),
                 wire::field(12, "journal", &InvocationRow::journal),
                 wire::field(13, "open_calls", &InvocationRow::open_calls),
                 wire::field(14, "open_sleeps", &InvocationRow::open_sleeps),
                 wire::one_of("output", &InvocationRow::output, 15, 16),
                 wire::field(17, "times", &InvocationRow::times),
                 wire::field(18, "random_seed", &InvocationRow::random_seed),
                 wire::field(19, "idempotency_key", &InvocationRow::idempotency_key),
                 wire::field(20, "traceparent", &InvocationRow::traceparent),
                 wire::field(21, "born", &InvocationRow::born),
                 wire::field(22, "resumed", &InvocationRow::resumed),
                 wire::field(23, "restarted_from", &InvocationRow::restarted_from),
                 wire::field(24, "output_type", &InvocationRow::output_type),
                 wire::field(25, "stacktrace", &InvocationRow::stacktrace),
                 wire::field(26, "output_payload", &InvocationRow::output_payload),
                 wire::field(27, "flow", &InvocationRow::flow),
                 wire::field(28, "trigger", &InvocationRow::trigger),
                 wire::field(30, "slot_holders", &InvocationRow::slot_holders),
                 wire::field(31, "submitted_at", &InvocationRow::submitted_at),
                 wire::field(32, "labels", &InvocationRow::labels),
                 wire::field(33, "is_hook_work", &InvocationRow::is_hook_work),
                 wire::field(34, "deadline", &InvocationRow::deadline),
                 wire::field(35, "repair", &InvocationRow::repair));
};

// Whether an attempt has stored anything.
inline bool has_run(const InvocationRow& row) {
  return row.deployment.has_value() || row.journal.commands > 1;
}
// Whether flow control keeps it from running, although it may be Active and hold its lock.
inline bool waits_in_flow(const InvocationRow& row) {
  return row.flow && row.flow->stage != FlowStage::running;
}

// Of a completed invocation, by id: where the rest is, and until when it counts.
struct EndedRow {
  WallTime kept_until;                    // its bucket is bucket_of(kept_until)
  std::optional<WallTime> journal_until;  // absent: the journal is gone
  std::uint32_t chunks = 0;               // of the journal, beside the tail
  std::optional<wire::Target> workflow;   // whose state and promises go with it
  std::uint64_t events = 0;               // as in JournalRow; 0 once the journal is gone
  std::uint64_t index_block = 0;          // that has its entry (index.h); 0: it has none yet
  std::string payloads = {};              // as in JournalRow; empty once the journal is gone
  std::uint64_t output_payload = 0;       // as in InvocationRow
  WallTime submitted_at = {};             // the same
  std::uint64_t random_seed = 0;          // the same, if `submitted_at` is set
  std::uint64_t scoped_key = 0;  // its hash in the index of scoped_keys.h; 0: it is not there
  std::vector<std::uint64_t> labels = {};  // their hashes in the index of labels.h
  static constexpr auto fields = wire::list(
      wire::field(1, "kept_until", &EndedRow::kept_until),
      wire::field(2, "journal_until", &EndedRow::journal_until),
      wire::field(3, "chunks", &EndedRow::chunks), wire::field(4, "workflow", &EndedRow::workflow),
      wire::field(5, "events", &EndedRow::events),
      wire::field(6, "index_block", &EndedRow::index_block),
      wire::field(7, "payloads", &EndedRow::payloads),
      wire::field(8, "output_payload", &EndedRow::output_payload),
      wire::field(9, "submitted_at", &EndedRow::submitted_at),
      wire::field(10, "random_seed", &EndedRow::random_seed),
      wire::field(11, "scoped_key", &EndedRow::scoped_key),
      wire::field(12, "labels", &EndedRow::labels));
};

// When a delayed invocation was to start, if that is known.
inline std::optional<WallTime> due_of(const InvocationRow& row) {
  if (const auto* scheduled = std::get_if<Scheduled>(&row.status)) return scheduled->due;
  return row.times.due == WallTime() ? std::nullopt : std::optional(row.times.due);
}

struct CompletedRow {
  InvocationRow invocation;  // as it was at its end; `output` is the outcome
  WallTime completed_at;
  WallTime kept_until;
  static constexpr auto fields =
      wire::list(wire::field(1, "invocation", &CompletedRow::invocation),
                 wire::field(2, "completed_at", &CompletedRow::completed_at),
                 wire::field(3, "kept_until", &CompletedRow::kept_until));
};

struct PromiseRow {
  wire::Outcome result;               // empty: open
  std::vector<wire::Waiter> waiters;  // while open
  std::optional<WallTime> expires;    // when its timer is due; absent: it has none
  static constexpr auto fields = wire::list(wire::one_of("result", &PromiseRow::result, 1, 2),
                                            wire::field(3, "waiters", &PromiseRow::waiters),
                                            wire::field(4, "expires", &PromiseRow::expires));
};

// The value of a timer of kind `promise`: the promise that expires.
struct PromiseTimerRow {
  wire::Target target;  // of the shared handler that created the promise
  std::string name;
  std::chrono::milliseconds retention{0};
  static constexpr auto fields =
      wire::list(wire::field(1, "target", &PromiseTimerRow::target),
                 wire::field(2, "name", &PromiseTimerRow::name),
                 wire::field(3, "retention", &PromiseTimerRow::retention));
};

struct OutboxRow {
  PartitionId to;
  wire::Command command;
  static constexpr auto fields = wire::list(wire::field(1, "to", &OutboxRow::to),
                                            wire::field(2, "command", &OutboxRow::command));
};

}  // namespace perdure::tables

WIRE_CODEC_ELSEWHERE(perdure::tables::PartitionRow);
WIRE_CODEC_ELSEWHERE(perdure::tables::InvocationRow);
WIRE_CODEC_ELSEWHERE(perdure::tables::CompletedRow);
WIRE_CODEC_ELSEWHERE(perdure::tables::OutboxRow);

// engine/wire/command.h
//
// What a record in a partition's log asks of the processor.  This list is the
// instruction set of the whole server: what is not here cannot become true.
//
// A record is a header (who says so, and when) and commands that are applied in order,
// all or none.  Several steps of one handler that arrive together are one record.
//
//     Header { at, producer }   Command   Command   …
//
// Producers, of three kinds (design section 1, law 3):
//
//     Self       the partition's leader: (epoch, seq); apply refuses what is not above
//                the mark, and everything of an epoch that is not the announced one
//     Source     another partition's outbox: (partition, seq); a high-water mark
//     Request    a stranger's request that has no name of its own: an id that is
//                remembered for a window of record time
//     none       what is idempotent by name: an Invoke carries its invocation's id
//
// command_kinds.h gives each command its number and feature level.  A record with a command
// this build does not know decodes to an empty Command, and the replica stops.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "engine/wire/command_kinds.h"
#include "engine/wire/flow_commands.h"
#include "engine/wire/hooks.h"
#include "engine/wire/invocation.h"
#include "engine/wire/kafka.h"
#include "engine/wire/schedule.h"
#include "engine/wire/state_ttl.h"

namespace perdure::wire {

// --- beginnings ---------------------------------------------------------------------

// What an invocation takes along of a completed one that is restarted as this.
struct Inherited {
  std::string journal;  // frames; the input first, every command with its completions
  std::optional<DeploymentId> deployment;  // absent: whatever is newest when it begins
  std::uint32_t protocol_version = 0;      // with it
  static constexpr auto fields =
      list(field(1, "journal", &Inherited::journal), field(2, "deployment", &Inherited::deployment),
           field(3, "protocol_version", &Inherited::protocol_version));
};

// Somebody wants a handler to run.  Known id: nothing new starts, the waiter is added.
struct Invoke {
  InvocationId id;
  Target target;
  std::vector<KeyValue> headers;
  std::string input;
  std::optional<Waiter> waiter;            // the caller, when it is an invocation
  std::optional<InvocationId> invoked_by;  // absent: an ingress request
  std::optional<Target> invoked_by_target;
  std::optional<WallTime> due;  // not before; absent: now
  Retention retention;
  std::optional<std::string> idempotency_key;
  std::uint64_t random_seed = 0;
  std::string traceparent;
  std::optional<Inherited> inherited;  // then it has no headers and no input of its own
  std::optional<InvocationId> restarted_from;
  std::optional<Trigger> trigger = {};
  // The nearest of those who wait for it, through calls, and had a slot of flow control then.
  std::vector<InvocationId> slot_holders = {};
  // When the ingress first submitted it, if its record has no request id; otherwise 1970. It is
  // ignored below `release_7` (engine/processor/requests.h).
  WallTime submitted_at = {};
  std::vector<KeyValue> labels = {};  // ignored below `invocation_labels`
  bool is_hook_work = false;          // A hook started it, or one of its callers.
  // It has no effect unless `restarted_from` is completed and was not restarted. Needs `repairs`.
  bool is_only_restart = false;
  static constexpr auto fields = list(
      field(1, "id", &Invoke::id), field(2, "target", &Invoke::target),
      field(3, "headers", &Invoke::headers), field(4, "input", &Invoke::input),
      field(5, "waiter", &Invoke::waiter), field(6, "invoked_by", &Invoke::invoked_by),
      field(7, "invoked_by_target", &Invoke::invoked_by_target), field(8, "due", &Invoke::due),
      field(9, "retention", &Invoke::retention),
      field(10, "idempotency_key", &Invoke::idempotency_key),
      field(11, "random_seed", &Invoke::random_seed),
      field(12, "traceparent", &Invoke::traceparent), field(13, "inherited", &Invoke::inherited),
      field(14, "restarted_from", &Invoke::restarted_from), field(15, "trigger", &Invoke::trigger),
      field(17, "slot_holders", &Invoke::slot_holders),
      field(18, "submitted_at", &Invoke::submitted_at), field(19, "labels", &Invoke::labels),
      field(20, "is_hook_work", &Invoke::is_hook_work),
      field(21, "is_only_restart", &Invoke::is_only_restart));
};

// --- steps of a running handler, proposed by the leader's invoker --------------------

// Which deployment and protocol version serve it from now on; before its first entry.
struct Pin {
  InvocationId id;
  DeploymentId deployment;
  std::uint32_t protocol_version = 0;
  static constexpr auto fields =
      list(field(1, "id", &Pin::id), field(2, "deployment", &Pin::deployment),
           field(3, "protocol_version", &Pin::protocol_version));
};

// Whom a Call or OneWayCall entry calls, resolved by the leader that proposed it.
struct Callee {
  InvocationId id;
  Target target;
  Retention retention;
  std::uint64_t random_seed = 0;
  std::vector<KeyValue> labels = {};  // without those that it inherits
  static constexpr auto fields =
      list(field(1, "id", &Callee::id), field(2, "target", &Callee::target),
           field(3, "retention", &Callee::retention), field(4, "random_seed", &Callee::random_seed),
           field(5, "labels", &Callee::labels));
};

// One command of the handler, as it came off the stream.
struct Entry {
  InvocationId id;
  MessageType type = MessageType::output_command;
  std::string payload;
  std::optional<Callee> callee;  // for Call, OneWayCall
  static constexpr auto fields =
      list(field(1, "id", &Entry::id), field(2, "type", &Entry::type),
           field(3, "payload", &Entry::payload), field(4, "callee", &Entry::callee));
};

// The result of a `run` closure.
struct CompleteRun {
  InvocationId id;
  std::uint32_t completion_id = 0;
  Outcome result;
  static constexpr auto fields =
      list(field(1, "id", &CompleteRun::id), field(2, "completion_id", &CompleteRun::completion_id),
           one_of("result", &CompleteRun::result, 14, 15));
};

// The attempt has ended, waiting.  If what it waits for is already there, it goes on.
struct Suspend {
  InvocationId id;
  Future awaiting;
  static constexpr auto fields =
      list(field(1, "id", &Suspend::id), field(2, "awaiting", &Suspend::awaiting));
};

// The handler is done: its Output entry is the result.
struct End {
  InvocationId id;
  std::optional<OutputType> output_type;
  static constexpr auto fields =
      list(field(1, "id", &End::id), field(2, "output_type", &End::output_type));
};

// Why an attempt failed, as the invocation's history keeps it.
struct AttemptError {
  std::uint32_t code = 0;
  std::string message, stacktrace;
  std::string restate_code;  // such as "RT0007", or empty
  // The journal command that the failure relates to, as far as the handler reported it.
  std::optional<std::uint32_t> command_index;
  std::optional<std::string> command_name;
  std::optional<MessageType> command_type;
  static constexpr auto fields =
      list(field(1, "code", &AttemptError::code), field(2, "message", &AttemptError::message),
           field(3, "stacktrace", &AttemptError::stacktrace),
           field(4, "restate_code", &AttemptError::restate_code),
           field(5, "command_index", &AttemptError::command_index),
           field(6, "command_name", &AttemptError::command_name),
           field(7, "command_type", &AttemptError::command_type));
};

// An attempt failed. This only adds to the invocation's history. Needs `release_4`.
struct RecordFailure {
  InvocationId id;
  AttemptError error;
  static constexpr auto fields =
      list(field(1, "id", &RecordFailure::id), field(2, "error", &RecordFailure::error));
};

// Attempts stop until somebody resumes it.
struct Pause {
  InvocationId id;
  std::optional<Failure> last_failure;     // absent: a person asked
  std::optional<AttemptError> error = {};  // the details of `last_failure`; needs `release_4`
  static constexpr auto fields =
      list(field(1, "id", &Pause::id), field(2, "last_failure", &Pause::last_failure),
           field(3, "error", &Pause::error));
};

// The invocation ends with this failure now (retries exhausted with on-max-attempts kill,
// or the handler said FAIL).
struct Fail {
  InvocationId id;
  Failure failure;
  std::string stacktrace;  // of the last attempt, as the SDK reported it
  static constexpr auto fields =
      list(field(1, "id", &Fail::id), field(2, "failure", &Fail::failure),
           field(3, "stacktrace", &Fail::stacktrace));
};

// --- what happens to it from outside --------------------------------------------------

// Something it awaited of another invocation has come.
struct Respond {
  Waiter to;
  NotificationResult result;
  static constexpr auto fields =
      list(field(1, "to", &Respond::to), one_of("result", &Respond::result, 4, 5, 6, 16, 17));
};

struct Signal {
  InvocationId id;
  std::variant<std::monostate, std::uint32_t, std::string> signal;  // by number or by name
  std::variant<std::monostate, Void, Value, Failure> result;
  static constexpr auto fields =
      list(field(1, "id", &Signal::id), one_of("signal", &Signal::signal, 2, 3),
           one_of("result", &Signal::result, 4, 5, 6));
};

struct Cancel {
  InvocationId id;
  static constexpr auto fields = list(field(1, "id", &Cancel::id));
};

struct Kill {
  InvocationId id;
  static constexpr auto fields = list(field(1, "id", &Kill::id));
};

struct Resume {
  InvocationId id;
  std::optional<DeploymentId> deployment;  // moves it there; absent: where it is pinned
  static constexpr auto fields =
      list(field(1, "id", &Resume::id), field(2, "deployment", &Resume::deployment));
};

// The value of a state entry, by its hash. Absent: there is no such entry.
struct StateDigest {
  std::string key;
  std::optional<std::uint64_t> hash;
  friend bool operator==(const StateDigest&, const StateDigest&) = default;
  static constexpr auto fields =
      list(field(1, "key", &StateDigest::key), field(2, "hash", &StateDigest::hash));
};

// A command in the journal of a Retry that has no result, and that the server carries out again.
struct Reopened {
  Entry entry;
  bool awaits_callee = false;  // It is a call whose callee exists, so only its result is requested.
  std::string callee_retry = {};  // With `awaits_callee`: an encoded Retry, if it has failed.
  static constexpr auto fields =
      list(field(1, "entry", &Reopened::entry), field(2, "awaits_callee", &Reopened::awaits_callee),
           field(3, "callee_retry", &Reopened::callee_retry));
};

// A failed invocation runs again under its id, with a part of its journal. It has no effect unless
// all that it was planned from still holds (docs/design/processor.md#retry-in-place).
struct Retry {
  InvocationId id;
  Lsn born;                                // of the generation that failed
  std::uint64_t token = 0;                 // lets the sender see whether it took effect
  std::string journal;                     // frames
  std::optional<DeploymentId> deployment;  // absent: where it is pinned
  std::vector<Reopened> reopened;
  std::vector<StateDigest> state;               // what its object must have
  std::optional<std::uint64_t> state_keys;      // the same, for the set of keys (journal_steps.h)
  AttemptError failure;                         // for its history
  std::vector<std::uint64_t> entry_times = {};  // of `journal`, in ms since 1970; 0: unknown
  // Set if it is retried with its caller, which gets the old result if this has no effect.
  std::optional<Waiter> caller = {};
  bool may_be_consumed = false;  // The operator accepts that others have received its failure.
  static constexpr auto fields = list(
      field(1, "id", &Retry::id), field(2, "born", &Retry::born), field(3, "token", &Retry::token),
      field(4, "journal", &Retry::journal), field(5, "deployment", &Retry::deployment),
      field(6, "reopened", &Retry::reopened), field(7, "state", &Retry::state),
      field(8, "state_keys", &Retry::state_keys), field(9, "failure", &Retry::failure),
      field(10, "entry_times", &Retry::entry_times), field(11, "caller", &Retry::caller),
      field(12, "may_be_consumed", &Retry::may_be_consumed));

  // If so, an exclusive handler must get its object at once, without waiting in the queue.
  bool depends_on_object() const { return !state.empty() || state_keys || !reopened.empty(); }
};

// Answer a waiter with the outcome of this invocation, now or when it has one.
struct Attach {
  InvocationId id;
  Waiter waiter;
  bool only_if_ready = false;  // GetInvocationOutput: Void when there is none yet
  static constexpr auto fields =
      list(field(1, "id", &Attach::id), field(2, "waiter", &Attach::waiter),
           field(3, "only_if_ready", &Attach::only_if_ready));
};

// Completed invocations whose retention is over, or that somebody wants gone.
struct Purge {
  std::vector<InvocationId> ids;
  bool journal_only = false;
  // What expired in this hour since 1970 or before it is dropped whole; 0: nothing is.
  std::uint32_t hours_through = 0;
  // Numbers of payload rows that expired in `payload_hour` (tables/payloads.h). Needs `release_5`.
  IntervalSet payloads = {};
  std::uint32_t payload_hour = 0;
  static constexpr auto fields =
      list(field(1, "ids", &Purge::ids), field(2, "journal_only", &Purge::journal_only),
           field(3, "hours_through", &Purge::hours_through), field(4, "payloads", &Purge::payloads),
           field(5, "payload_hour", &Purge::payload_hour));
};

// Replaces the whole state of one object; queued behind its running invocation.
struct PatchState {
  Target target;  // service and key
  std::vector<KeyValue> state;
  std::string expected_version;  // empty: whatever it is; else a mismatch drops the patch
  static constexpr auto fields =
      list(field(1, "target", &PatchState::target), field(2, "state", &PatchState::state),
           field(3, "expected_version", &PatchState::expected_version));
};

// --- the partition's own housekeeping --------------------------------------------------

enum class TimerKind : std::uint8_t {
  start = 0,    // a delayed invocation is due
  sleep = 1,    // a Sleep entry's completion is due
  promise = 2,  // a promise expires, unless its workflow has started
  retry = 3,    // an invocation that gave up its slot after a failure joins its lane again
};
// An invocation becomes overdue. It is no enumerator, for the reason given at `hook_trigger`.
inline constexpr TimerKind overdue_timer{4};
// A timer that the table holds is due.  No row, no effect.
struct Fire {
  WallTime due;
  TimerKind kind = TimerKind::start;  // as it is read when it was left out: the zero
  InvocationId id;
  std::uint32_t completion_id = 0;
  std::uint64_t arrival = 0;  // as in tables::Timer
  static constexpr auto fields =
      list(field(1, "due", &Fire::due), field(2, "kind", &Fire::kind), field(3, "id", &Fire::id),
           field(4, "completion_id", &Fire::completion_id), field(5, "arrival", &Fire::arrival));
};

// Everything in the outbox up to here is committed where it went.
struct TruncateOutbox {
  std::uint64_t through = 0;
  static constexpr auto fields = list(field(1, "through", &TruncateOutbox::through));
};

// Moves the tail of the index of completed invocations into blocks (tables/index.h). It takes
// effect only as the single command of a leader's record. Needs `release_4`.
struct SealIndex {
  std::vector<InvocationId> older;  // completed before the index existed; they are added first
  std::string filled_through;       // if set, all `completed` rows up to this key are indexed now
  bool is_filled = false;           // all `completed` rows are indexed now
  static constexpr auto fields = list(field(1, "older", &SealIndex::older),
                                      field(2, "filled_through", &SealIndex::filled_through),
                                      field(3, "is_filled", &SealIndex::is_filled));
};

// Adds state from before `release_9` to the index of scoped state (tables/scoped_state.h).
struct IndexScopedState {
  std::vector<std::string> keys;  // of state rows; those that are gone are skipped
  std::string resume_at;          // The search goes on at this key. Empty: it is finished.
  static constexpr auto fields = list(field(1, "keys", &IndexScopedState::keys),
                                      field(2, "resume_at", &IndexScopedState::resume_at));
};

// Adds the rows of one kind in [from, to) to the indexes of tables/live_index.h and
// tables/scoped_keys.h. It has no effect unless the back-fill stands at `from`.
struct IndexRows {
  std::string from, to;
  static constexpr auto fields =
      list(field(1, "from", &IndexRows::from), field(2, "to", &IndexRows::to));
};

// A node begins to lead.  From here on only records of this epoch's Self count, and what a
// record may hold is what these features are.
struct AnnounceLeader {
  Epoch epoch;
  NodeId node;
  std::uint64_t incarnation = 0;
  std::uint32_t features = 0;  // wire/features.h
  // From this size on, a journal entry's payload gets a row of its own; 0: none does. Needs
  // `release_5`.
  std::uint64_t payload_bytes_min = 0;
  static constexpr auto fields =
      list(field(1, "epoch", &AnnounceLeader::epoch), field(2, "node", &AnnounceLeader::node),
           field(3, "incarnation", &AnnounceLeader::incarnation),
           field(4, "features", &AnnounceLeader::features),
           field(5, "payload_bytes_min", &AnnounceLeader::payload_bytes_min));
};

#define PERDURE_ALTERNATIVE(name, number, level) , name
using CommandVariant = std::variant<std::monostate PERDURE_COMMANDS(PERDURE_ALTERNATIVE)>;
#undef PERDURE_ALTERNATIVE

// A CommandVariant whose constructors, assignments and destructor are compiled once. Inline, they
// are half of all functions that the compiler instantiates for a file that handles a command.
class CommandBody : public CommandVariant {
 public:
  CommandBody() noexcept;
  CommandBody(std::monostate) noexcept;
  CommandBody(CommandVariant other) noexcept;
#define PERDURE_CONSTRUCTORS(name, number, level) \
  CommandBody(const name&);                       \
  CommandBody(name&&) noexcept;
  PERDURE_COMMANDS(PERDURE_CONSTRUCTORS)
#undef PERDURE_CONSTRUCTORS
  CommandBody(const CommandBody&);
  CommandBody(CommandBody&&) noexcept;
  CommandBody& operator=(const CommandBody&);
  CommandBody& operator=(CommandBody&&) noexcept;
  ~CommandBody();
};

}  // namespace perdure::wire

template <>
struct std::variant_size<perdure::wire::CommandBody> : variant_size<perdure::wire::CommandVariant> {
};
template <std::size_t index>
struct std::variant_alternative<index, perdure::wire::CommandBody>
    : variant_alternative<index, perdure::wire::CommandVariant> {};

namespace perdure::wire {

struct Command {
  CommandBody body;
#define PERDURE_NUMBER(name, number, level) , number
  static constexpr auto fields =
      list(one_of("is", &Command::body PERDURE_COMMANDS(PERDURE_NUMBER)));
#undef PERDURE_NUMBER
};

std::string_view name_of(const Command&);  // "Invoke"

// The feature level that a partition must use before it may apply `command`: that of its kind, or
// that of a field which an older release would drop although the command's effect depends on it.
std::uint32_t feature_level_of(const Command& command);

struct SelfProducer {
  Epoch epoch;
  std::uint64_t seq = 0;
  Lsn applied;  // by the leader when it proposed this: it knew of no life that began later
  static constexpr auto fields =
      list(field(1, "epoch", &SelfProducer::epoch), field(2, "seq", &SelfProducer::seq),
           field(3, "applied", &SelfProducer::applied));
};
struct SourceProducer {
  PartitionId partition;
  std::uint64_t seq = 0;  // of the last outbox message in the record
  // One for each command of the record, rising; empty when it holds one message only.
  // A sender that starts anew may cut its outbox into other records than the last one
  // did, so what was applied already is skipped command by command.
  std::vector<std::uint64_t> seqs;
  static constexpr auto fields =
      list(field(1, "partition", &SourceProducer::partition), field(2, "seq", &SourceProducer::seq),
           field(3, "seqs", &SourceProducer::seqs));
};
struct RequestProducer {
  Uuid id() const { return {.high = high, .low = low}; }
  std::uint64_t high = 0, low = 0;
  WallTime first_attempt;
  static constexpr auto fields =
      list(field(1, "high", &RequestProducer::high), field(2, "low", &RequestProducer::low),
           field(3, "first_attempt", &RequestProducer::first_attempt));
};

// The payload of a command in LZ4's block format (compression.h).
struct CompressedPayload {
  std::uint32_t command = 0;  // its position in the record
  std::uint32_t size = 0;     // before compression
  std::string block;
  static constexpr auto fields = list(field(1, "command", &CompressedPayload::command),
                                      field(2, "size", &CompressedPayload::size),
                                      field(3, "block", &CompressedPayload::block));
};

// Protobuf messages concatenate, so bytes of a Record without its `at`, made where the
// request came in, become the whole record when the leader appends its stamp:
//     record bytes = bytes ‖ encode(Stamp{at})
struct Record {
  WallTime at;  // the leader's wall clock when it appended; the only time apply knows
  std::variant<std::monostate, SelfProducer, SourceProducer, RequestProducer> producer;
  std::vector<Command> commands;
  // Only the leader adds these two, from `release_9` on.
  std::vector<CompressedPayload> compressed = {};  // in the order of the commands
  std::optional<FreeSlot> free_slot = {};
  static constexpr auto fields =
      list(field(1, "at", &Record::at), one_of("producer", &Record::producer, 2, 3, 4),
           field(5, "commands", &Record::commands), field(6, "compressed", &Record::compressed),
           field(7, "free_slot", &Record::free_slot));
};
struct Stamp {
  WallTime at;
  std::optional<FreeSlot> free_slot = {};
  static constexpr auto fields =
      list(field(1, "at", &Stamp::at), field(7, "free_slot", &Stamp::free_slot));
};

}  // namespace perdure::wire

WIRE_CODEC_ELSEWHERE(perdure::wire::Command);
WIRE_CODEC_ELSEWHERE(perdure::wire::Record);

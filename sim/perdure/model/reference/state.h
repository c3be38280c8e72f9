// What the reference model (model.h) knows of one partition. It is all in memory, in the plainest
// form, and has none of the engine's chunks, payload rows, hour buckets or indexes.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "engine/wire/command.h"

namespace perdure::sim::reference {

using Id = wire::InvocationId;

enum class Status { scheduled, active, suspended, paused };

// `unlimited`: the invocation has never been subject to flow control.
enum class Slot { unlimited, idle, waiting, requesting, running, backing_off };

struct JournalEntry {
  wire::MessageType type = wire::MessageType::input_command;
  std::string payload;
};

struct NamedSignal {
  bool has_failed = false;
  bool is_new = true;  // It has arrived since the invocation last resumed.
};

struct Invocation {
  wire::Invoke request;
  Lsn born, resumed;
  std::uint64_t admission = 0;  // rises within a partition
  WallTime created;
  Status status = Status::active;
  wire::Future awaiting;  // while suspended
  std::optional<wire::DeploymentId> deployment;
  std::uint32_t protocol_version = 0;

  std::vector<JournalEntry> journal;
  std::uint32_t commands = 0;
  std::map<std::uint32_t, bool> completions, signals;  // true: it is a failure
  std::map<std::string, NamedSignal> named_signals;
  wire::Outcome output;

  std::vector<wire::Waiter> waiters;
  std::vector<std::pair<std::uint32_t, Id>> open_calls;  // with their completion ids

  Slot slot = Slot::unlimited;
  std::uint64_t ticket = 0;
  WallTime in_lane_since;
  bool has_had_slot = false, has_permit = false;

  bool forgets_due = false;  // once it starts, because it is older than `ordered_starts`
  std::optional<wire::Repair> repair;
  std::optional<wire::Failure> pause_failure;  // while paused
  std::set<std::string> overdue_for;           // the hooks that have reported that

  const Id& id() const { return request.id; }
  const wire::Target& target() const { return request.target; }
  bool has_stored_step() const { return deployment.has_value() || commands > 1; }
  bool lacks_slot() const { return slot != Slot::unlimited && slot != Slot::running; }
};

// A completed invocation. The sweep of an hour may remove its result or journal before its id.
struct Retained {
  Invocation invocation;
  WallTime until;
  std::optional<WallTime> journal_until;  // absent: purged, or never retained
  bool is_result_swept = false, is_journal_swept = false;
};

struct ObjectName {
  std::string scope, service, key;
  friend auto operator<=>(const ObjectName&, const ObjectName&) = default;
};

inline ObjectName object_of(const wire::Target& target) {
  return {.scope = target.scope, .service = target.service, .key = target.key};
}

struct Promise {
  wire::Outcome result;
  std::vector<wire::Waiter> waiters;
  std::optional<WallTime> expires;
};

using ObjectState = std::map<std::string, std::string>;

// A virtual object or a workflow.
struct Object {
  ObjectState state;
  std::map<std::string, Promise> promises;
  std::optional<Id> holder;
  std::deque<std::variant<Id, wire::PatchState>> queue;
  std::map<std::string, std::deque<Id>> held_queues;  // by limit key; none is empty
  std::optional<WallTime> last_used;                  // while its time to live is running
};

struct Timer {
  WallTime due;
  wire::TimerKind kind = wire::TimerKind::sleep;
  Id id;
  std::uint32_t completion_id = 0;
  std::uint64_t arrival = 0;
  friend auto operator<=>(const Timer&, const Timer&) = default;
};

// What a timer of the kind `promise` removes. It is empty for the other kinds.
struct ExpiringPromise {
  ObjectName workflow;
  std::string name;
  std::chrono::milliseconds retention{0};
};

struct OutgoingMessage {
  PartitionId to;
  wire::Command command;
};

struct Permit {
  wire::RequestPermit request;
  bool is_granted = false;
  Lsn received;
};

struct Schedule {
  wire::ScheduleRow progress;
  wire::SchedulePayload payload;
  std::optional<WallTime> last_started;  // a tick, not a trigger
};

struct TimeToLive {
  wire::StateTtl setting;
  WallTime enabled_at;
  bool is_searching = true;  // for the objects that had state before
};

struct State {
  std::map<Id, Invocation> live;
  std::map<Id, Retained> retained;
  std::map<ObjectName, Object> objects;
  std::map<Timer, ExpiringPromise> timers;
  std::map<std::uint64_t, OutgoingMessage> outbox;
  std::map<std::pair<Id, std::uint64_t>, Permit> permits;  // by holder and ticket
  std::map<std::string, std::uint64_t> rates;
  std::map<Id, Schedule> schedules;
  std::map<std::pair<std::string, std::uint32_t>, wire::TopicMark> topic_marks;
  std::set<std::string> deleted_subscriptions;
  std::map<std::string, TimeToLive> times_to_live;  // by service
  std::vector<wire::Hook> hooks;
  std::string deadline_search_at;
};

struct Arrival {
  wire::Invoke request;
  bool is_new = false;  // false: an invocation with that id was live or retained
};

// What the last record did.
struct Effects {
  bool is_applied = false;
  std::vector<Arrival> arrivals;
  std::vector<Invocation> completed;
  std::vector<Invocation> retried;  // as they begin again
  // These may have changed.
  std::set<Id> invocations;
  std::set<ObjectName> objects;
  std::set<Timer> timers;
  std::set<std::uint64_t> messages;
  // Why no correct leader could have written the record. Empty if one could.
  std::string violation;
};

}  // namespace perdure::sim::reference

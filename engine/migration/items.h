// The contents of a cluster as a sequence of items that knows no partitions. Each item is one line
// of an export (docs/user/export-format.md).
//
//     rows of N partitions ── exporter.h ─┐           ┌─► parts.h ─► a folder or a bucket
//                                         ├─► items ──┤
//     Restate's APIs ──── net/migration ──┘           └─► importer.h ─► rows of M partitions
//
// The names of the fields, here and in the structs that these contain, are a stored format.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "engine/tables/history.h"
#include "engine/tables/rows.h"
#include "engine/tables/state_ttl.h"
#include "engine/wire/schema.h"
#include "engine/wire/scope.h"

namespace perdure::migration {

// The first item.
struct Cluster {
  WallTime at;
  Lsn generation;  // No `born` or `revision` is higher. The new logs begin above it.
  wire::Schema schema;
  static constexpr auto fields = wire::list(wire::field(1, "at", &Cluster::at),
                                            wire::field(2, "generation", &Cluster::generation),
                                            wire::field(3, "schema", &Cluster::schema));
};

struct Entry {
  wire::MessageType type = wire::MessageType::input_command;
  std::optional<WallTime> at;
  std::string payload;  // as in the service protocol
  static constexpr auto fields =
      wire::list(wire::field(1, "type", &Entry::type), wire::field(2, "at", &Entry::at),
                 wire::field(3, "payload", &Entry::payload));
};

struct Completion {
  WallTime kept_until;
  std::optional<WallTime> journal_until;  // absent: it has no entries
  static constexpr auto fields =
      wire::list(wire::field(1, "kept_until", &Completion::kept_until),
                 wire::field(2, "journal_until", &Completion::journal_until));
};

struct Invocation {
  wire::InvocationId id;
  tables::InvocationRow row;  // without the fields that say where something is stored
  std::optional<Completion> completed;
  std::vector<tables::EventRow> events;
  std::vector<Entry> entries;
  static constexpr auto fields =
      wire::list(wire::field(1, "id", &Invocation::id), wire::field(2, "details", &Invocation::row),
                 wire::field(3, "completed", &Invocation::completed),
                 wire::field(4, "events", &Invocation::events),
                 wire::field(5, "entries", &Invocation::entries));
};

// The next invocation in its lane of flow control.
struct Turn {
  wire::InvocationId id;
  static constexpr auto fields = wire::list(wire::field(1, "id", &Turn::id));
};

struct Object {
  std::string scope, service, key;
  static constexpr auto fields =
      wire::list(wire::field(1, "scope", &Object::scope),
                 wire::field(2, "service", &Object::service), wire::field(3, "key", &Object::key));

  static Object of(const tables::ObjectName& name) {
    return {std::string(name.scope), std::string(name.service), std::string(name.key)};
  }
  tables::ObjectName name() const {
    return {wire::partition_key_of(scope, key), service, key, scope};
  }
};

struct Lock {
  Object object;
  std::optional<std::string> limit_key;  // If set, this is a held queue, and `holder` its head.
  wire::InvocationId holder;
  WallTime since;
  static constexpr auto fields = wire::list(
      wire::field(1, "object", &Lock::object), wire::field(2, "limit_key", &Lock::limit_key),
      wire::field(3, "holder", &Lock::holder), wire::field(4, "since", &Lock::since));
};

// The next that waits for the preceding Lock. It has one of the two.
struct Queued {
  std::optional<wire::InvocationId> id;
  std::optional<wire::PatchState> patch;
  static constexpr auto fields =
      wire::list(wire::field(1, "id", &Queued::id), wire::field(2, "patch", &Queued::patch));
};

struct State {
  Object object;
  std::string name, value;
  static constexpr auto fields =
      wire::list(wire::field(1, "object", &State::object), wire::field(2, "name", &State::name),
                 wire::field(3, "value", &State::value));
};

struct Promise {
  Object object;
  std::string name;
  tables::PromiseRow row;
  static constexpr auto fields =
      wire::list(wire::field(1, "object", &Promise::object), wire::field(2, "name", &Promise::name),
                 wire::field(3, "details", &Promise::row));
};

struct PromiseExpiry {
  WallTime due;
  wire::InvocationId id;  // of the handler that wrote the promise
  std::uint32_t completion_id = 0;
  tables::PromiseTimerRow row;
  static constexpr auto fields = wire::list(
      wire::field(1, "due", &PromiseExpiry::due), wire::field(2, "id", &PromiseExpiry::id),
      wire::field(3, "completion_id", &PromiseExpiry::completion_id),
      wire::field(4, "details", &PromiseExpiry::row));
};

struct StateExpiry {
  std::string service;
  WallTime enabled_at;
  bool is_searching = false;  // Some objects that have state may lack a LastUse.
  std::uint64_t expired = 0;
  static constexpr auto fields =
      wire::list(wire::field(1, "service", &StateExpiry::service),
                 wire::field(2, "enabled_at", &StateExpiry::enabled_at),
                 wire::field(3, "is_searching", &StateExpiry::is_searching),
                 wire::field(4, "expired", &StateExpiry::expired));
};

struct LastUse {
  Object object;
  WallTime at;
  static constexpr auto fields =
      wire::list(wire::field(1, "object", &LastUse::object), wire::field(2, "at", &LastUse::at));
};

struct Schedule {
  wire::ScheduleRow row;
  wire::SchedulePayload payload;
  static constexpr auto fields = wire::list(wire::field(1, "details", &Schedule::row),
                                            wire::field(2, "payload", &Schedule::payload));
};

struct TopicPosition {
  std::string subscription;
  std::uint32_t partition = 0;  // of the topic
  wire::TopicMark mark;
  static constexpr auto fields =
      wire::list(wire::field(1, "subscription", &TopicPosition::subscription),
                 wire::field(2, "partition", &TopicPosition::partition),
                 wire::field(3, "mark", &TopicPosition::mark));
};

// Something of the source that is not carried over, or not whole.
struct Omission {
  std::string id, why;
  static constexpr auto fields =
      wire::list(wire::field(1, "id", &Omission::id), wire::field(2, "why", &Omission::why));
};

// The last item.
struct End {
  static constexpr auto fields = wire::list();
};

// An Entry continues the journal of the preceding Invocation. An invocation comes before every
// Turn, Lock and Queued that names it.
using Item = std::variant<std::monostate, Cluster, Invocation, Entry, Turn, Lock, Queued, State,
                          Promise, PromiseExpiry, StateExpiry, LastUse, wire::MarkRate, Schedule,
                          TopicPosition, Omission, End>;

using Sink = std::function<Result<void>(Item)>;  // may park

// An Invocation has entries up to about this size, and the others follow it as items.
inline constexpr std::size_t inline_entries_bytes = 256u << 10;

}  // namespace perdure::migration

// What belongs to objects: their state, who holds them, who waits, promises of workflows.
#include <algorithm>

#include "engine/query/raw_rows.h"
#include "engine/query/scopes.h"
#include "engine/tables/lock.h"
#include "engine/tables/rows.h"
#include "engine/wire/scope.h"

namespace perdure::query {
namespace {
namespace object_tables {  // Other files of the batch have columns of the same names.

// The rows of the objects with one service and key, by partition key.
class RowsOfKey {
 public:
  // Without a scope, the index of scoped state or promises names them.
  RowsOfKey(const Reading& reading, tables::Kind kind, std::string service, std::string key,
            const std::optional<std::string>& scope)
      : reading_(reading),
        kind_(kind),
        service_(std::move(service)),
        key_(std::move(key)),
        scopes_{scope.value_or("")},
        needs_index_(!scope) {}

  Result<const RawRows::Row*> next() {
    if (std::exchange(needs_index_, false)) {
      TRY(scopes, kind_ == tables::Kind::state ? scopes_with_state(reading_, service_, key_)
                                               : scopes_with_promises(reading_, service_, key_));
      scopes_.insert(scopes_.end(), scopes.begin(), scopes.end());
      std::ranges::sort(scopes_, std::greater(), [this](const std::string& scope) {
        return wire::partition_key_of(scope, key_);
      });
    }
    for (; !scopes_.empty(); scopes_.pop_back()) {
      TRY(row, (rows_ ? *rows_ : open(scopes_.back())).next());
      if (row != nullptr) return row;
      rows_.reset();
    }
    return nullptr;
  }

 private:
  RawRows& open(const std::string& scope) {
    const tables::ObjectName object{.partition_key = wire::partition_key_of(scope, key_),
                                    .service = service_,
                                    .key = key_,
                                    .scope = scope};
    // A lock is one row. The keys of the object's other rows begin like its key.
    tables::KeyRange range = tables::range_of_prefix(tables::lock_key(object));
    range.from.front() = range.to.front() = static_cast<char>(kind_);
    return rows_.emplace(reading_,
                         wire::partition_of(object.partition_key, reading_.source.partitions()),
                         std::move(range));
  }

  const Reading reading_;
  const tables::Kind kind_;
  const std::string service_, key_;
  std::vector<std::string> scopes_;  // The last is being read.
  bool needs_index_;
  std::optional<RawRows> rows_;
};

// The rows of a kind that has an object in its keys, or those of one object.
class ObjectRows {
 public:
  ObjectRows(const Reading& reading, const Wanted& wanted, tables::Kind kind)
      : all_(reading, kind,
             wanted.plan != nullptr ? planned_keys(reading, *wanted.plan) : PartitionKeys()) {
    if (!wanted.service || !wanted.service_key) return;
    std::optional<std::string> in = wanted.scope;
    if (!in && wanted.plan != nullptr) in = wanted.plan->scope();
    if (!in && !may_have_scopes(reading)) in = "";
    if (in || (kind == tables::Kind::state && can_find_state_scopes(reading)) ||
        (kind == tables::Kind::promise && reading.known.are_scoped_keys_indexed))
      one_.emplace(reading, kind, *wanted.service, *wanted.service_key, in);
  }

  Result<bool> next() {
    TRY(found, one_ ? one_->next() : all_.next());
    if (found == nullptr) return false;
    const tables::ObjectName object = tables::object_in(found->first);
    partition_key = object.partition_key;
    scope = object.scope;
    service = object.service;
    key = object.key;
    name = tables::state_key_in(found->first, object);
    value = &found->second;
    return true;
  }

  std::uint64_t partition_key = 0;
  std::string_view scope, service, key, name;  // name: of a value or a promise
  const std::string* value = nullptr;

 private:
  RawRowsOfAll all_;
  std::optional<RowsOfKey> one_;
};

using O = ObjectRows;
using Cell = query::Cell<ObjectRows>;

constexpr Cell partition_key = {
    {"partition_key", Type::key, "Hash that determines the row's partition."},
    [](const O& o) -> Value { return key_value(o.partition_key); }};
constexpr Cell scope = {{"scope", Type::text, "Scope of the virtual object or workflow, if any."},
                        [](const O& o) { return text_or_null(std::string(o.scope)); }};
constexpr Cell service_name = {{"service_name", Type::text, "Name of the service."},
                               [](const O& o) -> Value { return std::string(o.service); }};
constexpr Cell service_key = {{"service_key", Type::text, "Key of the virtual object or workflow."},
                              [](const O& o) -> Value { return std::string(o.key); }};
constexpr Cell name = {{"key", Type::text, "Name of the entry."},
                       [](const O& o) -> Value { return std::string(o.name); }};

template <tables::Kind kind>
class Of : public ObjectRows {
 public:
  Of(const Reading& reading, const Wanted& wanted) : ObjectRows(reading, wanted, kind) {}
  const ObjectRows& row() const { return *this; }
};

// --- state ---

constexpr std::array state_cells = {
    partition_key,
    scope,
    service_name,
    service_key,
    name,
    Cell{{"key_length", Type::uint64, "Size of `key` in bytes."},
         [](const O& o) -> Value { return static_cast<std::int64_t>(o.name.size()); }},
    Cell{{"value_utf8", Type::text, "The value as text, or null if it is not valid UTF-8."},
         [](const O& o) { return utf8_or_null(*o.value); }},
    Cell{{"value", Type::bytes, "The value."}, [](const O& o) -> Value { return Blob{*o.value}; }},
    Cell{{"value_length", Type::uint64, "Size of `value` in bytes."},
         [](const O& o) -> Value { return static_cast<std::int64_t>(o.value->size()); }}};
constexpr auto state_columns = columns_of(state_cells);

// --- promises ---

tables::PromiseRow promise(const O& o) {
  return wire::decode<tables::PromiseRow>(*o.value).value_or(tables::PromiseRow());
}

// Restate names the code of a promise's failure, but not that of an invocation's.
std::string code_with_name(std::uint32_t code) {
  constexpr auto names =
      std::to_array<std::pair<std::uint32_t, std::string_view>>({{400, " Bad request"},
                                                                 {404, " Not found"},
                                                                 {409, " Aborted"},
                                                                 {410, " Gone"},
                                                                 {415, " Unsupported media type"},
                                                                 {470, " Not ready"},
                                                                 {500, " Internal"},
                                                                 {570, " Journal mismatch"},
                                                                 {571, " Protocol violation"}});
  for (const auto& [known, words] : names) {
    if (known == code) return std::to_string(code).append(words);
  }
  return std::to_string(code);
}

constexpr std::array promise_cells = {
    partition_key,
    scope,
    service_name,
    service_key,
    name,
    Cell{{"completed", Type::truth, "Whether the promise is resolved or rejected."},
         [](const O& o) -> Value { return std::int64_t{promise(o).result.index() != 0}; }},
    Cell{{"completion_success_value", Type::bytes, "The value of a resolved promise."},
         [](const O& o) -> Value {
           const auto row = promise(o);
           const auto* value = std::get_if<wire::Value>(&row.result);
           return value ? Value(Blob{value->content}) : Value();
         }},
    Cell{{"completion_success_value_utf8", Type::text,
          "The value as text, or null if it is not valid UTF-8."},
         [](const O& o) {
           const auto row = promise(o);
           const auto* value = std::get_if<wire::Value>(&row.result);
           return value ? utf8_or_null(value->content) : Value();
         }},
    Cell{{"completion_failure", Type::text, "The failure, such as `[500 Internal] message`."},
         [](const O& o) -> Value {
           const auto row = promise(o);
           const auto* failure = std::get_if<wire::Failure>(&row.result);
           if (!failure) return {};
           return "[" + code_with_name(failure->code) + "] " + failure->message;
         }}};
constexpr auto promise_columns = columns_of(promise_cells);

// --- who holds an object ---

class Held : public Of<tables::Kind::lock> {
 public:
  using Of::Of;
  Result<bool> next() {
    while (true) {
      TRY(found, Of::next());
      if (!found || tables::LockView(*value).held()) return found;
    }
  }
};

constexpr Cell holder_id = {
    {"invocation_id", Type::text, "ID of the invocation that holds the lock."},
    [](const O& o) -> Value {
      const auto holder = tables::LockView(*o.value).holder();
      return holder ? Value(holder->text()) : Value();
    }};
constexpr std::array holder_cells = {partition_key, service_name, service_key, holder_id, scope};
constexpr auto holder_columns = columns_of(holder_cells);

constexpr std::array lock_cells = {
    partition_key, scope,
    Cell{{"lock_name", Type::text, "`Object/key`."},
         [](const O& o) -> Value { return std::string(o.service) + "/" + std::string(o.key); }},
    Cell{{"acquired_at", Type::time, "When the invocation acquired the lock."},
         [](const O& o) { return time_or_null(tables::LockView(*o.value).since()); }},
    Cell{{"acquired_by", Type::text, "ID of the invocation that holds the lock."}, holder_id.of}};
constexpr auto lock_columns = columns_of(lock_cells);

// --- who waits for one ---

struct Waits {
  const ObjectRows* object = nullptr;
  wire::InvocationId id;
  std::int64_t number = 0;
};

class Inbox {
 public:
  Inbox(const Reading& reading, const Wanted& wanted)
      : locks_(reading, wanted, tables::Kind::lock),
        held_(reading, wanted, tables::held_queue_kind) {}

  Result<bool> next() {
    while (true) {
      ObjectRows& rows = is_past_locks_ ? held_ : locks_;
      if (last_) last_ = tables::LockView(*rows.value).after(*last_);
      if (!last_) {
        TRY(found, rows.next());
        if (!found && std::exchange(is_past_locks_, true)) return false;
        if (!found) continue;
        row_.number = (is_past_locks_ ? first_held_number : 0) - 1;
        last_ = tables::LockView(*rows.value).next();
      }
      if (!last_ || last_->kind != tables::Waiting::invocation) continue;
      TRY(id, wire::InvocationId::from_bytes(last_->bytes));
      row_ = {.object = &rows, .id = id, .number = row_.number + 1};
      return true;
    }
  }
  const Waits& row() const { return row_; }

 private:
  static constexpr std::int64_t first_held_number = 1'000'000'000;

  ObjectRows locks_, held_;
  bool is_past_locks_ = false;
  std::optional<tables::LockItem> last_;
  Waits row_;
};

using W = Waits;
constexpr std::array inbox_cells = {
    query::Cell<Waits>{{"partition_key", Type::key, "Hash that determines the row's partition."},
                       [](const W& w) -> Value { return key_value(w.object->partition_key); }},
    query::Cell<Waits>{{"service_name", Type::text, "Name of the service."},
                       [](const W& w) -> Value { return std::string(w.object->service); }},
    query::Cell<Waits>{{"service_key", Type::text, "Key of the virtual object or workflow."},
                       [](const W& w) -> Value { return std::string(w.object->key); }},
    query::Cell<Waits>{{"id", Type::text, "ID of the waiting invocation."},
                       [](const W& w) -> Value { return w.id.text(); }},
    query::Cell<Waits>{
        {"sequence_number", Type::uint64, "Position in the queue; lower numbers run first."},
        [](const W& w) -> Value { return w.number; }},
    query::Cell<Waits>{{"created_at", Type::time, "Always null: see sys_invocation."},
                       [](const W&) -> Value { return {}; }},
    query::Cell<Waits>{scope.column, [](const W& w) { return scope.of(*w.object); }}};
constexpr auto inbox_columns = columns_of(inbox_cells);

}  // namespace object_tables
}  // namespace

constexpr Table object_state = {
    "state", "The state of virtual objects and workflows, one row per entry.",
    "service_name, service_key, key, scope_or_empty", object_tables::state_columns,
    open_cells<object_tables::Of<tables::Kind::state>, object_tables::state_cells>};
constexpr Table sys_promise = {
    "sys_promise", "The durable promises of workflows.",
    "service_name, service_key, key, scope_or_empty", object_tables::promise_columns,
    open_cells<object_tables::Of<tables::Kind::promise>, object_tables::promise_cells>};
constexpr Table sys_keyed_service_status = {
    "sys_keyed_service_status", "The virtual objects that an invocation has locked.",
    "invocation_id", object_tables::holder_columns,
    open_cells<object_tables::Held, object_tables::holder_cells>};
constexpr Table sys_locks = {"sys_locks", "The locks that invocations hold on virtual objects.",
                             "lock_name, scope_or_empty", object_tables::lock_columns,
                             open_cells<object_tables::Held, object_tables::lock_cells>};
constexpr Table sys_inbox = {
    "sys_inbox", "The invocations that are queued for a locked virtual object.", "id",
    object_tables::inbox_columns, open_cells<object_tables::Inbox, object_tables::inbox_cells>};

}  // namespace perdure::query

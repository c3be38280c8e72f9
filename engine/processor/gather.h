// What each command reads, told before it is applied.  A command's `reads` (commands.h) says
// which rows its `on` looks at; a read forgotten there fails a CHECK in the store the
// first time the row is not in memory, and the tests run on a store that forgets.
//
// The rows are looked at as they are before the record.  Where it has several commands, one may
// find what another left: an object's next in line, a name that is free again, a handler that
// has just begun.  Each command ends one invocation at most.
//
// Gather is the counterpart of Context: it has the reads of the moves that several commands share.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/processor/context.h"
#include "engine/processor/state_expiry.h"

namespace perdure::processor {

// The few fields of a live row that lead to other rows.
struct Glance {
  wire::Target target;
  std::vector<wire::Waiter> waiters;
  std::uint64_t output_payload = 0;
  static constexpr auto fields = wire::list(
      wire::field(5, "target", &Glance::target), wire::field(11, "waiters", &Glance::waiters),
      wire::field(26, "output_payload", &Glance::output_payload));
};

template <wire::Message T>
std::optional<T> decoded(const std::string* row) {
  if (!row) return std::nullopt;
  Result<T> value = wire::decode<T>(*row);
  if (!value) return std::nullopt;
  return std::move(*value);
}

class Gather {
 public:
  using Id = wire::InvocationId;

  Gather(const Owner& owner, tables::Store& store, tables::Reads& missing)
      : owner_(owner), store_(store), missing_(missing) {}

  void record(const wire::Record& record);

  bool owns(const Id& id) const { return owner_.owns(id.partition_key); }

  // --- rows -------------------------------------------------------------------------------------
  // Names a row. Returns whether it is in memory already.
  bool have(std::string_view key) {
    if (store_.ready(key)) return true;
    missing_.keys.emplace_back(key);
    return false;
  }
  // The same. Returns null if the row is absent or not in memory yet.
  const std::string* row(std::string_view key) { return have(key) ? store_.get(key) : nullptr; }
  // For a row that is named already.
  const std::string* row_in_memory(std::string_view key) {
    return store_.ready(key) ? store_.get(key) : nullptr;
  }
  void have_range(const tables::KeyRange& range);
  // The same. Passes its rows to `see` if they are in memory. `see` must not name other rows.
  void visit(const tables::KeyRange& range, const tables::Store::See& see);
  std::optional<Glance> glance(const Id& id);
  StateExpiryReads state_expiry() { return {store_, missing_}; }

  // --- an invocation, from its start to its end --------------------------------------------------
  void begins(const Id& id, const wire::Target& target, const std::optional<wire::Waiter>& waiter);
  // Of a handler that another command of the record may have begun; null: none does.
  const wire::Target* begun(const Id& id) const;
  void looks_at_lock(const Id& id);
  // A notification is going to be appended, if it lives.
  void notified(const Id& id);
  void outputs(const wire::Entry& entry);
  void ends(const Id& id, bool is_by_output = false);
  void may_be_reported(const Id& id);  // by a hook
  // What is left of one that has ended.  Who lives has no such row, but may end before.
  void outcome_of(const Id& id);
  // The entries of an hour that is over go with their hour.
  void leaves_index(const tables::EndedRow& ended);
  void leaves_index_if_expired(const Id& id);

  // --- to other invocations ----------------------------------------------------------------------
  void answered(const wire::Waiter& waiter);      // in any partition
  void responded_to(const wire::Waiter& waiter);  // in this partition

 private:
  void lock(const Id& id, const wire::Target& target, bool lets_go);
  bool is_retained(const Id& id, const tables::EndedRow& ended);

  const Owner& owner_;
  tables::Store& store_;
  tables::Reads& missing_;
  WallTime at_;                 // of the record
  std::size_t others_ = 0;      // commands of the record, but for the one that is looked at
  std::optional<Id> succeeds_;  // Its output in this record is a value, which no hook reports.
  struct Begun {
    Id id;
    const wire::Target* target;  // in the record
  };
  std::vector<Begun> begun_;  // perhaps, and only when there are others
};

}  // namespace perdure::processor

// engine/query/invocations.h
//
// Reads invocations from their rows: all of them, those in a range of partition keys, or those with
// given ids.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "engine/query/live_index.h"
#include "engine/query/raw_rows.h"
#include "engine/query/scan_plan.h"
#include "engine/tables/rows.h"

namespace perdure::query {

struct Invocation {
  wire::InvocationId id;
  PartitionId partition;
  tables::InvocationRow row;
  bool queued = false;  // behind others, for its object
  std::optional<WallTime> completed_at;
  std::optional<Attempt> attempt;  // should run, and the invoker has it
  bool hides_payloads = false;     // from the caller of the query
};

enum class With { rows, attempts };

// Whether the query's caller may see the invocation. If so, it sets `hides_payloads`.
bool admit(const Reading& reading, Invocation& invocation);

// The value of a column of sys_invocation or sys_invocation_status; see PlannedColumn::index.
Value invocation_cell(const Table&, std::size_t column, const Invocation&);

// The unfinished invocations of one partition, in the order of their ids.
class LiveInvocations {
 public:
  // With a plan, which must outlive it, it may leave out those that cannot satisfy its condition.
  LiveInvocations(const Reading&, PartitionId, PartitionKeys, With, const ScanPlan* plan = nullptr);

  // Makes it return only the running ones, and these. Call it before next().
  void select(const LiveSummary&, std::span<const wire::InvocationId> dormant);

  // Parks. False: there are no more.
  Result<bool> next(Invocation& found);
  // Whether next() has returned it. It may have completed since, and must not appear again.
  bool has_returned(const wire::InvocationId&) const;

 private:
  Result<void> open();
  Result<void> select_by_plan();
  Result<void> read_holders();
  Result<const RawRows::Row*> next_selected();

  const Reading reading_;
  const PartitionId partition_;
  const PartitionKeys keys_;
  const With with_;
  const ScanPlan* const plan_;
  bool is_open_ = false;
  std::optional<RawRows> rows_;
  std::optional<std::vector<wire::InvocationId>> selected_;  // sorted; in place of `rows_`
  std::size_t selected_read_ = 0;
  Source::Rows fetched_;                            // of `selected_`; the current one is the last
  std::map<wire::InvocationId, WallTime> holders_;  // of the partition's objects, and since when
  std::map<wire::InvocationId, Attempt> attempts_;
  std::vector<wire::InvocationId> returned_;  // sorted
};

// Parks. The invocations in the order of their ids, and nothing for one that is gone or that the
// caller may not see.
Result<std::vector<std::optional<Invocation>>> find_invocations(const Reading&,
                                                                std::span<const wire::InvocationId>,
                                                                With);

// An invocation that has only what this group of tables/live_index.h determines.
Invocation example_of_dormant(std::string_view group);

struct CompletedPlace {
  wire::InvocationId id;
  tables::Bucket bucket = 0;
};
// Parks. The invocations in the order of their places, and nothing for one that is gone or has
// expired. No column shows a successful result, so that is left out.
Result<std::vector<std::optional<Invocation>>> read_completed(const Reading&,
                                                              std::span<const CompletedPlace>);

// The completed invocations of one partition in a range of partition keys, by their `ended` rows.
class CompletedPlaces {
 public:
  CompletedPlaces(const Reading& reading, PartitionId partition, PartitionKeys keys)
      : rows_(reading, partition,
              tables::partition_key_range(tables::Kind::ended, keys.first, keys.last)) {}

  // Parks. Returns fewer than `count` only at the end.
  Result<std::vector<CompletedPlace>> next(std::size_t count);

 private:
  RawRows rows_;
};

class Invocations {
 public:
  Invocations(const Reading& reading, const Wanted& wanted, With with);

  Result<bool> next();
  const Invocation& row() const { return row_; }

 protected:
  void skip_completed() { wants_completed_ = false; }

 private:
  Result<bool> next_of_any_service();
  Result<bool> next_by_id();
  Result<bool> next_in_partition();
  Result<bool> next_completed_in_range();
  Result<bool> next_completed();
  bool take_fetched();

  const Reading reading_;
  const With with_;
  std::optional<std::vector<wire::InvocationId>> ids_;  // if only these are wanted
  std::size_t ids_read_ = 0;
  bool has_range_ = true;  // After the ids, it reads the range of `keys_`.
  const ScanPlan* plan_ = nullptr;
  PartitionKeys keys_;
  bool wants_live_ = true, wants_completed_ = true;
  std::uint64_t rows_left_ = UINT64_MAX;
  std::uint64_t partition_ = 0, last_partition_ = 0;
  std::optional<LiveInvocations> live_;
  std::optional<RawRows> completed_;
  std::optional<CompletedPlaces> places_;
  std::vector<std::optional<Invocation>> fetched_;  // the next one is the last
  Invocation row_;
};

}  // namespace perdure::query

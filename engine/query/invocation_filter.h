// engine/query/invocation_filter.h
//
// Evaluates a plan's condition for an invocation, or for all that a summary of the index describes.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/query/invocations.h"
#include "engine/query/scan_plan.h"
#include "engine/tables/index.h"

namespace perdure::query {

// The value of a column in the form that SQLite holds.
Value planned_value(const ScanPlan&, PlannedColumn, const Invocation&);
// Smaller keys come first.
std::int64_t sort_key(const TimeOrder&, const Invocation&);
// The smallest key of completed invocations with times in these spans.
std::int64_t sort_key(const TimeOrder&, tables::TimeSpan created, tables::TimeSpan completed);

class InvocationFilter {
 public:
  explicit InvocationFilter(const ScanPlan&);

  bool can_match_live() const;
  bool can_match_completed() const;
  bool can_match(const Invocation&) const;

  // What is known of the tested columns in the group of this completed or dormant invocation.
  std::vector<Possible> group_values(const Invocation& example) const;
  enum class Match : std::uint8_t {
    none,
    some,
    all,  // Their times exclude none of them. SQLite decides the rest of the condition.
  };
  // `values` come from group_values(). The times among them are overwritten.
  Match match(std::vector<Possible>& values, tables::TimeSpan created,
              tables::TimeSpan completed) const;
  // The same for a group of dormant invocations.
  Match match_live(std::vector<Possible>& values, tables::TimeSpan created,
                   tables::TimeSpan modified) const;
  // Whether the groups of dormant invocations determine all columns that the plan counts by.
  bool can_count_dormant() const;

 private:
  Match match_times(std::vector<Possible>& values, tables::TimeSpan created,
                    tables::TimeSpan modified, bool has_completed) const;
  std::vector<Possible> status_values(const Invocation& example) const;

  const ScanPlan& plan_;
  std::vector<const Condition*> time_conjuncts_;
};

}  // namespace perdure::query

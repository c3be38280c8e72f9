#include "engine/query/invocation_filter.h"

#include <algorithm>

#include "engine/query/sql/characters.h"
#include "engine/query/sql/types.h"

namespace perdure::query {
namespace {

std::int64_t epoch_millis(WallTime time) { return time.time_since_epoch().count(); }

std::optional<WallTime> time_in_role(Role role, const Invocation& invocation) {
  if (role == Role::completed_at) return invocation.completed_at;
  return role == Role::created_at ? invocation.row.times.created : invocation.row.times.modified;
}

bool tests_a_time(const Condition& condition, const ScanPlan& plan) {
  if (condition.form >= Condition::Form::is_null)
    return is_time(plan.tested[condition.tested].role);
  return std::ranges::any_of(condition.operands,
                             [&](const Condition& operand) { return tests_a_time(operand, plan); });
}

bool is_in_dormant_group(const ScanPlan& plan, PlannedColumn column) {
  return column.role == Role::grouped &&
         sql::is_one_of(plan.table->columns[column.index].name,
                        "status target_service_name target_handler_name target_service_ty "
                        "pinned_deployment_id completion_result");
}

void set_range(Possible& value, std::int64_t low, std::int64_t high) {
  value.is_known = true;
  value.low = low;
  value.high = high;
}

}  // namespace

Value planned_value(const ScanPlan& plan, PlannedColumn column, const Invocation& invocation) {
  if (is_time(column.role)) {  // The cell would take a detour through text.
    const std::optional<WallTime> time = time_in_role(column.role, invocation);
    return time ? Value(epoch_millis(*time)) : Value();
  }
  const Type type =
      column.role == Role::partition_key ? Type::key : plan.table->columns[column.index].type;
  return sql::encode_cell(invocation_cell(*plan.table, column.index, invocation), type);
}

std::int64_t sort_key(const TimeOrder& order, const Invocation& invocation) {
  const std::optional<WallTime> time = time_in_role(order.role, invocation);
  if (!time) return order.nulls_first ? INT64_MIN : INT64_MAX;
  return order.is_descending ? -epoch_millis(*time) : epoch_millis(*time);
}

// An invocation is modified for the last time when it completes.
std::int64_t sort_key(const TimeOrder& order, tables::TimeSpan created,
                      tables::TimeSpan completed) {
  const tables::TimeSpan span = order.role == Role::created_at ? created : completed;
  return order.is_descending ? -epoch_millis(span.last) : epoch_millis(span.first);
}

InvocationFilter::InvocationFilter(const ScanPlan& plan) : plan_(plan) {
  for (const Condition& conjunct : plan.condition.operands) {
    if (tests_a_time(conjunct, plan)) time_conjuncts_.push_back(&conjunct);
  }
}

// The columns that tell a live invocation from a completed one.
std::vector<Possible> InvocationFilter::status_values(const Invocation& example) const {
  std::vector<Possible> values(plan_.tested.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    const PlannedColumn column = plan_.tested[i];
    if (column.role != Role::grouped && column.role != Role::completed_at) continue;
    const std::string_view name = plan_.table->columns[column.index].name;
    const bool is_outcome = name == "completion_result" || name == "completed_at";
    if (name == "status" || (is_outcome && !example.completed_at)) {
      values[i] = Possible::exactly(planned_value(plan_, column, example));
    }
    if (name == "completed_at" && example.completed_at) set_range(values[i], INT64_MIN, INT64_MAX);
  }
  return values;
}

bool InvocationFilter::can_match_live() const {
  std::vector<Invocation> examples(7);
  for (Invocation& example : examples) example.row.status = tables::Active{};
  examples[1].queued = true;
  examples[2].attempt = Attempt{.in_flight = true};
  examples[3].attempt = Attempt{.attempts = 1};
  examples[4].row.status = tables::Scheduled{};
  examples[5].row.status = tables::Suspended{};
  examples[6].row.status = tables::Paused{};
  return std::ranges::any_of(examples, [this](const Invocation& example) {
    return evaluate(plan_.condition, status_values(example)).can_be_true;
  });
}

bool InvocationFilter::can_match_completed() const {
  return evaluate(plan_.condition, status_values({.completed_at = WallTime()})).can_be_true;
}

bool InvocationFilter::can_match(const Invocation& invocation) const {
  std::vector<Possible> values;
  values.reserve(plan_.tested.size());
  for (const PlannedColumn column : plan_.tested) {
    values.push_back(Possible::exactly(planned_value(plan_, column, invocation)));
  }
  return evaluate(plan_.condition, values).can_be_true;
}

std::vector<Possible> InvocationFilter::group_values(const Invocation& example) const {
  const bool has_no_key = example.row.target.service_type == wire::ServiceType::service;
  std::vector<Possible> values(plan_.tested.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    const PlannedColumn column = plan_.tested[i];
    const bool is_in_group = example.completed_at ? column.role == Role::grouped
                                                  : column.role == Role::completed_at ||
                                                        is_in_dormant_group(plan_, column);
    if (is_in_group || (column.role == Role::service_key && has_no_key)) {
      values[i] = Possible::exactly(planned_value(plan_, column, example));
    }
  }
  return values;
}

InvocationFilter::Match InvocationFilter::match(std::vector<Possible>& values,
                                                tables::TimeSpan created,
                                                tables::TimeSpan completed) const {
  return match_times(values, created, completed, /*has_completed=*/true);
}

InvocationFilter::Match InvocationFilter::match_live(std::vector<Possible>& values,
                                                     tables::TimeSpan created,
                                                     tables::TimeSpan modified) const {
  return match_times(values, created, modified, /*has_completed=*/false);
}

bool InvocationFilter::can_count_dormant() const {
  return std::ranges::all_of(
      plan_.groups, [this](PlannedColumn column) { return is_in_dormant_group(plan_, column); });
}

InvocationFilter::Match InvocationFilter::match_times(std::vector<Possible>& values,
                                                      tables::TimeSpan created,
                                                      tables::TimeSpan modified,
                                                      bool has_completed) const {
  for (std::size_t i = 0; i < values.size(); ++i) {
    const Role role = plan_.tested[i].role;
    if (!is_time(role) || (role == Role::completed_at && !has_completed)) continue;
    const tables::TimeSpan span = role == Role::created_at ? created : modified;
    set_range(values[i], epoch_millis(span.first), epoch_millis(span.last));
  }
  Match match = Match::all;
  for (const Condition* conjunct : time_conjuncts_) {
    const Outcomes outcomes = evaluate(*conjunct, values);
    if (!outcomes.can_be_true) return Match::none;
    if (!outcomes.is_certain()) match = Match::some;
  }
  return match;
}

}  // namespace perdure::query

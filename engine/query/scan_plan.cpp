#include "engine/query/scan_plan.h"

#include <algorithm>

#include "engine/query/sql/characters.h"
#include "engine/query/sql/types.h"

namespace perdure::query {
namespace {

// Those that the index stores, and those that are null once an invocation has completed.
constexpr std::string_view grouped_columns =
    "status target_service_name target_handler_name target_service_ty pinned_deployment_id "
    "completion_result scheduled_start_at retry_count next_retry_at "
    "last_start_at last_attempt_deployment_id last_attempt_server last_failure "
    "last_failure_error_code";

constexpr Outcomes any_outcome{.can_be_true = true, .can_be_false = true, .can_be_null = true};

Outcomes negated_outcomes(Outcomes outcomes) {
  std::swap(outcomes.can_be_true, outcomes.can_be_false);
  return outcomes;
}

Outcomes conjoined_outcomes(const Outcomes& a, const Outcomes& b) {
  return {.can_be_true = a.can_be_true && b.can_be_true,
          .can_be_false = a.can_be_false || b.can_be_false,
          .can_be_null = (a.can_be_null && (b.can_be_true || b.can_be_null)) ||
                         (b.can_be_null && a.can_be_true)};
}

Outcomes outcomes_of_test(const Condition& test, const Possible& column) {
  if (!column.is_known) return any_outcome;
  const bool is_null = std::holds_alternative<std::monostate>(column.low);
  if (test.form == Condition::Form::is_null) {
    return {.can_be_true = is_null, .can_be_false = !is_null};
  }
  if (is_null) return {.can_be_null = true};
  if (test.form == Condition::Form::less) {
    return {.can_be_true = is_less(column.low, test.values[0]),
            .can_be_false = !is_less(column.high, test.values[0])};
  }
  if (test.form == Condition::Form::greater) {
    return {.can_be_true = is_less(test.values[0], column.high),
            .can_be_false = !is_less(test.values[0], column.low)};
  }
  const auto next = std::ranges::lower_bound(test.values, column.low, is_less);
  const bool has_one = next != test.values.end() && !is_less(column.high, *next);
  return {.can_be_true = has_one, .can_be_false = !has_one || is_less(column.low, column.high)};
}

std::uint64_t partition_key_in(const Value& value) {
  return static_cast<std::uint64_t>(sql::decode(value, sql::uint64_type).integer);
}

}  // namespace

bool is_invocation_table(const Table& table) {
  return &table == &sys_invocation || &table == &sys_invocation_status;
}

Role role_of(const Table& table, std::string_view column) {
  if (column == "partition_key") return Role::partition_key;
  if (column == "target_service_key" || column == "service_key") return Role::service_key;
  if (!is_invocation_table(table)) return Role::other;
  if (column == "id") return Role::id;
  if (column == "created_at") return Role::created_at;
  if (column == "modified_at") return Role::modified_at;
  if (column == "completed_at") return Role::completed_at;
  return sql::is_one_of(column, grouped_columns) ? Role::grouped : Role::other;
}

bool is_less(const Value& left, const Value& right) {
  if (const auto* number = std::get_if<std::int64_t>(&left)) {
    return *number < std::get<std::int64_t>(right);
  }
  return std::get<std::string>(left) < std::get<std::string>(right);
}

Outcomes evaluate(const Condition& condition, std::span<const Possible> tested) {
  using Form = Condition::Form;
  if (condition.form == Form::unknown) return any_outcome;
  if (condition.form == Form::negation) {
    return negated_outcomes(evaluate(condition.operands[0], tested));
  }
  if (condition.form != Form::all && condition.form != Form::any) {
    return outcomes_of_test(condition, tested[condition.tested]);
  }
  // `a OR b` is `NOT (NOT a AND NOT b)`, also with NULL.
  const bool is_any = condition.form == Form::any;
  Outcomes all{.can_be_true = true};
  for (const Condition& operand : condition.operands) {
    const Outcomes each = evaluate(operand, tested);
    all = conjoined_outcomes(all, is_any ? negated_outcomes(each) : each);
  }
  return is_any ? negated_outcomes(all) : all;
}

// The bounds may include a key that the condition excludes.
PartitionKeys ScanPlan::partition_keys(bool may_have_scopes) const {
  PartitionKeys keys;
  const auto at_least = [&](std::uint64_t key) { keys.first = std::max(keys.first, key); };
  const auto at_most = [&](std::uint64_t key) { keys.last = std::min(keys.last, key); };
  const std::optional<std::string> only_scope = scope();
  const bool is_unscoped = only_scope ? only_scope->empty() : !may_have_scopes;
  if (only_scope && !is_unscoped) keys.first = keys.last = wire::keyed_partition_key(*only_scope);
  for (const Condition& conjunct : condition.operands) {
    const bool is_negated = conjunct.form == Condition::Form::negation;
    const Condition& test = is_negated ? conjunct.operands[0] : conjunct;
    if (test.values.empty()) continue;
    const Role role = tested[test.tested].role;
    const bool is_list = test.form == Condition::Form::one_of;
    if (is_list && is_negated) continue;
    if (role == Role::service_key && is_unscoped && is_list && test.values.size() == 1) {
      const std::uint64_t key = wire::keyed_partition_key(std::get<std::string>(test.values[0]));
      at_least(key);
      at_most(key);
    }
    if (role != Role::partition_key) continue;
    const bool is_upper_bound = (test.form == Condition::Form::less) != is_negated;
    if (is_list || !is_upper_bound) at_least(partition_key_in(test.values.front()));
    if (is_list || is_upper_bound) at_most(partition_key_in(test.values.back()));
  }
  keys.last = std::max(keys.first, keys.last);
  return keys;
}

std::optional<std::string> ScanPlan::scope() const {
  for (const Condition& test : condition.operands) {
    const bool is_null = test.form == Condition::Form::is_null;
    if (!is_null && (test.form != Condition::Form::one_of || test.values.size() != 1)) continue;
    const std::size_t column = tested[test.tested].index;
    if (column >= table->columns.size() || table->columns[column].name != "scope") continue;
    return is_null ? std::string() : std::get<std::string>(test.values[0]);
  }
  return std::nullopt;
}

std::optional<std::string> ScanPlan::service_key() const {
  for (const Condition& test : condition.operands) {
    if (test.form == Condition::Form::one_of && test.values.size() == 1 &&
        tested[test.tested].role == Role::service_key)
      return std::get<std::string>(test.values[0]);
  }
  return std::nullopt;
}

std::optional<std::vector<std::string>> ScanPlan::ids() const {
  for (const Condition& test : condition.operands) {
    if (test.form != Condition::Form::one_of || tested[test.tested].role != Role::id) continue;
    std::vector<std::string> texts;
    texts.reserve(test.values.size());
    for (const Value& value : test.values) texts.push_back(std::get<std::string>(value));
    return texts;
  }
  return std::nullopt;
}

std::string planned_table_name(std::size_t plan) { return "planned_" + std::to_string(plan); }

}  // namespace perdure::query

// Plans the scan of a SELECT's first table (scan_plan.h). translator.h has the overview.
//
// A subquery in an expression is never planned, because it may run once for each row.
#include <algorithm>

#include "engine/query/sql/characters.h"
#include "engine/query/sql/numbers.h"
#include "engine/query/sql/operators.h"
#include "engine/query/sql/translator.h"

namespace perdure::query::sql {
namespace {

// The cursor of an ordered scan holds about this many unfinished invocations.
constexpr std::uint64_t ordered_rows_max = 100'000;

Condition unknown_condition() { return {.form = Condition::Form::unknown}; }

Condition negation_of(Condition operand) {
  Condition negation{.form = Condition::Form::negation};
  negation.operands.push_back(std::move(operand));
  return negation;
}

bool is_understood(const Condition& condition) {
  return condition.form != Condition::Form::unknown &&
         std::ranges::all_of(condition.operands, is_understood);
}

// Whether translating the expression again has no effect, and may give a constant.
bool has_only_literals(const Expr& expr) {
  if (expr.form == Expr::Form::column || expr.form == Expr::Form::star || expr.query) return false;
  return std::ranges::all_of(expr.operands,
                             [](const ExprPtr& each) { return has_only_literals(*each); });
}

std::optional<std::uint64_t> literal_count(const ExprPtr& expr) {
  if (!expr || expr->form != Expr::Form::number) return std::nullopt;
  const std::optional<Wide> count = parse_integer(expr->text);
  if (!count || *count < 0 || *count > INT32_MAX) return std::nullopt;
  return static_cast<std::uint64_t>(*count);
}

// The inner query of `FROM (SELECT * FROM table LIMIT n)`, by which Restate's CLI bounds a count.
const Query* sampled_query(const Select& select) {
  if (select.from.size() != 1 || select.from[0].form != Relation::Form::query) return nullptr;
  const Query& query = *select.from[0].query;
  if (!query.select || !query.with.empty() || !query.order.empty() || query.offset) return nullptr;
  const Select& inner = *query.select;
  const bool is_plain = !inner.is_distinct && inner.distinct_on.empty() && !inner.where &&
                        inner.group_by.empty() && !inner.groups_by_all && !inner.having &&
                        !inner.qualify && inner.from.size() == 1 && inner.items.size() == 1;
  if (!is_plain || !literal_count(query.limit)) return nullptr;
  const Expr& item = *inner.items[0].expr;
  const bool is_star = item.form == Expr::Form::star && item.qualifier.empty();
  return is_star && select.from[0].column_aliases.empty() ? &query : nullptr;
}

// `sign` compares the column with the value.
Condition compared(std::string_view sign, Value value) {
  const bool is_strict = sign == "=" || sign == "<" || sign == ">";
  Condition test{.form = Condition::Form::one_of, .values = {std::move(value)}};
  if (sign == "<" || sign == ">=") test.form = Condition::Form::less;
  if (sign == ">" || sign == "<=") test.form = Condition::Form::greater;
  return is_strict ? test : negation_of(std::move(test));
}

std::string mirrored(std::string sign) {
  if (sign[0] == '<' || sign[0] == '>') sign[0] = sign[0] == '<' ? '>' : '<';
  return sign;
}

void set_tested(Condition& condition, std::size_t tested) {
  condition.tested = tested;
  for (Condition& operand : condition.operands) set_tested(operand, tested);
}

void add_conjuncts(const Expr& expr, std::vector<const Expr*>& conjuncts) {
  if (expr.form != Expr::Form::junction || expr.text != "AND") return conjuncts.push_back(&expr);
  for (const ExprPtr& operand : expr.operands) add_conjuncts(*operand, conjuncts);
}

}  // namespace

const Table* Translator::plannable_table(const Relation& relation) const {
  if (relation.form != Relation::Form::table || !relation.column_aliases.empty()) return nullptr;
  const std::string name = ascii_lower(relation.name);
  for (const Definition& definition : definitions_) {
    if (ascii_lower(definition.name) == name) return nullptr;
  }
  for (const Table* table : {&sys_invocation, &sys_invocation_status, &object_state}) {
    if (table->name == name) return table;
  }
  return nullptr;
}

std::string Translator::from_clause(const Select& select, Scope& scope) {
  if (scope.outer != nullptr) return relations(select.from, scope);
  const Query* sampled = planning_ == Planning::none ? nullptr : sampled_query(select);
  const Table* table = sampled != nullptr ? plannable_table(sampled->select->from[0]) : nullptr;
  if (table == nullptr || !is_invocation_table(*table)) sampled = nullptr;
  const std::vector<Relation>& from = sampled != nullptr ? sampled->select->from : select.from;
  table = plannable_table(from[0]);
  // A row of the first table that WHERE excludes must not be able to change other rows.
  const bool keeps_other_rows = std::ranges::any_of(from, [](const Relation& each) {
    return each.join == Relation::Join::right || each.join == Relation::Join::full;
  });
  if (table == nullptr || keeps_other_rows) return relations(select.from, scope);

  std::string sql = relations(from, scope);
  sql.replace(0, table->name.size(), planned_table_name(scans_.size()));
  const std::string& first = scope.fields[0].term.sql;
  scope.scan = {.plan = scans_.size(),
                .table = table,
                .alias = first.substr(0, first.find('.')),
                .is_alone = from.size() == 1};
  scans_.push_back({.table = table});
  if (sampled != nullptr) {
    scans_.back().rows_max = literal_count(sampled->limit);
    for (Field& field : scope.fields) {
      if (!select.from[0].alias.empty()) field.qualifier = select.from[0].alias;
    }
  }
  const bool names_partition_key = std::ranges::any_of(select.items, [](const Select::Item& item) {
    return item.alias && ascii_lower(*item.alias) == "partition_key";
  });
  if (table == &sys_invocation && scope.scan->is_alone && !names_partition_key) {
    scope.fields.push_back(
        {.qualifier = scope.fields[0].qualifier,
         .name = "partition_key",
         .term = {.sql = scope.scan->alias + ".\"partition_key\"", .type = uint64_type},
         .access = Field::Access::hidden});
  }
  return sql;
}

std::optional<PlannedColumn> Translator::planned_column(const Term& term, const Scope& scope) {
  if (!scope.scan) return std::nullopt;
  const std::size_t count =
      scope.scan->is_alone ? scope.fields.size() : scope.scan->table->columns.size();
  for (std::size_t i = 0; i < count; ++i) {
    const Field& field = scope.fields[i];
    if (field.term.sql == term.sql && field.term.type == term.type) {
      return PlannedColumn{.index = i, .role = role_of(*scope.scan->table, field.name)};
    }
  }
  return std::nullopt;
}

// --- the condition ---

const Field* Translator::planned_field(const Expr& expr, const Scope& scope) {
  if (expr.form != Expr::Form::column) return nullptr;
  const Field* field = find_field(expr, scope.fields);
  return field != nullptr && planned_column(field->term, scope) ? field : nullptr;
}

Condition Translator::scan_condition(const Expr& expr, Scope& scope, std::size_t& time_tests) {
  if (expr.form == Expr::Form::inversion) {
    return negation_of(scan_condition(*expr.operands[0], scope, time_tests));
  }
  if (expr.form != Expr::Form::junction) {
    Condition test = scan_test(expr, scope, time_tests);
    return expr.is_negated ? negation_of(std::move(test)) : std::move(test);
  }
  Condition joined{.form = expr.text == "AND" ? Condition::Form::all : Condition::Form::any};
  for (const ExprPtr& operand : expr.operands) {
    joined.operands.push_back(scan_condition(*operand, scope, time_tests));
  }
  return joined;
}

// A column that is compared with constants of its own type. Ignores `is_negated`.
Condition Translator::scan_test(const Expr& expr, Scope& scope, std::size_t& time_tests) {
  const bool is_binary = expr.form == Expr::Form::binary && is_one_of(expr.text, "= != < <= > >=");
  const bool is_null_test = expr.form == Expr::Form::test && expr.text == "NULL";
  const bool is_list = expr.form == Expr::Form::in_list && expr.operands.size() > 1;
  if (!is_binary && !is_null_test && !is_list && expr.form != Expr::Form::between) {
    return unknown_condition();
  }
  const std::size_t side = is_binary && expr.operands[0]->form != Expr::Form::column ? 1 : 0;
  const Field* field = planned_field(*expr.operands[side], scope);
  if (field == nullptr) return unknown_condition();
  const PlannedColumn column = *planned_column(field->term, scope);
  Terms terms;
  for (const ExprPtr& operand : expr.operands) {
    if (terms.size() != side && !has_only_literals(*operand)) return unknown_condition();
    terms.push_back(terms.size() == side ? field->term : expression(*operand, scope));
  }
  if (!is_null_test) make_comparable(builder_, terms);
  if (planned_column(terms[side], scope) != column) return unknown_condition();
  terms.erase(terms.begin() + static_cast<std::ptrdiff_t>(side));
  std::vector<Value> values;
  for (const Term& term : terms) {
    if (!term.constant) return unknown_condition();
    values.push_back(encode(*term.constant, term.type));
    if (!std::holds_alternative<std::int64_t>(values.back()) &&
        !std::holds_alternative<std::string>(values.back())) {
      return unknown_condition();
    }
  }

  Condition test{.form = Condition::Form::is_null};
  if (is_binary) test = compared(side == 0 ? expr.text : mirrored(expr.text), values[0]);
  if (expr.form == Expr::Form::between) {
    test = {.operands = {compared(">=", values[0]), compared("<=", values[1])}};
  }
  if (is_list) {
    std::ranges::sort(values, is_less);
    const auto is_same = [](const Value& one, const Value& next) { return !is_less(one, next); };
    values.erase(std::unique(values.begin(), values.end(), is_same), values.end());
    test = {.form = Condition::Form::one_of, .values = std::move(values)};
  }
  std::vector<PlannedColumn>& tested = scans_[scope.scan->plan].tested;
  if (std::ranges::count(tested, column) == 0) tested.push_back(column);
  set_tested(test, static_cast<std::size_t>(std::ranges::find(tested, column) - tested.begin()));
  if (is_time(column.role)) ++time_tests;
  return test;
}

// Whether SQLite can look the rows up by that column, which is faster than any other plan.
bool Translator::looks_up(const Expr& expr, Role role, const Scope& scope) {
  const auto each = [&](const ExprPtr& operand) { return looks_up(*operand, role, scope); };
  if (expr.form == Expr::Form::junction) {
    return expr.text == "AND" ? std::ranges::any_of(expr.operands, each)
                              : std::ranges::all_of(expr.operands, each);
  }
  const bool is_in = expr.form == Expr::Form::in_list || expr.form == Expr::Form::in_query;
  const bool is_equality = expr.form == Expr::Form::binary && expr.text == "=";
  return ((is_in && !expr.is_negated) || is_equality) &&
         std::ranges::any_of(expr.operands, [&](const ExprPtr& operand) {
           const Field* field = planned_field(*operand, scope);
           return field != nullptr && role_of(*scope.scan->table, field->name) == role;
         });
}

// Precondition: the WHERE clause has just been translated.
void Translator::plan_condition(const Select& select, Scope& scope) {
  if (!scope.scan || !select.where || planning_ == Planning::none) return;
  PlannedScan& scan = *scope.scan;
  if (scans_[scan.plan].rows_max) return;  // The sample is taken before WHERE applies.
  const Role key = is_invocation_table(*scan.table) ? Role::id : Role::service_key;
  scan.is_lookup = looks_up(*select.where, key, scope);
  if (is_invocation_table(*scan.table)) {
    std::vector<std::string> values = required_label_values(*select.where, scope);
    scan.is_lookup |= !values.empty();
    scans_[scan.plan].label_values = std::move(values);
  }
  std::vector<const Expr*> conjuncts;
  add_conjuncts(*select.where, conjuncts);
  // The index can count by time, but only where the cursor can decide the whole conjunct.
  std::size_t decided_time_tests = 0;
  for (const Expr* expr : conjuncts) {
    std::size_t time_tests = 0;
    Condition conjunct = scan_condition(*expr, scope, time_tests);
    if (is_understood(conjunct)) decided_time_tests += time_tests;
    std::vector<Condition>& all = scans_[scan.plan].condition.operands;
    if (conjunct.form == Condition::Form::all && expr->form == Expr::Form::between) {
      std::ranges::move(conjunct.operands, std::back_inserter(all));
    } else {
      all.push_back(std::move(conjunct));
    }
  }
  const auto time_uses = std::ranges::count_if(scan.used, is_time, &PlannedColumn::role);
  if (std::cmp_equal(time_uses, decided_time_tests)) {
    std::erase_if(scan.used, [](const PlannedColumn& column) { return is_time(column.role); });
  }
}

// --- aggregates ---

// `used` is the size of PlannedScan::used before the call's operands were translated.
void Translator::plan_aggregate(const AggregateCall& call, std::size_t used, Scope& scope,
                                Term& term) {
  if (!scope.scan || !scope.scan->is_alone || !is_invocation_table(*scope.scan->table)) return;
  PlannedScan& scan = *scope.scan;
  const auto role = [&](const Term& operand) {
    return planned_column(operand, scope).value_or(PlannedColumn()).role;
  };
  // The operands come first among the uses, before those of FILTER.
  const auto excuse_operands = [&](std::ptrdiff_t count) {
    const auto first = scan.used.begin() + static_cast<std::ptrdiff_t>(used);
    if (scan.used.end() - first >= count) scan.used.erase(first, first + count);
  };
  const auto require_first = [&](Role time, bool is_descending) {
    if (scan.first && (scan.first->role != time || scan.first->is_descending != is_descending)) {
      scan.can_count = false;
    }
    scan.first = {.role = time, .is_descending = is_descending};
  };
  const auto column = call.size() == 1 ? planned_column(call[0], scope) : std::nullopt;
  const Role subject = column.value_or(PlannedColumn()).role;
  const Role sorted_by = call.order.size() == 1 ? role(call.order[0].term) : Role::other;
  if (call.name == "count" && !call.is_distinct) {
    const std::string weight = scan.alias + "." + std::string(weight_column);
    const std::string counted = call.size() == 0 ? "" : "(" + call[0].sql + " IS NOT NULL) * ";
    term.sql = "coalesce(sum(" + counted + weight + ")" + call.suffix + ", 0)";
    if (subject == Role::id) excuse_operands(1);
  } else if (is_one_of(call.name, "min max") && is_time(subject)) {
    require_first(subject, call.name == "max");
    excuse_operands(1);
  } else if (call.name == "first_value" && subject == Role::id &&
             (sorted_by == Role::created_at || sorted_by == Role::modified_at)) {
    require_first(sorted_by, call.order[0].is_descending);
    excuse_operands(2);
  } else if (call.name == "first_value" && column && call.order.empty() && !call.ignores_nulls) {
    scan.needs_whole_rows = true;  // Any row of the result will do.
    excuse_operands(1);
  } else if (call.name == "sum" && subject == Role::grouped &&
             scan.table->columns[column.value().index].name == "retry_count") {
    scan.needs_whole_rows = true;  // It is null in the rows that stand for others.
  } else if (!is_one_of(call.name, "count min max bool_and bool_or")) {
    scan.can_count = false;  // Its result depends on how often a value occurs.
  }
}

// --- the mode ---

bool Translator::plan_order(const Query& query, std::span<const OrderTerm> order, Scope& scope) {
  const PlannedScan& scan = *scope.scan;
  ScanPlan& plan = scans_[scan.plan];
  const auto limit = literal_count(query.limit), offset = literal_count(query.offset);
  if (order.empty() || !limit || (query.offset && !offset) || plan.rows_max) return false;
  const auto role = [&](const OrderTerm& key) {
    return planned_column(key.term, scope).value_or(PlannedColumn()).role;
  };
  if (!is_invocation_table(*scan.table)) {  // Its rows are stored in this order.
    return order.size() == 1 && role(order[0]) == Role::partition_key && !order[0].is_descending;
  }
  plan.rows_wanted = *limit + offset.value_or(0);
  if (!is_time(role(order[0])) || (order.size() > 1 && role(order[1]) != Role::id) ||
      plan.rows_wanted > ordered_rows_max) {
    return false;
  }
  plan.order = {role(order[0]), order[0].is_descending, order[0].nulls_first};
  plan.are_ids_descending = order.size() > 1 && order[1].is_descending;
  return true;
}

bool Translator::plan_mode(const Query& query, std::span<const OrderTerm> order, Scope& scope) {
  if (!scope.scan || planning_ != Planning::with_index) return false;
  const PlannedScan& scan = *scope.scan;
  const Select& select = *query.select;
  if (!scan.is_alone || scan.is_lookup || scope.windows > 0 || select.qualify ||
      !select.distinct_on.empty()) {
    return false;
  }
  ScanPlan& plan = scans_[scan.plan];
  const bool is_grouped = !scope.group_keys.empty() || scope.aggregates > 0;
  // An aggregate in a subquery may belong to this SELECT.
  if (!is_grouped && scan.can_count && plan_order(query, order, scope)) {
    plan.mode = ScanPlan::Mode::ordered;
    return true;
  }
  const auto is_in_group = [](const PlannedColumn& column) {
    return column.role == Role::grouped || column.role == Role::service_key;
  };
  const bool by_key = std::ranges::count(scan.used, Role::service_key, &PlannedColumn::role) > 0;
  const bool needs_whole_rows = by_key || scan.needs_whole_rows;
  if ((is_grouped || select.is_distinct) && scan.can_count && !calls_random_ &&
      is_invocation_table(*scan.table) && std::ranges::all_of(scan.used, is_in_group) &&
      !(scan.first && plan.rows_max) && !(needs_whole_rows && (scan.first || plan.rows_max))) {
    plan.counts_by_key = by_key;
    plan.needs_whole_rows = needs_whole_rows;
    plan.mode = ScanPlan::Mode::counted;
    plan.order = scan.first;
    for (const PlannedColumn& column : scan.used) {
      if (std::ranges::count(plan.groups, column) == 0) plan.groups.push_back(column);
    }
  }
  return false;
}

}  // namespace perdure::query::sql

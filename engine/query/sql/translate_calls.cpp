// Calls of scalar, aggregate and window functions. translator.h has the overview.
#include <algorithm>

#include "engine/query/sql/operators.h"
#include "engine/query/sql/refusal.h"
#include "engine/query/sql/translator.h"

namespace perdure::query::sql {
namespace {

std::string order_name(const std::vector<OrderTerm>& order) {
  std::string names;
  for (const OrderTerm& key : order) {
    names += (names.empty() ? "" : ", ") + key.term.name + (key.is_descending ? " DESC" : " ASC") +
             (key.nulls_first ? " NULLS FIRST" : " NULLS LAST");
  }
  return names.empty() ? "" : " ORDER BY [" + names + "]";
}

Term apply_scalar(Builder& builder, const Expr& expr, Terms arguments) {
  const CallClauses& clauses = *expr.clauses;
  const std::string name = expr.text == "current_timestamp" ? "now" : expr.text;
  const Call call{.name = name, .arguments = std::move(arguments)};
  if (is_window_function(name)) refuse("the window function " + name + " needs OVER");
  Term term = scalar_function(builder, call);
  if (clauses.is_distinct || clauses.ignores_nulls || clauses.filter || !clauses.order.empty()) {
    refuse(name + " is not an aggregate function");
  }
  term.name = name + "(" + join_names(call.arguments, ",") + ")";
  return term;
}

Term apply_aggregate(Builder& builder, const AggregateCall& call, bool has_window) {
  if (has_window) {
    if (std::optional<Term> term = window_function(builder, call)) return std::move(*term);
    if (!is_aggregate(call.name, call.size())) refuse("no such window function: " + call.name);
  }
  return aggregate_function(builder, call);
}

}  // namespace

Term Translator::call(const Expr& expr, Scope& scope) {
  const Nesting nesting(depth_, 1);
  if (expr.clauses->window || is_aggregate(expr.text, expr.operands.size())) {
    return aggregate_call(expr, scope);
  }
  if (std::optional<Term> term = label_call(expr, scope)) return std::move(*term);
  return apply_scalar(builder_, expr, operands(expr, scope));
}

Term Translator::aggregate_call(const Expr& expr, Scope& scope) {
  const CallClauses& clauses = *expr.clauses;
  if (!scope.forbids_aggregates.empty()) {
    refuse(expr.text + " is not allowed in " + std::string(scope.forbids_aggregates));
  }
  // The arguments of an aggregate see the rows before grouping, and those of a window the groups.
  const std::size_t used = scope.ungrouped.size();
  const std::size_t used_by_scan = scope.scan ? scope.scan->used.size() : 0;
  const Scope::Aliases aliases = scope.aliases;
  if (!clauses.window) {
    scope.forbids_aggregates = "an aggregate function";
    scope.aliases = std::min(aliases, Scope::Aliases::after_columns);
  }
  AggregateCall call;
  call.name = expr.text;
  call.is_distinct = clauses.is_distinct;
  call.ignores_nulls = clauses.ignores_nulls;
  const bool counts_rows = expr.text == "count" && expr.operands.size() == 1 &&
                           expr.operands[0]->form == Expr::Form::star;
  if (!counts_rows) call.arguments = expressions(expr.operands, scope);
  if (call.is_distinct) {
    for (Term& argument : call.arguments) argument = unsign_zero(builder_, argument);
  }
  call.order = sort_keys(clauses.order, scope);
  std::string name = call.name + (call.is_distinct ? "(DISTINCT " : "(") +
                     (counts_rows ? "*" : join_names(call.arguments, ",")) + ")";
  if (call.ignores_nulls) name += " IGNORE NULLS";
  if (clauses.filter) {
    const Term filter = condition(*clauses.filter, scope, "FILTER");
    call.suffix = " FILTER (WHERE " + filter.sql + ")";
    name += " FILTER (WHERE " + filter.name + ")";
  }
  name += order_name(call.order);
  if (clauses.window) append_window(*clauses.window, scope, call.suffix, name);

  Term term = apply_aggregate(builder_, call, clauses.window.has_value());
  term.name = std::move(name);
  ++(clauses.window ? scope.windows : scope.aggregates);
  if (clauses.window) return term;
  plan_aggregate(call, used_by_scan, scope, term);
  scope.ungrouped.resize(used);
  scope.forbids_aggregates = "";
  scope.aliases = aliases;
  const bool is_extreme = term.sql.starts_with("min(") || term.sql.starts_with("max(");
  if (is_extreme && scope.extremes.size() < 2 &&
      std::ranges::count(scope.extremes, term.sql) == 0) {
    scope.extremes.push_back(term.sql);
  }
  return term;
}

std::vector<OrderTerm> Translator::sort_keys(const std::vector<SortKey>& keys, Scope& scope) {
  std::vector<OrderTerm> order;
  for (const SortKey& key : keys) {
    order.push_back({expression(*key.expr, scope), key.is_descending, key.nulls_first});
    require_order(order.back().term.type);
  }
  return order;
}

void Translator::append_window(const Window& window, Scope& scope, std::string& sql,
                               std::string& name) {
  // Each part comes from the nearest window that has it.
  const Window *partitioned = &window, *ordered = &window, *framed = &window;
  const auto& defined = scope.select->windows;
  auto visible = defined.end();
  for (const Window* each = &window; !each->base.empty(); each = &visible->window) {
    const auto found = std::find_if(defined.begin(), visible,
                                    [&](const auto& named) { return named.name == each->base; });
    if (found == visible) refuse("no such window: " + each->base);
    visible = found;
    work_ += defined.size();
    if (partitioned->partition.empty()) partitioned = &found->window;
    if (ordered->order.empty()) ordered = &found->window;
    if (framed->frame.empty()) framed = &found->window;
  }
  const Terms partition = expressions(partitioned->partition, scope);
  const std::vector<OrderTerm> order = sort_keys(ordered->order, scope);
  if (framed->has_range_offset && (order.size() != 1 || !order[0].term.type.is(Kind::integer) ||
                                   order[0].term.type == uint64_type)) {
    refuse("RANGE with an offset needs one sort key of type BIGINT");
  }
  std::string frame = framed->frame;
  if (frame.empty()) {
    frame = order.empty() ? "ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING"
                          : "RANGE BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW";
  }
  sql += " OVER (" + (partition.empty() ? "" : "PARTITION BY " + join_sql(partition)) +
         order_clause(order) + " " + frame + ")";
  if (!partition.empty()) name += " PARTITION BY [" + join_names(partition, ", ") + "]";
  name += order_name(order) + " " + frame;
}

}  // namespace perdure::query::sql

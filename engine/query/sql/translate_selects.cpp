// One SELECT: its items, grouping and order. translator.h has the overview.
#include <algorithm>

#include "engine/query/sql/numbers.h"
#include "engine/query/sql/operators.h"
#include "engine/query/sql/refusal.h"
#include "engine/query/sql/translator.h"

namespace perdure::query::sql {
namespace {

constexpr std::size_t result_columns_max = 2'000;  // SQLite's limit

// Fails if the rows of a group differ in its argument. Otherwise its result is true.
class SameInGroup final : public Accumulator {
 public:
  SameInGroup(std::string column, const DataType& type) : column_(std::move(column)), type_(type) {}

  void add(Arguments a) override {
    if (!first_) first_ = a[0];
    if (first_->is_null != a[0].is_null ||
        (!a[0].is_null && std::is_neq(compare(*first_, a[0], type_)))) {
      refuse("the column " + column_ + " must appear in GROUP BY or in an aggregate function");
    }
  }
  void remove(Arguments) override {}
  Datum result() override { return integer_datum(1); }

 private:
  const std::string column_;
  const DataType type_;
  std::optional<Datum> first_;
};

// The index of the item that a number in GROUP BY or ORDER BY stands for.
std::optional<std::size_t> item_position(const Expr& expr, std::size_t items) {
  if (expr.form != Expr::Form::number) return std::nullopt;
  const std::optional<Wide> position = parse_integer(expr.text);
  if (!position || *position < 1 || *position > items) {
    refuse("the position " + expr.text + " is not in the select list");
  }
  return static_cast<std::size_t>(*position - 1);
}

// SQLite would read a constant integer as a position.
std::string key_sql(const Term& key) { return key.constant ? "NULL" : key.sql; }

}  // namespace

Block Translator::select(const Query& query, Scope* outer) {
  const Select& select = *query.select;
  Scope scope{.outer = outer, .select = &select, .forbids_aggregates = "FROM"};
  Block block{.head = select.is_distinct ? "SELECT DISTINCT " : "SELECT "};
  if (!select.from.empty()) block.tail = " FROM " + from_clause(select, scope);
  scope.aliases = Scope::Aliases::after_columns;
  scope.forbids_aggregates = "WHERE";
  if (select.where) block.tail += " WHERE " + condition(*select.where, scope, "WHERE").sql;
  plan_condition(select, scope);
  block.tail += group_clause(select, scope);

  scope.ungrouped.clear();
  scope.forbids_aggregates = "";
  block.columns = select_items(select, scope);
  Terms having, kept;
  if (select.having) having.push_back(condition(*select.having, scope, "HAVING"));
  if (select.qualify) kept.push_back(condition(*select.qualify, scope, "QUALIFY"));
  scope.aliases = Scope::Aliases::before_columns;
  std::vector<OrderTerm> order = result_order(query.order, block.columns, scope);
  if (!select.distinct_on.empty()) {
    if (select.qualify) refuse("QUALIFY together with DISTINCT ON is not supported");
    Terms keys;
    for (const ExprPtr& key : select.distinct_on)
      keys.push_back(unsign_zero(builder_, result_key(*key, block.columns, scope)));
    kept.push_back({.sql = "(row_number() OVER (PARTITION BY " + join_sql(keys) +
                           order_clause(order) + ") = 1)"});
  }
  block.tail += having_clause(select, scope, std::move(having));
  if (!kept.empty()) block = keep_rows(std::move(block), kept[0], order);
  if (select.is_distinct) {
    for (Field& column : block.columns) column.term = unsign_zero(builder_, column.term);
  }

  // An OFFSET keeps SQLite from merging the query into an outer one, which would lose the order.
  const std::string ending = plan_mode(query, order, scope)
                                 ? limit_clause(query) + (query.offset ? "" : " OFFSET 0")
                                 : order_clause(order) + limit_clause(query);
  if (!ending.empty()) block.shape = Block::Shape::closed;
  block.tail += ending;
  return block;
}

std::string Translator::group_clause(const Select& select, Scope& scope) {
  Terms keys;
  scope.forbids_aggregates = "GROUP BY";
  for (const ExprPtr& key : select.group_by) {
    if (key->form != Expr::Form::number) {
      keys.push_back(expression(*key, scope));
      continue;
    }
    std::size_t items = 0;  // A position counts the columns that a star stands for.
    const std::size_t wanted = *item_position(*key, result_columns_max);
    for (const Select::Item& item : select.items) {
      if (item.expr->form != Expr::Form::star) {
        if (items++ == wanted) keys.push_back(alias_target(*item.expr, scope));
        continue;
      }
      for (const Field& field : star_fields(*item.expr, scope)) {
        if (items++ == wanted) keys.push_back(field.term);
      }
    }
    item_position(*key, items);
  }
  scope.forbids_aggregates = "";
  for (const Select::Item& item :
       select.groups_by_all ? select.items : std::span<const Select::Item>()) {
    const int before = scope.aggregates + scope.windows;
    Term key = alias_target(*item.expr, scope);
    if (scope.aggregates + scope.windows == before) keys.push_back(std::move(key));
  }
  std::string sql;
  for (const Term& key : keys) {
    sql += (sql.empty() ? " GROUP BY " : ", ") + key_sql(unsign_zero(builder_, key));
    scope.group_keys.push_back(key.sql);
  }
  return sql;
}

Fields Translator::star_fields(const Expr& star, Scope& scope) {
  Fields fields;
  for (const Field& field : scope.fields) {
    const bool is_meant = star.qualifier.empty() ? field.access != Field::Access::qualified
                                                 : field.qualifier == star.qualifier;
    if (!is_meant || field.access == Field::Access::hidden) continue;
    if (star.qualifier.empty() && field.access != Field::Access::normal) refuse_uncertain(field);
    fields.push_back({.qualifier = field.qualifier, .name = field.name, .term = use(field, scope)});
    charge(fields.back().term);
  }
  if (fields.empty()) {
    refuse(star.qualifier.empty() ? "SELECT * needs a FROM clause"
                                  : "no such table: " + star.qualifier);
  }
  return fields;
}

Fields Translator::select_items(const Select& select, Scope& scope) {
  Fields items;
  for (const auto& [expr, alias] : select.items) {
    if (expr->form == Expr::Form::star) {
      for (Field& field : star_fields(*expr, scope)) items.push_back(std::move(field));
    } else {
      Term term = alias_target(*expr, scope);
      const Field* const field =
          expr->form == Expr::Form::column && !alias ? find_field(*expr, scope.fields) : nullptr;
      items.push_back({.qualifier = field != nullptr ? field->qualifier : "",
                       .name = field != nullptr ? field->name : alias.value_or(term.name)});
      items.back().term = std::move(term);
    }
    if (items.size() > result_columns_max) refuse("a query has more than 2,000 columns");
  }
  return items;
}

Term Translator::result_key(const Expr& key, const Fields& items, Scope& scope) {
  if (const auto position = item_position(key, items.size())) return items[*position].term;
  if (key.form == Expr::Form::column && key.qualifier.empty() &&
      std::ranges::count(items, key.text, &Field::name) == 1) {
    return std::ranges::find(items, key.text, &Field::name)->term;
  }
  if (scope.select == nullptr || !scope.select->is_distinct) return expression(key, scope);
  // After DISTINCT, only the items are left to sort by.
  std::vector<std::string> selected;
  for (const Field& item : items) selected.push_back(item.term.sql);
  std::swap(scope.group_keys, selected);
  const std::size_t used = scope.ungrouped.size();
  Term term = expression(key, scope);
  if (scope.ungrouped.size() > used) {
    refuse("with SELECT DISTINCT, ORDER BY " + scope.ungrouped.back().name +
           " must appear in the select list");
  }
  std::swap(scope.group_keys, selected);
  return term;
}

std::vector<OrderTerm> Translator::result_order(const std::vector<SortKey>& keys,
                                                const Fields& items, Scope& scope) {
  std::vector<OrderTerm> order;
  for (const SortKey& key : keys) {
    order.push_back({result_key(*key.expr, items, scope), key.is_descending, key.nulls_first});
    charge(order.back().term);
    require_order(order.back().term.type);
  }
  return order;
}

std::string Translator::order_clause(const std::vector<OrderTerm>& order) {
  std::string sql;
  for (const OrderTerm& key : order) {
    sql += (sql.empty() ? " ORDER BY " : ", ") + key_sql(key.term) +
           (key.is_descending ? " DESC" : "") + (key.nulls_first ? " NULLS FIRST" : " NULLS LAST");
  }
  return sql;
}

// DataFusion refuses a column that is neither grouped nor aggregated, and SQLite takes it from any
// row. Such a column is accepted where SQLite's choice is defined: if all rows of the group agree,
// or if the query has one min or max, whose row SQLite then takes.
std::string Translator::having_clause(const Select& select, Scope& scope, Terms conditions) {
  const bool is_grouped = !scope.group_keys.empty() || scope.aggregates > 0;
  if (select.having && !is_grouped) refuse("HAVING needs GROUP BY or an aggregate function");
  std::ranges::sort(scope.ungrouped, {}, &Term::sql);
  const auto repeated = std::ranges::unique(scope.ungrouped, {}, &Term::sql);
  scope.ungrouped.erase(repeated.begin(), repeated.end());
  if (!is_grouped || scope.extremes.size() == 1) scope.ungrouped.clear();
  for (const Term& column : scope.ungrouped) {
    const std::string check = builder_.aggregate("same " + column.name, boolean_type, {column},
                                                 [name = column.name, type = column.type] {
                                                   return std::make_unique<SameInGroup>(name, type);
                                                 });
    conditions.push_back({.sql = check + "(" + column.sql + ")"});
  }
  return conditions.empty() ? "" : " HAVING " + junction("AND", conditions).sql;
}

// Filters by a condition with window functions, which SQLite allows only in the select list. The
// sort keys pass through the subquery as well.
Block Translator::keep_rows(Block inner, const Term& condition, std::vector<OrderTerm>& order) {
  const std::size_t items = inner.columns.size();
  for (const OrderTerm& key : order) inner.columns.push_back({.term = key.term});
  inner.columns.push_back({.term = condition});
  std::string head = std::exchange(inner.head, "SELECT ");
  Block block = subquery_of(inner);
  block.head = std::move(head);
  block.tail += " WHERE " + block.columns.back().term.sql;
  for (std::size_t i = 0; i < order.size(); ++i) order[i].term = block.columns[items + i].term;
  block.columns.resize(items);
  return block;
}

}  // namespace perdure::query::sql

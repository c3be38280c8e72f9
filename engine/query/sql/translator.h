// engine/query/sql/translator.h
//
// Resolves the names in a syntax tree, gives every expression a type, and writes the query for
// SQLite. No name of the client's reaches SQLite: relations become t1, t2, ... and the columns of
// a query c0, c1, ...
//
//     translate_queries.cpp      WITH, VALUES, set operations, LIMIT
//     translate_selects.cpp      one SELECT: its items, grouping and order
//     translate_relations.cpp    FROM
//     translate_scans.cpp        how the first table of FROM is read
//     translate_names.cpp        columns and aliases
//     translate_expressions.cpp  literals, operators and subqueries
//     translate_calls.cpp        functions, aggregates and windows
//     translate_labels.cpp       label() and has_label_value()
#pragma once

#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "engine/query/scan_plan.h"
#include "engine/query/sql/aggregates.h"
#include "engine/query/sql/builder.h"
#include "engine/query/sql/parser.h"

namespace perdure::query::sql {

// A column that an expression can name.
struct Field {
  enum class Access {
    normal,
    qualified,  // the right side of a USING column: only as `table.column`
    // A USING column of an outer join. DataFusion may show the side that has no row, by its name
    // and in `*`, or only in `*`. Such a use is refused.
    uncertain,
    uncertain_in_star,
    hidden,  // not in `*`
  };
  std::string qualifier;
  std::string name;
  Term term;
  Access access = Access::normal;
};
using Fields = std::vector<Field>;

// A translated query: `head`, the columns, `tail`.
struct Block {
  enum class Shape {
    select,    // It can be an operand of a set operation, with casts around its columns.
    compound,  // It can be the left operand. `head` has all of its text.
    closed,    // It must become a subquery first.
  };
  Shape shape = Shape::select;
  std::string head = "SELECT ";
  Fields columns;
  bool lists_columns = true;  // false if `head` has them
  std::string tail;

  std::string sql() const;
};

class Translator {
 public:
  Translator(Builder& builder, const Parsed&, Planning = Planning::with_index);
  Block statement() { return query(root_, nullptr); }
  std::vector<ScanPlan> take_scans() { return std::move(scans_); }

 private:
  // What a SELECT has done so far with the table whose scan is planned.
  struct PlannedScan {
    std::size_t plan = 0;  // its index in `scans_`
    const Table* table = nullptr;
    std::string alias;
    bool is_alone = false;   // in FROM
    bool is_lookup = false;  // WHERE names the keys of its rows
    // Each use of a column, except those that the mode `counted` supports in a way of their own.
    std::vector<PlannedColumn> used = {};
    bool can_count = true;
    std::optional<TimeOrder> first = {};  // Its aggregates need the first row in this order.
    bool needs_whole_rows = false;        // as in ScanPlan
  };

  // What the expressions of one SELECT can see, and what they have used.
  struct Scope {
    enum class Aliases { hidden, after_columns, before_columns };
    Scope* outer = nullptr;
    const Select* select = nullptr;
    Fields fields;
    Aliases aliases = Aliases::hidden;
    std::string_view forbids_aggregates = "this clause";  // empty where they are allowed

    std::vector<std::string> group_keys;
    Terms ungrouped;  // columns used outside of aggregates and group keys
    int aggregates = 0;
    std::vector<std::string> extremes;  // the distinct calls of min and max
    int windows = 0;
    std::optional<PlannedScan> scan;
  };

  struct Definition {
    std::string name;
    std::string sql_name;
    Fields columns;
    bool is_used = false;
  };

  // Queries.
  Block query(const Query&, Scope* outer);
  std::string definitions(const Query&, Scope* outer);
  Block recursive_query(const Query::Definition&, const std::string& sql_name, Scope* outer);
  Block values(const Query&, Scope* outer);
  Block combination(const Query&, Scope* outer, Block first, const Definition* recursive);
  void restore_types(Block&, const Fields& original);
  Block subquery_of(const Block&);
  std::string operand_sql(Block, const Fields& wanted, bool is_left, bool compares_rows);
  void sort_and_limit(Block&, const Query&, Scope* outer);
  std::string limit_clause(const Query&);
  std::string new_alias() { return "t" + std::to_string(++aliases_); }

  // One SELECT.
  Block select(const Query&, Scope* outer);
  std::string group_clause(const Select&, Scope&);
  Fields star_fields(const Expr& star, Scope&);
  Fields select_items(const Select&, Scope&);
  std::vector<OrderTerm> result_order(const std::vector<SortKey>&, const Fields& items, Scope&);
  Term result_key(const Expr&, const Fields& items, Scope&);
  std::string having_clause(const Select&, Scope&, Terms conditions);
  Block keep_rows(Block, const Term& condition, std::vector<OrderTerm>& order);
  static std::string order_clause(const std::vector<OrderTerm>&);

  // FROM.
  std::string relations(const std::vector<Relation>&, Scope&);
  std::string relation(const Relation&, Scope&, Fields&);
  std::string table(const Relation&, const std::string& alias, Fields&);
  std::string table_function(const Relation&, const std::string& alias, Scope&, Fields&);
  Terms shared_conditions(const Relation&, std::span<Field> left, Fields& right);
  static Fields fields_of(const Fields& columns, const std::string& alias);
  static void rename(Fields&, const std::vector<std::string>& names);

  // Scans.
  std::string from_clause(const Select&, Scope&);
  const Table* plannable_table(const Relation&) const;
  static std::optional<PlannedColumn> planned_column(const Term&, const Scope&);
  const Field* planned_field(const Expr&, const Scope&);
  void plan_condition(const Select&, Scope&);
  Condition scan_condition(const Expr&, Scope&, std::size_t& time_tests);
  Condition scan_test(const Expr&, Scope&, std::size_t& time_tests);
  bool looks_up(const Expr&, Role, const Scope&);
  static void plan_aggregate(const AggregateCall&, std::size_t used, Scope&, Term&);
  // True: the cursor returns the rows in this order.
  bool plan_mode(const Query&, std::span<const OrderTerm>, Scope&);
  bool plan_order(const Query&, std::span<const OrderTerm>, Scope&);

  // Names.
  Term column(const Expr&, Scope&);
  Term alias_target(const Expr& target, Scope&);
  static Term use(const Field&, Scope&);
  const Field* find_field(const Expr& column, const Fields&);
  const Expr* find_alias(const Expr& column, const Scope&);
  bool is_known(const Expr& column, const Scope&);
  [[noreturn]] static void refuse_uncertain(const Field&);

  // Expressions.
  void charge(const Term&);
  Term expression(const Expr&, Scope&);
  Terms expressions(const std::vector<ExprPtr>&, Scope&);
  Term condition(const Expr&, Scope&, std::string_view clause);
  Term dispatch(const Expr&, Scope&);
  Terms operands(const Expr&, Scope&);
  Term operation(const Expr&, const Terms& operands);
  Term predicate(const Expr&, Terms operands);
  Term binary(const Expr&, const Terms& operands);
  Term cases(const Expr&, Terms operands);
  Term cast(const Expr&, const Term& operand);
  Term row_comparison(const Expr&, Scope&);
  Term subquery(const Expr&, Scope&);
  Term subquery_test(const Expr&, Terms left, const Block&);

  // Calls.
  Term call(const Expr&, Scope&);
  Term aggregate_call(const Expr&, Scope&);
  std::vector<OrderTerm> sort_keys(const std::vector<SortKey>&, Scope&);
  void append_window(const Window&, Scope&, std::string& sql, std::string& name);

  // Labels.
  std::optional<Term> label_call(const Expr&, Scope&);
  // The values of which a row must have one to satisfy the expression. Empty: it need not.
  std::vector<std::string> required_label_values(const Expr&, Scope&);

  Builder& builder_;
  const Query& root_;
  // The statement calls a function that only SQLite has, so INTEGER and REAL have 64 bits.
  const bool is_sqlite_dialect_;
  const bool calls_random_;
  const Planning planning_;
  std::vector<ScanPlan> scans_;
  std::deque<Definition> definitions_;  // those in scope, the innermost last
  int aliases_ = 0;
  int depth_ = 0;
  int subqueries_added_ = 0;
  std::size_t work_ = 0;
};

}  // namespace perdure::query::sql

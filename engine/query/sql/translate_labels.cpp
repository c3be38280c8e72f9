// The functions that read the column `labels` of the table in FROM. translator.h has the overview.
#include <algorithm>

#include "engine/query/sql/functions.h"
#include "engine/query/sql/json_text.h"
#include "engine/query/sql/operators.h"
#include "engine/query/sql/refusal.h"
#include "engine/query/sql/translator.h"

namespace perdure::query::sql {
namespace {

Expr labels_column() { return {.form = Expr::Form::column, .text = "labels"}; }

bool is_call_of(const Expr& expr, std::string_view function) {
  return expr.form == Expr::Form::call && expr.text == function;
}

Datum has_label_value(Arguments arguments) {
  if (arguments[1].is_null) return {};
  for (JsonChildren labels(arguments[0].text); labels.next();) {
    if (json_string_content(first_json_value(labels.rest()).value_or("")) == arguments[1].text)
      return integer_datum(1);
  }
  return integer_datum(0);
}

// The literals of `label(…) = 'a'`, `label(…) IN ('a', 'b')` and `has_label_value('a')`.
std::vector<std::string> label_values_in(const Expr& test) {
  const bool is_comparison = (test.form == Expr::Form::binary && test.text == "=") ||
                             (test.form == Expr::Form::in_list && !test.is_negated);
  if (!is_comparison && !is_call_of(test, "has_label_value")) return {};
  const std::size_t side =
      test.form == Expr::Form::binary && test.operands[0]->form == Expr::Form::text ? 1 : 0;
  if (is_comparison && !is_call_of(*test.operands[side], "label")) return {};
  std::vector<std::string> values;
  for (std::size_t i = 0; i < test.operands.size(); ++i) {
    if (is_comparison && i == side) continue;
    if (test.operands[i]->form != Expr::Form::text) return {};
    values.push_back(test.operands[i]->text);
  }
  return values;
}

}  // namespace

std::optional<Term> Translator::label_call(const Expr& expr, Scope& scope) {
  if (expr.text != "label" && expr.text != "has_label_value") return std::nullopt;
  const CallClauses& clauses = *expr.clauses;
  if (clauses.is_distinct || clauses.ignores_nulls || clauses.filter || !clauses.order.empty())
    refuse(expr.text + " is not an aggregate function");
  if (expr.operands.size() != 1)
    refuse(expr.text + " takes one argument, such as " + expr.text + "('order')");
  const Expr source = labels_column();
  if (!is_known(source, scope))
    refuse(expr.text + " needs the column labels of sys_invocation in FROM");
  const Term argument = expression(*expr.operands[0], scope);
  if (!argument.type.is(Kind::text))
    refuse("the argument of " + expr.text + " must be text, but is " + name_of(argument.type));
  const Terms arguments = {expression(source, scope), argument};
  Term term = expr.text == "label"
                  ? scalar_function(builder_, {.name = "json_get_str", .arguments = arguments})
                  : builder_.call(expr.text, boolean_type, arguments, has_label_value,
                                  {.accepts_null = true});
  term.name = expr.text + "(" + argument.name + ")";
  return term;
}

std::vector<std::string> Translator::required_label_values(const Expr& expr, Scope& scope) {
  if (expr.form != Expr::Form::junction) {
    std::vector<std::string> values = label_values_in(expr);
    if (!values.empty() && planned_field(labels_column(), scope) == nullptr) values.clear();
    return values;
  }
  std::vector<std::string> all;
  for (const ExprPtr& operand : expr.operands) {
    std::vector<std::string> values = required_label_values(*operand, scope);
    if (values.empty() == (expr.text != "AND")) return values;
    all.insert(all.end(), values.begin(), values.end());
  }
  return all;
}

}  // namespace perdure::query::sql

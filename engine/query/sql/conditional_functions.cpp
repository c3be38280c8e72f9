// Functions that choose among their arguments.
#include "engine/query/sql/functions.h"
#include "engine/query/sql/operators.h"

namespace perdure::query::sql {
namespace {

Term first_not_null(Builder& builder, Terms terms, const std::string& what) {
  const DataType type = builder.unify(terms, Meeting::comparison, what);
  if (terms.size() == 1) return terms[0];
  return {.sql = "coalesce(" + join_sql(terms) + ")", .type = type};
}

// DataFusion casts both arguments of ifnull to the first of a list of types that can hold them.
Term if_null(Builder& builder, Terms terms, const std::string& what) {
  const DataType one = terms[0].type, other = terms[1].type;
  std::optional<DataType> type = common_type(one, other, Meeting::alternatives);
  if (one.is(Kind::any) || other.is(Kind::any)) {
    type = any_type;
  } else if (one.is(Kind::text) || other.is(Kind::text) || !type || type->kind > Kind::real) {
    type = text_type;
  } else if (one.is(Kind::decimal) || other.is(Kind::decimal)) {
    type = float64_type;
  } else if (type->is(Kind::decimal)) {
    type = float32_type;
  } else if (one.is(Kind::boolean) != other.is(Kind::boolean) && !type->is(Kind::boolean)) {
    type = text_type;
  }
  for (Term& term : terms) term = builder.cast(term, *type);
  return first_not_null(builder, std::move(terms), what);
}

Term choose(Builder& builder, const std::string& condition, Terms branches,
            const std::string& what) {
  const DataType type = builder.unify(branches, Meeting::alternatives, what);
  return {.sql = "iif(" + condition + ", " + join_sql(branches) + ")", .type = type};
}

// greatest and least skip NULL. SQLite's max and min of several arguments return it.
Term extreme(Builder& builder, const Call& call, const std::string& what) {
  Terms terms = call.arguments;
  const DataType type = builder.unify(terms, Meeting::comparison, what);
  require_order(type);
  const bool wants_greatest = call.name == "greatest" || call.name == "max";
  const auto pick = [=](Arguments a) {
    const Datum* best = a.data();
    for (const Datum& each : a) {
      if (each.is_null) continue;
      if (best->is_null || std::is_gt(compare(each, *best, type)) == wants_greatest) best = &each;
    }
    return *best;
  };
  return builder.call(call.name, type, terms, pick,
                      {.accepts_null = call.name == "greatest" || call.name == "least"});
}

}  // namespace

std::optional<Term> conditional_function(Builder& builder, const Call& call) {
  const std::string what = "the arguments of " + call.name;
  if (call.is("coalesce", 1, any_count)) return first_not_null(builder, call.arguments, what);
  if (call.is("ifnull nvl", 2)) return if_null(builder, call.arguments, what);
  if (call.is("greatest least max min", 1, any_count)) return extreme(builder, call, what);
  if (call.is("nvl2", 3))
    return choose(builder, call[0].sql + " IS NOT NULL", {call[1], call[2]}, what);
  if (call.is("iif", 3)) {
    return choose(builder, builder.condition(call[0], "the condition of iif").sql,
                  {call[1], call[2]}, what);
  }
  if (call.is("nullif", 2)) {
    Terms terms = call.arguments;
    const DataType type = builder.unify(terms, Meeting::comparison, what);
    if (type.is(Kind::interval)) {
      const std::string is_equal = comparison(builder, "=", terms[0], terms[1]).sql;
      return Term{.sql = "iif(" + is_equal + ", NULL, " + terms[0].sql + ")", .type = type};
    }
    return Term{.sql = "nullif(" + join_sql(terms) + ")", .type = type};
  }
  return std::nullopt;
}

}  // namespace perdure::query::sql

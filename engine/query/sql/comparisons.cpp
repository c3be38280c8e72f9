#include <algorithm>

#include "engine/query/sql/calendar.h"
#include "engine/query/sql/casts.h"
#include "engine/query/sql/characters.h"
#include "engine/query/sql/json_text.h"
#include "engine/query/sql/operators.h"
#include "engine/query/sql/refusal.h"

namespace perdure::query::sql {
namespace {

// Casts a constant to the type of the value that it is compared with, instead of casting that
// value in every row. Like DataFusion, this drops a timestamp's digits beyond the other's unit.
void narrow_constant(Builder& builder, Term& term, const DataType& type) {
  if (!term.constant) return;
  const bool is_instant = term.type.is(Kind::timestamp) || term.type.is(Kind::text);
  if ((type.is(Kind::timestamp) && is_instant && term.type.scale >= type.scale) ||
      (type.is(Kind::timestamp) && term.type.is(Kind::text)) ||
      (type.is(Kind::integer) && term.type.is(Kind::integer) &&
       fits(term.constant->integer, type))) {
    term = builder.cast(term, type);
  }
}

// Reads a JSON value as the type that it is compared with. DataFusion's result for a value of
// another type depends on the form of the comparison, so such a value is refused.
Term json_operand(Builder& builder, const Term& term, const DataType& type) {
  if (!type.is_number() && !type.is(Kind::text) && !type.is(Kind::boolean)) {
    refuse("cannot compare JSON with " + name_of(type) + "; use ->> and a cast");
  }
  return builder.call("json", type, {term}, [type](Arguments a) {
    const std::string& json = a[0].text;
    Datum value = cast_value(a[0], json_type, type);
    if (value.is_null || json.starts_with('"') != type.is(Kind::text) ||
        (type.is(Kind::real) && json.find_first_of(".eE") == std::string::npos)) {
      refuse("cannot compare the JSON value " + excerpt(json) + " with " + name_of(type) +
             "; use json_get_str, json_get_int or json_get_float");
    }
    return value;
  });
}

// Durations and intervals are compared by their lengths. DataFusion compares months, then days,
// then nanoseconds, so that every duration is less than one day for it.
Term span_length(Builder& builder, const Term& span) {
  const DataType type = span.type;
  Term length =
      builder.call("span_length", decimal_type(decimal_digits_max, 0), {span}, [type](Arguments a) {
        return integer_datum(type.is(Kind::interval) ? length_of(a[0].interval)
                                                     : a[0].integer * tick_of(type));
      });
  length.name = span.name;
  return length;
}

// Backtracks only to the last %, which is enough, and needs no recursion.
bool matches_pattern(std::string_view text, std::string_view pattern, std::string_view escape) {
  std::optional<std::pair<std::string_view, std::string_view>> retry;
  while (!text.empty() || !pattern.empty()) {
    if (!pattern.empty()) {
      std::string_view wanted = take_character(pattern);
      const bool is_escaped = wanted == escape && !pattern.empty();
      if (is_escaped) wanted = take_character(pattern);
      if (!is_escaped && wanted == "%") {
        if (pattern.empty()) return true;
        retry.emplace(text, pattern);
        continue;
      }
      if (!text.empty() && (take_character(text) == wanted || (!is_escaped && wanted == "_"))) {
        continue;
      }
    }
    if (!retry || retry->first.empty()) return false;
    take_character(retry->first);
    std::tie(text, pattern) = *retry;
  }
  return true;
}

}  // namespace

Term unsign_zero(Builder& builder, const Term& term) {
  if (!term.type.is(Kind::real)) return term;
  Term result = builder.call("unsign_zero", term.type, {term},
                             [](Arguments a) { return a[0].real == 0 ? real_datum(0) : a[0]; });
  result.name = term.name;
  return result;
}

void make_comparable(Builder& builder, Terms& terms) {
  for (Term& term : terms) {
    if (term.type.is(Kind::json)) {
      term = json_operand(builder, term, (&term == terms.data() ? terms.back() : terms[0]).type);
    }
  }
  const auto variable =
      std::ranges::find_if(terms, [](const Term& term) { return !term.constant; });
  if (variable != terms.end()) {
    for (Term& term : terms) narrow_constant(builder, term, variable->type);
  }
  if (std::ranges::any_of(terms, [](const Term& term) { return term.type.is(Kind::list); })) {
    for (Term& term : terms) {  // SQLite's dialect compares a list with its JSON text.
      if (term.type.is(Kind::text)) term = builder.plain(term);
    }
  }
  const Terms given = terms;
  const DataType type = builder.unify(terms, Meeting::comparison, "the compared values");
  for (std::size_t i = 0; i < terms.size(); ++i) {
    // A duration of more than 292 years does not fit an interval.
    const Term& span = given[i].type.is(Kind::duration) ? given[i] : terms[i];
    terms[i] =
        type.is(Kind::interval) ? span_length(builder, span) : unsign_zero(builder, terms[i]);
  }
}

void make_pairs_comparable(Builder& builder, Terms& left, Terms& right) {
  for (std::size_t i = 0; i < left.size(); ++i) {
    Terms pair = {left[i], right[i]};
    make_comparable(builder, pair);
    left[i] = std::move(pair[0]);
    right[i] = std::move(pair[1]);
  }
}

Term comparison(Builder& builder, std::string_view sign, const Term& left, const Term& right) {
  Terms operands = {left, right};
  make_comparable(builder, operands);
  if (sign.starts_with('<') || sign.starts_with('>')) require_order(operands[0].type);
  return {.sql = "(" + join_sql(operands, " " + std::string(sign) + " ") + ")",
          .type = boolean_type};
}

void require_compatible_zones(const DataType& one, const DataType& other) {
  if (one.is(Kind::timestamp) && other.is(Kind::timestamp) && (!one.zone || !other.zone) &&
      offset_of(one) != offset_of(other)) {
    refuse("matching " + name_of(one) + " with " + name_of(other) +
           " is ambiguous; give both a zone with AT TIME ZONE");
  }
}

void require_order(const DataType& type) {
  if (type.is(Kind::list)) refuse("ordering lists is not supported");
  if (type.is(Kind::json)) refuse("JSON values have no order; use ->> and a cast");
}

// A balanced tree keeps a long chain below SQLite's limit on the depth of an expression.
Term junction(std::string_view word, std::span<const Term> conditions) {
  if (conditions.size() == 1) return conditions.front();
  const std::size_t half = conditions.size() / 2;
  return {.sql = "(" + junction(word, conditions.first(half)).sql + " " + std::string(word) + " " +
                 junction(word, conditions.subspan(half)).sql + ")",
          .type = boolean_type};
}

Term like(Builder& builder, const Terms& operands, bool ignores_case) {
  const Term escape = operands.size() > 2 ? operands[2] : text_term("\\");
  if (count_characters(constant_of(escape, Kind::text, "ESCAPE").text) != 1) {
    refuse("ESCAPE must be a single character");
  }
  const auto match = [ignores_case](Arguments a) {
    if (!ignores_case) return integer_datum(matches_pattern(a[0].text, a[1].text, a[2].text));
    return integer_datum(
        matches_pattern(fold_case(a[0].text), fold_case(a[1].text), fold_case(a[2].text)));
  };
  return builder.call(ignores_case ? "ilike" : "like", boolean_type,
                      {builder.plain_text(operands[0]), builder.plain_text(operands[1]), escape},
                      match, {.searches_text = true});
}

}  // namespace perdure::query::sql

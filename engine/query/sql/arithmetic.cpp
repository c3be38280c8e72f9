#include <algorithm>
#include <cmath>

#include "engine/query/sql/calendar.h"
#include "engine/query/sql/numbers.h"
#include "engine/query/sql/operators.h"
#include "engine/query/sql/refusal.h"

namespace perdure::query::sql {
namespace {

[[noreturn]] void refuse_operands(std::string_view sign, const Term& left, const Term& right) {
  refuse("cannot compute " + name_of(left.type) + " " + std::string(sign) + " " +
         name_of(right.type));
}

Wide compute_exact(char sign, Wide left, Wide right) {
  if (sign == '+' || sign == '-') return checked_add(left, sign == '+' ? right : -right);
  if (sign == '*') return checked_multiply(left, right);
  if (right == 0) refuse("division by zero");
  return sign == '/' ? left / right : left % right;
}

double compute_real(char sign, double left, double right) {
  switch (sign) {
    case '+': return left + right;
    case '-': return left - right;
    case '*': return left * right;
    case '/': return left / right;
    default: return std::fmod(left, right);
  }
}

// As in SQLite, two integers give an integer, and anything else a real.
Datum compute_any(char sign, const Datum& left, const Datum& right) {
  if (left.held == Kind::integer && right.held == Kind::integer) {
    return in_range(compute_exact(sign, left.integer, right.integer), int64_type);
  }
  const auto real = [](const Datum& number) {
    return number.held == Kind::real ? number.real : static_cast<double>(number.integer);
  };
  return real_datum(compute_real(sign, real(left), real(right)));
}

std::string label_of(char sign) { return std::string("compute") + sign; }

// The precision and scale of the result are Arrow's.
Term decimal_arithmetic(Builder& builder, char sign, const Terms& operands) {
  const DataType left = operands[0].type, right = operands[1].type;
  const int left_whole = left.precision - left.scale, right_whole = right.precision - right.scale;
  int scale = std::max(left.scale, right.scale);
  int precision = scale + (sign == '%' ? std::min(left_whole, right_whole)
                                       : std::max(left_whole, right_whole) + 1);
  int left_shift = scale - left.scale, right_shift = scale - right.scale;
  if (sign == '*') {
    scale = left.scale + right.scale;
    if (scale > decimal_digits_max) refuse("a product has more than 38 digits after the point");
    precision = left.precision + right.precision + 1;
    left_shift = right_shift = 0;
  } else if (sign == '/') {
    scale = std::min(left.scale + 4, decimal_digits_max);
    left_shift = scale - left.scale + right.scale;
    right_shift = 0;
    precision = left.precision + left_shift;
  }
  const DataType result = decimal_type(precision, scale);
  return builder.call(label_of(sign), result, operands, [=](Arguments a) {
    return in_range(compute_exact(sign, checked_multiply(a[0].integer, power_of_ten(left_shift)),
                                  checked_multiply(a[1].integer, power_of_ten(right_shift))),
                    result);
  });
}

Term number_arithmetic(Builder& builder, char sign, const Term& left, const Term& right) {
  const bool has_real = left.type.is(Kind::real) || right.type.is(Kind::real);
  DataType type = *common_type(left.type, right.type, Meeting::comparison);
  if (type.is(Kind::decimal) && has_real) type = left.type.is(Kind::real) ? left.type : right.type;
  if (type.is(Kind::decimal)) {
    const bool has_decimal = left.type.is(Kind::decimal) || right.type.is(Kind::decimal);
    const auto decimal = [&](const Term& term) {
      return builder.cast(term, has_decimal ? as_decimal(term.type) : type);
    };
    return decimal_arithmetic(builder, sign, {decimal(left), decimal(right)});
  }
  const Terms operands = {builder.cast(left, type), builder.cast(right, type)};
  return builder.call(label_of(sign), type, operands, [=](Arguments a) {
    if (type.is(Kind::any)) return compute_any(sign, a[0], a[1]);
    if (type.is(Kind::real)) return real_in(compute_real(sign, a[0].real, a[1].real), type);
    return in_range(compute_exact(sign, a[0].integer, a[1].integer), type);
  });
}

bool is_instant(const DataType& type) { return type.is(Kind::date) || type.is(Kind::timestamp); }
bool is_span(const DataType& type) { return type.is(Kind::duration) || type.is(Kind::interval); }

Interval scale_interval(const Interval& interval, Wide factor) {
  return make_interval(factor * interval.months, factor * interval.days, factor * interval.nanos);
}

Term shift_instant(Builder& builder, char sign, const Term& instant, const Term& span) {
  // SQLite's date functions return text.
  const DataType type = is_instant(instant.type) ? instant.type : timestamp_type(9, 0);
  const Terms operands = {builder.cast(instant, type), builder.cast(span, interval_type)};
  // DataFusion truncates a duration to the instant's unit before it adds it.
  const bool truncates = type.is(Kind::date) || span.type.is(Kind::duration);
  const std::string label = std::string(label_of(sign)) + (truncates ? " whole units" : "");
  return builder.call(label, type, operands, [=](Arguments a) {
    Interval interval = scale_interval(a[1].interval, sign == '+' ? 1 : -1);
    if (truncates) interval.nanos -= interval.nanos % static_cast<std::int64_t>(tick_of(type));
    const Wide local = add_interval(a[0].integer * tick_of(type) + offset_of(type), interval);
    return in_range(divide_down(local - offset_of(type), tick_of(type)), type);
  });
}

// Adds or subtracts the counts of two terms.
Term count_arithmetic(Builder& builder, char sign, const DataType& result, const Terms& operands) {
  return builder.call(label_of(sign), result, operands, [=](Arguments a) {
    return in_range(compute_exact(sign, a[0].integer, a[1].integer), result);
  });
}

Term span_arithmetic(Builder& builder, char sign, const Term& left, const Term& right) {
  if (left.type.is(Kind::duration) && left.type == right.type) {
    return count_arithmetic(builder, sign, left.type, {left, right});
  }
  const Terms operands = {builder.cast(left, interval_type), builder.cast(right, interval_type)};
  return builder.call(label_of(sign), interval_type, operands, [=](Arguments a) {
    const Interval one = a[0].interval, other = a[1].interval;
    return interval_datum(make_interval(compute_exact(sign, one.months, other.months),
                                        compute_exact(sign, one.days, other.days),
                                        compute_exact(sign, one.nanos, other.nanos)));
  });
}

Term time_arithmetic(Builder& builder, char sign, const Term& left, const Term& right) {
  const DataType &one = left.type, &other = right.type;
  const auto may_be_instant = [](const DataType& type) {
    return is_instant(type) || type.is(Kind::text) || type.is(Kind::any);
  };
  if (sign == '*' && one.is(Kind::interval) && other.is(Kind::integer)) {
    return builder.call(label_of(sign), one, {left, right}, [](Arguments a) {
      return interval_datum(
          scale_interval(a[0].interval, in_range(a[1].integer, int64_type).integer));
    });
  }
  const bool is_reversed = (sign == '*' && one.is(Kind::integer) && other.is(Kind::interval)) ||
                           (sign == '+' && !is_instant(one) && is_instant(other));
  if (is_reversed) return time_arithmetic(builder, sign, right, left);
  if (sign != '+' && sign != '-') refuse_operands({&sign, 1}, left, right);
  if (is_span(one) && is_span(other)) return span_arithmetic(builder, sign, left, right);
  if (may_be_instant(one) && is_span(other)) return shift_instant(builder, sign, left, right);
  if (one.is(Kind::date) && other.is(Kind::integer)) {
    return count_arithmetic(builder, sign, one, {left, right});
  }
  if (sign == '-' && may_be_instant(one) && may_be_instant(other)) {
    // With equal units DataFusion converts neither, so a time without a zone counts as UTC.
    if (one.is(Kind::timestamp) && other.is(Kind::timestamp) && one.scale == other.scale) {
      return count_arithmetic(builder, sign, duration_type(one.scale), {left, right});
    }
    Terms operands = {left, right};
    const DataType type = builder.unify(operands, Meeting::comparison, "the operands of -");
    return count_arithmetic(builder, sign,
                            type.is(Kind::date) ? int64_type : duration_type(type.scale), operands);
  }
  refuse_operands({&sign, 1}, left, right);
}

// Keeps the low bits of the number that the type has.
Wide wrap(Wide number, const DataType& type) {
  const Wide modulus = Wide{1} << type.bits, low = number & (modulus - 1);
  return fits(low, type) ? low : low - modulus;
}

}  // namespace

Term arithmetic(Builder& builder, char sign, const Term& left, const Term& right) {
  if (left.type.is(Kind::null) != right.type.is(Kind::null)) {
    const DataType& known = left.type.is(Kind::null) ? right.type : left.type;
    const DataType type =
        known.is_number() || is_instant(known) || is_span(known) ? known : int64_type;
    return arithmetic(builder, sign, left.type.is(Kind::null) ? builder.cast(left, type) : left,
                      right.type.is(Kind::null) ? builder.cast(right, type) : right);
  }
  const auto is_time = [](const Term& term) { return is_instant(term.type) || is_span(term.type); };
  if (is_time(left) || is_time(right)) return time_arithmetic(builder, sign, left, right);
  return number_arithmetic(builder, sign, builder.number(left, {&sign, 1}),
                           builder.number(right, {&sign, 1}));
}

Term bitwise(Builder& builder, std::string_view sign, const Term& left, const Term& right) {
  Terms operands = {builder.number(left, sign), builder.number(right, sign)};
  DataType type = *common_type(operands[0].type, operands[1].type, Meeting::comparison);
  if (type.is(Kind::any)) type = int64_type;
  if (left.type.is(Kind::integer) && right.type.is(Kind::integer) && type.is(Kind::decimal)) {
    type = uint64_type;
  }
  if (!type.is(Kind::integer)) refuse_operands(sign, left, right);
  for (Term& operand : operands) operand = builder.cast(operand, type);
  return builder.call("bits" + std::string(sign), type, operands, [type, c = sign[0]](Arguments a) {
    const Wide one = a[0].integer, other = a[1].integer;
    const auto shift = static_cast<int>(other & (type.bits - 1));
    switch (c) {
      case '&': return integer_datum(one & other);
      case '|': return integer_datum(one | other);
      case '#': return integer_datum(one ^ other);
      case '<': return integer_datum(wrap(one << shift, type));
      default: return integer_datum(one >> shift);
    }
  });
}

Term negate(Builder& builder, const Term& term) {
  if (term.type.is(Kind::null)) return term;
  Term operand = is_span(term.type) ? term : builder.number(term, "-");
  if (operand.type.is_unsigned) operand = builder.cast(operand, int64_type);
  const DataType type = operand.type;
  return builder.call("negate", type, {operand}, [type](Arguments a) {
    if (type.is(Kind::interval)) return interval_datum(scale_interval(a[0].interval, -1));
    return a[0].held == Kind::real ? real_datum(-a[0].real) : in_range(-a[0].integer, type);
  });
}

Term concatenate(Builder& builder, const Term& left, const Term& right) {
  const auto is_binary = [](const Term& term) {
    return term.type.is(Kind::bytes) || term.type.is(Kind::null);
  };
  if (left.type.is(Kind::list) || right.type.is(Kind::list)) refuse_operands("||", left, right);
  const bool joins_bytes = is_binary(left) && is_binary(right);
  const Terms operands =
      joins_bytes ? Terms{left, right} : Terms{builder.text(left), builder.text(right)};
  if (!joins_bytes && !(left.constant && right.constant)) {
    return {.sql = "(" + join_sql(operands, " || ") + ")", .type = text_type};
  }
  return builder.call("concatenate", joins_bytes ? bytes_type : text_type, operands,
                      [](Arguments a) { return text_datum(a[0].text + a[1].text); });
}

}  // namespace perdure::query::sql

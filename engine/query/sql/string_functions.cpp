// Functions of text. Positions and lengths count characters, and positions start at 1.
#include <algorithm>
#include <array>

#include "engine/query/sql/casts.h"
#include "engine/query/sql/characters.h"
#include "engine/query/sql/functions.h"
#include "engine/query/sql/refusal.h"
#include "engine/wire/json.h"

namespace perdure::query::sql {
namespace {

constexpr std::size_t not_found = std::string_view::npos;

// Refuses a result that is too large before its memory is allocated.
void check_text_size(Wide bytes) {
  if (bytes > 16 << 20) refuse("a function's result would be longer than 16 MiB");
}

// The characters from `begin` to before `end`, counted from 0.
Datum slice(std::string_view text, Wide begin, Wide end) {
  const auto offset = [&](Wide count) {
    return skip_characters(text, static_cast<std::size_t>(std::clamp<Wide>(count, 0, text.size())));
  };
  return text_datum(std::string(text.substr(0, offset(end)).substr(offset(std::min(begin, end)))));
}

Datum substring(Arguments a) {
  if (a.size() > 2 && a[2].integer < 0) refuse("the length of a substring must not be negative");
  const Wide begin = a[1].integer - 1;
  return slice(a[0].text, begin, a.size() > 2 ? begin + a[2].integer : a[0].text.size());
}

Datum left_part(Arguments a) {
  return slice(a[0].text, 0, a[1].integer + (a[1].integer < 0 ? count_characters(a[0].text) : 0));
}

Datum right_part(Arguments a) {
  const Wide length = count_characters(a[0].text);
  return slice(a[0].text, (a[1].integer < 0 ? 0 : length) - a[1].integer, length);
}

template <bool at_front>
Datum pad(Arguments a) {
  check_text_size(a[1].integer);
  const std::string_view filler = a.size() > 2 ? std::string_view(a[2].text) : " ";
  Wide missing = a[1].integer - count_characters(a[0].text);
  if (missing <= 0 || filler.empty()) return slice(a[0].text, 0, a[1].integer);
  std::string padding;
  for (std::string_view rest; missing > 0; --missing) {
    if (rest.empty()) rest = filler;
    padding += take_character(rest);
  }
  return text_datum(at_front ? padding + a[0].text : a[0].text + padding);
}

template <bool front, bool back>
Datum trim_text(Arguments a) {
  const std::string_view unwanted = a.size() > 1 ? std::string_view(a[1].text) : " ";
  const std::string& text = a[0].text;
  std::size_t begin = text.size(), end = 0;
  for (std::string_view rest = text; !rest.empty();) {
    const std::size_t offset = text.size() - rest.size();
    if (unwanted.contains(take_character(rest))) continue;
    begin = std::min(begin, offset);
    end = text.size() - rest.size();
  }
  return text_datum(text.substr(0, back ? end : text.size())
                        .substr(front ? std::min(begin, back ? end : begin) : 0));
}

Datum position(Arguments a) {
  const std::size_t offset = a[0].text.find(a[1].text);
  if (offset == not_found) return integer_datum(0);
  return integer_datum(count_characters(std::string_view(a[0].text).substr(0, offset)) + 1);
}

Datum replace_all(Arguments a) {
  if (a[1].text.empty()) return a[0];
  std::string out;
  std::string_view rest = a[0].text;
  for (std::size_t found = 0; (found = rest.find(a[1].text)) != not_found;) {
    out.append(rest.substr(0, found)).append(a[2].text);
    rest.remove_prefix(found + a[1].text.size());
    if (a[2].text.size() > a[1].text.size()) check_text_size(out.size());
  }
  return text_datum(std::move(out.append(rest)));
}

Datum split_part(Arguments a) {
  if (a[2].integer == 0) refuse("the field position of split_part must not be 0");
  const std::string& separator = a[1].text;
  const bool from_end = a[2].integer < 0;
  std::string_view rest = a[0].text;
  for (Wide remaining = from_end ? -a[2].integer : a[2].integer;; --remaining) {
    std::size_t found = from_end ? rest.rfind(separator) : rest.find(separator);
    if (separator.empty()) found = not_found;
    if (found == not_found) return text_datum(std::string(remaining == 1 ? rest : ""));
    const std::string_view before = rest.substr(0, found),
                           after = rest.substr(found + separator.size());
    if (remaining == 1) return text_datum(std::string(from_end ? after : before));
    rest = from_end ? before : after;
  }
}

Datum repeat_text(Arguments a) {
  const Wide size = a[1].integer * a[0].text.size();
  check_text_size(size);
  std::string out;
  while (out.size() < size) out += a[0].text;
  return text_datum(std::move(out));
}

Datum reverse_text(Arguments a) {
  std::string out = a[0].text;
  for (std::string_view rest = a[0].text; !rest.empty();) {
    const std::string_view character = take_character(rest);
    character.copy(out.data() + rest.size(), character.size());
  }
  return text_datum(std::move(out));
}

Datum translate_characters(Arguments a) {
  std::string out;
  for (std::string_view rest = a[0].text; !rest.empty();) {
    const std::string_view character = take_character(rest);
    const std::size_t found = a[1].text.find(character);
    if (found == not_found) {
      out += character;
    } else {
      const Wide index = count_characters(std::string_view(a[1].text).substr(0, found));
      out += slice(a[2].text, index, index + 1).text;
    }
  }
  return text_datum(std::move(out));
}

Datum first_code_point(Arguments a) {
  std::string_view text = a[0].text;
  return integer_datum(text.empty() ? 0 : code_point(take_character(text)));
}

Datum character_of(Arguments a) {
  const Wide point = a[0].integer;
  if (point < 0 || point > 0x10FFFF || (point >= 0xD800 && point <= 0xDFFF)) {
    refuse("the argument of chr is not a Unicode character");
  }
  std::string out;
  append_utf8(out, static_cast<char32_t>(point));
  return text_datum(std::move(out));
}

Datum integer_in_hexadecimal(Arguments a) {
  auto bits = static_cast<std::uint64_t>(a[0].integer);
  std::string out;
  do {
    out.insert(out.begin(), lower_hex_digits[bits % 16]);
  } while ((bits /= 16) != 0);
  return text_datum(std::move(out));
}

constexpr Traits searching{.searches_text = true};

constexpr auto text_functions = std::to_array<FixedFunction>({
    {"length char_length character_length", "t", int64_type,
     [](Arguments a) { return integer_datum(count_characters(a[0].text)); }},
    {"octet_length", "t", int64_type, [](Arguments a) { return integer_datum(a[0].text.size()); }},
    {"bit_length", "t", int64_type,
     [](Arguments a) { return integer_datum(8 * a[0].text.size()); }},
    {"lower", "t", text_type, [](Arguments a) { return text_datum(to_lower(a[0].text)); }},
    {"upper", "t", text_type, [](Arguments a) { return text_datum(to_upper(a[0].text)); }},
    {"substr", "tiI", text_type, substring},
    {"left", "ti", text_type, left_part},
    {"right", "ti", text_type, right_part},
    {"lpad", "tiT", text_type, pad<true>, {.grows = true}},
    {"rpad", "tiT", text_type, pad<false>, {.grows = true}},
    {"repeat", "ti", text_type, repeat_text, {.grows = true}},
    {"btrim", "tT", text_type, trim_text<true, true>, searching},
    {"ltrim", "tT", text_type, trim_text<true, false>, searching},
    {"rtrim", "tT", text_type, trim_text<false, true>, searching},
    {"strpos instr", "tt", int64_type, position, searching},
    {"replace", "ttt", text_type, replace_all, searching},
    {"split_part", "tti", text_type, split_part, searching},
    {"translate", "ttt", text_type, translate_characters, searching},
    {"contains", "tt", boolean_type,
     [](Arguments a) { return integer_datum(a[0].text.contains(a[1].text)); }, searching},
    {"starts_with", "tt", boolean_type,
     [](Arguments a) { return integer_datum(a[0].text.starts_with(a[1].text)); }},
    {"ends_with", "tt", boolean_type,
     [](Arguments a) { return integer_datum(a[0].text.ends_with(a[1].text)); }},
    {"reverse", "t", text_type, reverse_text},
    {"ascii", "t", int32_type, first_code_point},
    {"chr", "i", text_type, character_of},
});

// concat and concat_ws skip NULL.
Term join_texts(Builder& builder, const Call& call) {
  Terms texts = call.name == "concat" ? Terms{text_term("")} : Terms{};
  for (const Term& argument : call.arguments) {
    if (argument.type.is(Kind::list)) refuse(call.name + " of a list is not supported");
    texts.push_back(builder.text(argument));
  }
  const auto join = [](Arguments a) {
    if (a[0].is_null) return Datum();
    std::string out;
    std::string_view separator;
    for (const Datum& part : a.subspan(1)) {
      if (!part.is_null) out.append(std::exchange(separator, a[0].text)).append(part.text);
      check_text_size(out.size());
    }
    return text_datum(std::move(out));
  };
  const Term joined = builder.call("concat", text_type, texts, join, {.accepts_null = true});
  const bool joins_bytes = std::ranges::all_of(
      call.arguments, [](const Term& argument) { return argument.type.is(Kind::bytes); });
  return joins_bytes ? builder.cast(joined, bytes_type) : joined;
}

Term recode(Builder& builder, const Call& call) {
  if (constant_of(call[1], Kind::text, "the format of " + call.name).text != "hex") {
    refuse(call.name + " supports only the format 'hex'");
  }
  const Term input = call[0].type.is(Kind::bytes) ? call[0] : builder.text(call[0]);
  if (call.name == "encode") {
    return builder.call("encode", text_type, {input},
                        [](Arguments a) { return text_datum(hexadecimal(a[0].text)); });
  }
  return builder.call("decode", bytes_type, {input}, [](Arguments a) {
    std::optional<std::string> bytes = from_hexadecimal(a[0].text);
    if (!bytes) refuse(excerpt(a[0].text) + " is not hexadecimal");
    return bytes_datum(std::move(*bytes));
  });
}

// DataFusion reads bytes as text here, and fails if they are not UTF-8. SQLite counts the bytes.
std::optional<Term> bytes_function(Builder& builder, const Call& call) {
  if (call.is("length octet_length", 1)) {
    return builder.call(
        call.name, int64_type, {call[0]}, [in_bytes = call.name != "length"](Arguments a) {
          const std::string& bytes = a[0].text;
          const bool is_text = !in_bytes && wire::utf8_prefix(bytes) == bytes.size();
          return integer_datum(is_text ? count_characters(bytes) : bytes.size());
        });
  }
  if (!call.is("substr", 2, 3) && !(call.is("instr", 2) && call[1].type.is(Kind::bytes))) {
    return std::nullopt;
  }
  Terms arguments;
  for (const Term& argument : call.arguments) arguments.push_back(builder.plain(argument));
  return Term{.sql = call.name + "(" + join_sql(arguments) + ")",
              .type = call.name == "substr" ? bytes_type : int64_type};
}

}  // namespace

std::optional<Term> string_function(Builder& builder, const Call& call) {
  if (call.is("concat", 1, any_count) || call.is("concat_ws", 2, any_count)) {
    return join_texts(builder, call);
  }
  if (call.is("encode decode", 2)) return recode(builder, call);
  if (call.is("to_hex", 1)) {
    const Term number =
        call[0].type.is(Kind::integer) ? call[0] : builder.cast(call[0], int64_type);
    return builder.call("to_hex", text_type, {number}, integer_in_hexadecimal);
  }
  if (call.size() == 0) return fixed_function(builder, call, text_functions);
  if (call[0].type.is(Kind::bytes)) {
    if (std::optional<Term> term = bytes_function(builder, call)) return term;
  }
  Call adjusted = call;
  if (call.name == "substr") adjusted.arguments[0] = builder.plain_text(call[0]);
  std::optional<Term> term = fixed_function(builder, adjusted, text_functions);
  // DataFusion measures a literal (Utf8) in 32 bits, and a column (LargeUtf8) in 64.
  if (term && term->type == int64_type && call[0].constant) term->type = int32_type;
  return term;
}

}  // namespace perdure::query::sql

// Functions of lists. Indexes start at 1.
#include "engine/query/sql/casts.h"
#include "engine/query/sql/functions.h"
#include "engine/query/sql/refusal.h"

namespace perdure::query::sql {
namespace {

DataType element_type(const Call& call) {
  if (!call[0].type.is(Kind::list)) {
    refuse(call.name + " needs a list, but got " + name_of(call[0].type));
  }
  return element_of(call[0].type);
}

Wide list_length(const Datum& list) {
  Wide length = 0;
  for (JsonChildren children(list.text); children.next();) ++length;
  return length;
}

Term make_list(Builder& builder, const Call& call) {
  Terms elements = call.arguments;
  const DataType element = builder.unify(elements, Meeting::comparison, "the elements of a list");
  const auto make = [element](Arguments a) {
    ListWriter list(element);
    for (const Datum& each : a) list.add(each);
    return list.finish();
  };
  return builder.call("list", list_of(element), elements, make, {.accepts_null = true});
}

Term list_has(Builder& builder, const Call& call) {
  const auto type = common_type(element_type(call), call[1].type, Meeting::comparison);
  if (!type) refuse("cannot search " + name_of(call[0].type) + " for " + name_of(call[1].type));
  const Terms arguments = {builder.cast(call[0], list_of(*type)), builder.cast(call[1], *type)};
  // DataFusion turns the search of a literal list into IN, for which NULL is an unknown element.
  const bool is_in = call[0].constant ? !call[1].constant : call[0].name.starts_with("make_array(");
  return builder.call(is_in ? "in" : "has", boolean_type, arguments,
                      [is_in, element = *type](Arguments a) {
                        bool has_null = false;
                        for (ListReader list(a[0], element); const auto each = list.next();) {
                          if (!each->is_null && std::is_eq(compare(*each, a[1], element)))
                            return integer_datum(1);
                          has_null |= each->is_null;
                        }
                        return is_in && has_null ? Datum() : integer_datum(0);
                      });
}

// A negative index counts from the end.
Term list_element(Builder& builder, const Call& call) {
  const DataType element = element_type(call);
  return builder.call(
      "element", element, {call[0], builder.cast(call[1], int64_type)}, [element](Arguments a) {
        Wide index = a[1].integer < 0 ? list_length(a[0]) + a[1].integer + 1 : a[1].integer;
        for (ListReader list(a[0], element); auto each = list.next();) {
          if (--index == 0) return std::move(*each);
        }
        return Datum();
      });
}

Term list_to_string(Builder& builder, const Call& call) {
  const DataType element = element_type(call);
  if (element.is(Kind::real) || element.kind > Kind::text) {
    refuse(call.name + " of " + name_of(call[0].type) + " is not supported");
  }
  const auto join = [element](Arguments a) {
    std::string out;
    std::string_view separator;
    for (ListReader list(a[0], element); const auto each = list.next();) {
      if (each->is_null) continue;
      out.append(std::exchange(separator, a[1].text)) += cast_value(*each, element, text_type).text;
    }
    return text_datum(std::move(out));
  };
  return builder.call("join", text_type, {call[0], builder.text(call[1])}, join,
                      {.searches_text = true});
}

}  // namespace

std::optional<Term> list_function(Builder& builder, const Call& call) {
  if (call.is("make_array make_list", 0, any_count)) return make_list(builder, call);
  if (call.is("array_has array_contains list_has list_contains", 2)) return list_has(builder, call);
  if (call.is("array_element list_element", 2)) return list_element(builder, call);
  if (call.is("array_to_string array_join list_to_string", 2)) return list_to_string(builder, call);
  if (call.is("array_length list_length cardinality", 1)) {
    return builder.call("length", uint64_type, {builder.cast(call[0], list_of(element_type(call)))},
                        [](Arguments a) { return integer_datum(list_length(a[0])); });
  }
  return std::nullopt;
}

}  // namespace perdure::query::sql

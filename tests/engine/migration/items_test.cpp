// Checks that the export covers all rows, and that its format keeps its names and values.
#include <gtest/gtest.h>

#include <fstream>

#include "engine/migration/exporter.h"
#include "engine/migration/item_json.h"

namespace tests::items_test {
namespace {

using namespace perdure;
using namespace perdure::migration;

std::string line_of(const Item& item) {
  std::string line;
  append_line(line, item);
  return line;
}

TEST(Items, EveryKindOfRowIsExportedOrDerived) {
  for (const tables::RowKind& kind : tables::row_kinds) {
    EXPECT_EQ(std::ranges::count(exported_kinds, kind.number) +
                  std::ranges::count(derived_kinds, kind.number) +
                  std::ranges::count(transport_kinds, kind.number),
              1)
        << "engine/migration must say what becomes of the rows of kind " << kind.name;
  }
}

// One line for each struct, under the name by which it is first reached.
struct FieldLists {
  std::set<std::string> seen;
  std::vector<std::string> lines;

  template <class T>
  void add(const std::string& name, const T& value) {
    if constexpr (wire::Message<T>) {
      if (!seen.insert(__PRETTY_FUNCTION__).second) return;
      lines.push_back(name + ":");
      T::fields([&](const auto&... field) { (lines.back().append(" ").append(field.name), ...); });
      T::fields([&](const auto&... field) {
        (add(name + "." + std::string(field.name), value.*field.member), ...);
      });
    } else if constexpr (wire::detail::is_optional<T>::value || wire::detail::is_vector<T>::value) {
      add(name, typename T::value_type());
    }
  }

  template <class... Alternatives>
  void add(const std::string& name, const std::variant<std::monostate, Alternatives...>& value) {
    if constexpr (std::is_same_v<std::decay_t<decltype(value)>, Item>) {
      (add(std::string(kind_of_line(line_of(Alternatives()))), Alternatives()), ...);
    } else {
      (add(name + ".*", Alternatives()), ...);
    }
  }
};

TEST(Items, TheNamesOfFieldsAreAStoredFormat) {
  FieldLists lists;
  lists.add("", Item());
  std::string actual, stored;
  for (const std::string& line : lists.lines) actual += line + "\n";
  std::getline(std::ifstream("tests/engine/migration/fields.txt"), stored, '\0');
  EXPECT_TRUE(actual == stored) << "Add new fields to fields.txt, and never rename one:\n"
                                << actual;
}

TEST(Items, AnyBytesAndNumbersSurvive) {
  std::string bytes;
  for (int c = 0; c < 256; ++c) bytes += static_cast<char>(c);
  for (const std::string& value :
       {bytes, std::string("\"é\\\n"), std::string("\xc3"), std::string()}) {
    const Item read = item_of_line(line_of(State{.name = value, .value = value})).value();
    EXPECT_EQ(std::get<State>(read).name, value);
    EXPECT_EQ(std::get<State>(read).value, value);
  }
  const std::string line = line_of(wire::MarkRate{"c", UINT64_MAX});
  EXPECT_EQ(line, R"({"rate":{"counter":"c","full_at_us":"18446744073709551615"}})"
                  "\n");
  EXPECT_EQ(line_of(item_of_line(line).value()), line);
}

TEST(Items, AnEmptyValueDiffersFromAnAbsentOne) {
  const Invocation item{.row = {.status = tables::Active(),
                                .output = wire::Value(),
                                .idempotency_key = "",
                                .flow = tables::FlowState()}};
  EXPECT_EQ(wire::encode(std::get<Invocation>(item_of_line(line_of(item)).value())),
            wire::encode(item));
}

// A parser that takes quadratic time for this would exceed the test's timeout.
TEST(Items, ALongListIsRead) {
  const Invocation item{.row = {.open_sleeps = std::vector<tables::OpenSleep>(1'000'000)}};
  EXPECT_EQ(std::get<Invocation>(item_of_line(line_of(item)).value()).row.open_sleeps.size(),
            1'000'000);
}

TEST(Items, OnlyBracketsOutsideOfTextCountAsDepth) {
  const std::string brackets(100, '[');
  EXPECT_TRUE(item_of_line(line_of(State{.name = "\\", .value = "\"" + brackets})).has_value());
  EXPECT_EQ(item_of_line(R"(["]]\\",)" + brackets).error().detail, "nested deeper than 64 levels");
}

TEST(Items, AnErrorNamesTheField) {
  const auto error_of = [](const std::string& details) {
    const Result<Item> item = item_of_line(R"({"invocation":{"details":)" + details + "}}");
    return item ? "" : item.error().detail.substr(std::string_view("invocation.details").size());
  };
  EXPECT_EQ(error_of("[]"), ": expected an object");
  EXPECT_EQ(error_of(R"({"protocol_version":4294967296})"),
            ".protocol_version: the number is too large");
  EXPECT_EQ(error_of(R"({"born":-1})"), ".born: expected a whole number that is not negative");
  EXPECT_EQ(error_of(R"({"status":{"dozing":{}}})"),
            ".status.dozing: this release does not know the field");
  EXPECT_EQ(error_of(R"({"flow":{"stage":9}})"),
            ".flow.stage: this release does not know the value");
  EXPECT_EQ(error_of(R"({"invoked_by":"x"})"), ".invoked_by: expected 'inv_1' as the prefix");
  EXPECT_EQ(error_of(R"({"journal":{"signals":[[3,2]]}})"),
            ".journal.signals: expected ascending pairs of a first and a last number");
}

}  // namespace
}  // namespace tests::items_test

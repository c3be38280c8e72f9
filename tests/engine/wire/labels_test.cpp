#include "engine/wire/labels.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/wire/json_path.h"

namespace perdure::wire::labels_test {
namespace {

std::string from_header(const std::string& value) {
  const std::vector<KeyValue> headers = {{"other", "a=b"}, {"X-Perdure-Label", value}};
  const Result<Labels> labels = labels_in_headers(headers);
  return labels ? labels_json(*labels) : labels.error().detail;
}

std::string at(std::string_view path, std::string_view document) {
  const std::vector<JsonPath> paths = {json_path_from_text(path).value()};
  return scalars_at(document, paths).at(0);
}

TEST(Labels, AHeaderHoldsSeveral) {
  EXPECT_EQ(from_header(" order = ORD-1 ,, tenant=a%2Cb=c,order=ORD-1"),
            R"({"order":"ORD-1","tenant":"a,b=c"})");
}

TEST(Labels, AnInvalidHeaderNamesItsCause) {
  EXPECT_TRUE(from_header("a=1,2").contains("'2' is not NAME=VALUE"));
  EXPECT_TRUE(from_header("a b=1").contains("the label name 'a b'"));
  EXPECT_TRUE(from_header("a=1,a=2").contains("two different values"));
  for (const std::string value : {"", "%FF", "%00"})
    EXPECT_TRUE(from_header("a=" + value).contains("bytes of UTF-8 text")) << value;
}

TEST(Labels, TheLimitsAreInclusive) {
  EXPECT_TRUE(from_header(std::string(64, 'n') + "=" + std::string(256, 'v')).starts_with('{'));
  EXPECT_TRUE(from_header(std::string(65, 'n') + "=v").contains("1 to 64"));
  EXPECT_TRUE(from_header("n=" + std::string(257, 'v')).contains("1 to 256"));
  std::string many;
  for (int i = 0; i < 16; ++i) many += "n" + std::to_string(i) + "=v,";
  EXPECT_TRUE(from_header(many).starts_with('{'));
  EXPECT_EQ(from_header(many + "last=v"), "there are more than 16 labels");
}

TEST(Labels, TheHeaderPrecedesTheHandlerTheServiceAndTheCaller) {
  Service service;
  Handler handler;
  handler.metadata = {{"perdure.label.a", "$.x"}, {"perdure.label.b", "$.x"}};
  service.metadata = {
      {"perdure.label.b", "$.y"}, {"perdure.label.c", "$.y"}, {"perdure.label.d", "$.absent"}};
  Labels labels = {{"a", "header"}};
  add_labels_from_input(labels, service, handler, R"({"x": "handler", "y": "service"})");
  add_labels(labels, Labels{{"c", "caller"}, {"d", "caller"}});
  EXPECT_EQ(labels_json(labels), R"({"a":"header","b":"handler","c":"service","d":"caller"})");
}

TEST(JsonPath, FindsScalars) {
  const std::string document =
      R"({"n": {"id": 1}, "id": "é", "items": [[0], {"sku": 1.50}], "a b": true, "no": null})";
  EXPECT_EQ(at("$.id", document), "é");
  for (const char* path : {"$.n.id", ".n.id", "n.id"}) EXPECT_EQ(at(path, document), "1");
  EXPECT_EQ(at("$.items[1]['sku']", document), "1.50");
  EXPECT_EQ(at(R"($["a b"])", document), "true");
  EXPECT_EQ(at("$", R"("bare")"), "bare");
  for (const char* path : {"$", "$.n", "$.no", "$.items[2]", "$.id.x", "$[0]"})
    EXPECT_EQ(at(path, document), "") << path;
}

TEST(JsonPath, SkipsDeepValuesAndSurvivesOtherInput) {
  const std::string deep = std::string(100'000, '[') + std::string(100'000, ']');
  EXPECT_EQ(at("$[1]", "[" + deep + ", 7]"), "7");
  for (const char* input : {"", "\xff", R"({"id")"}) EXPECT_EQ(at("$.id", input), "");
}

TEST(JsonPath, RefusesWhatNamesNoSingleValue) {
  for (const char* path : {"", "$id", "$.", "$..id", "$.*", "$[*]", "$[-1]", "$[0:2]", "$['a"})
    EXPECT_FALSE(json_path_from_text(path)) << path;
}

}  // namespace
}  // namespace perdure::wire::labels_test

// Checks that a service's OpenAPI document has the form that client generators need.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>

#include "engine/wire/field_names.h"
#include "tests/engine/admin/pretence.h"

namespace tests::service_openapi_test {
namespace {

using nlohmann::json;

json document_of(std::vector<wire::Handler> handlers, bool is_private = false) {
  AdminBench bench;
  wire::Service& service = bench.registry.schema.services.at(1);
  service.handlers = std::move(handlers);
  service.options.ingress_private = is_private;
  return json::parse(bench.send("GET", "/services/M/openapi").body);
}

wire::Handler taking(const std::string& name, const std::string& schema,
                     const std::string& type = "application/json") {
  return {.name = name, .input = {.content_type = type, .json_schema = schema}};
}

TEST(ServiceOpenApi, LeavesOutPrivateHandlers) {
  EXPECT_FALSE(document_of({{.name = "secret", .options = {.ingress_private = true}}})
                   .dump()
                   .contains("secret"));
  const std::string text =
      document_of({{.name = "secret"}, {.name = "shown", .options = {.ingress_private = false}}},
                  true)
          .dump();
  EXPECT_FALSE(text.contains("secret"));
  EXPECT_TRUE(text.contains("shown"));
}

TEST(ServiceOpenApi, OperationIdsDifferInMoreThanCaseAndSeparators) {
  std::vector<wire::Handler> handlers;
  for (const char* name : {"get", "getOutput", "getOutput2", "get_send", "getScoped",
                           "attachInvocation", "getInvocation"})
    handlers.push_back({.name = name});
  json paths = document_of(handlers)["paths"];
  std::set<std::string> ids;
  for (json& methods : paths)
    ids.insert(wire::letters_of(methods.front()["operationId"].get<std::string>()));
  EXPECT_EQ(ids.size(), paths.size());
  for (const wire::Handler& handler : handlers)
    EXPECT_EQ(paths["/restate/call/M/" + handler.name]["post"]["operationId"], handler.name);
}

TEST(ServiceOpenApi, ModelsShareAComponentOnlyIfAllTheirPartsAreEqual) {
  const auto order = [](const std::string& type) {
    return R"({"title":"Order","properties":{"next":{"$ref":"#"},"item":{"$ref":"#/$defs/Item"}},)"
           R"("$defs":{"Item":{"type":")" +
           type + R"("}}})";
  };
  json schemas = document_of({taking("a", order("string")), taking("b", order("string")),
                              taking("c", order("number"))})["components"]["schemas"];
  EXPECT_EQ(schemas["Order"]["properties"]["item"]["$ref"], "#/components/schemas/Item");
  EXPECT_EQ(schemas["Order2"], json::parse(R"({"title":"Order2","properties":{
      "next":{"$ref":"#/components/schemas/Order2"},"item":{"$ref":"#/components/schemas/Item2"}}})"));
  EXPECT_EQ(schemas["Item2"]["type"], "number");
  EXPECT_FALSE(schemas.contains("Order3"));
}

TEST(ServiceOpenApi, RewritesSchemasButNotTheirData) {
  const std::pair<const char*, const char*> cases[] = {
      {R"({"type":"array","items":true})", R"({"type":"array","items":{}})"},
      {R"({"items":[true],"additionalItems":false})", R"({"prefixItems":[{}],"maxItems":1})"},
      {R"({"$id":"T","not":{"$ref":"T"}})", R"({"not":{"$ref":"#/components/schemas/aRequest"}})"},
      {R"({"discriminator":{"mapping":{"a":"#/definitions/a%20b"}},"definitions":{"a b":{}}})",
       R"({"discriminator":{"mapping":{"a":"#/components/schemas/a_b"}}})"},
      {R"({"anyOf":[{"$ref":"#/gone"},{"$ref":"#~"}]})", R"({"anyOf":[{},{}]})"},
      {R"({"default":{"$ref":"#"},"properties":{"$id":true}})",
       R"({"default":{"$ref":"#"},"properties":{"$id":{}}})"},
      {R"({"title":1,"allOf":[2],"discriminator":3})",
       R"({"title":1,"allOf":[2],"discriminator":3})"},
  };
  for (const auto& [declared, shown] : cases)
    EXPECT_EQ(document_of({taking("a", declared)})["components"]["schemas"]["aRequest"],
              json::parse(shown));
}

TEST(ServiceOpenApi, SharedResponsesReferToTheirModels) {
  json responses = document_of({})["components"]["responses"];
  ASSERT_TRUE(responses.contains("Send"));
  for (json& response : responses)
    EXPECT_TRUE(response["content"]["application/json"]["schema"].contains("$ref")) << response;
}

TEST(ServiceOpenApi, EveryBodyHasASchema) {
  const auto content = [](const std::string& type) -> json {
    return document_of(
        {taking("a", "", type)})["paths"]["/restate/call/M/a"]["post"]["requestBody"]["content"];
  };
  EXPECT_EQ(content("application/json")["application/json"]["schema"], json::object());
  EXPECT_EQ(content("*/*")["application/json"]["schema"], json::object());
  EXPECT_EQ(content("image/png")["image/png"]["schema"]["format"], "binary");
  json attach = document_of({})["paths"]["/restate/attach/{invocationId}"]["get"];
  EXPECT_EQ(attach["responses"]["200"]["content"]["application/json"]["schema"], json::object());
}

}  // namespace
}  // namespace tests::service_openapi_test

// Checks that no admin route ignores a part of a request in silence.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include <string>

#include "engine/admin/routes.h"
#include "tests/engine/admin/pretence.h"

namespace tests::unread_fields_test {
namespace {

std::string refusal(const std::string& method, const std::string& target, const std::string& body) {
  AdminBench bench;
  const PretendExchange exchange = bench.send(method, target, body);
  return exchange.reply.status == 400 ? exchange.body : std::to_string(exchange.reply.status);
}

std::string ignored_by(const PretendExchange& exchange) {
  const std::string* names = io::find_header(exchange.reply.headers, "x-perdure-ignored-fields");
  return names == nullptr ? "" : *names;
}

TEST(UnreadFields, AMisspeltOrMisplacedFieldIsRefused) {
  const struct {
    std::string method, target, body, message;
  } cases[] = {
      {"POST", "/jobs?dry_run=true", R"({"action": "kill", "filter": "true"})",
       "in the body, as 'dry_run'"},
      {"POST", "/jobs?dryRun", R"({"action": "kill", "filter": "true"})",
       "in the body, as 'dry_run'"},
      {"POST", "/jobs?deployment=latest", R"({"action": "resume", "filter": "true"})",
       "in the body, as 'deployment'"},
      {"POST", "/jobs?mode=Kill", R"({"action": "resume", "filter": "true"})", "does not apply it"},
      {"PUT", "/limits/rules", R"([{"pattern": "a", "concurrency": 1}])",
       "as 'limits.concurrency'"},
      {"PUT", "/limits/rules", R"([{"pattern": "a", "limit": {"concurrency": 1}}])", "as 'limits'"},
      {"PUT", "/limits/rules", R"([{"pattern": "a", "limits": {"concurency": 1}}])",
       "as 'limits.concurrency'"},
      {"PUT", "/limits/rules", R"([{"pattern": "a", "limits": {"disabled": true}}])",
       "as 'disabled'"},
      {"PATCH", "/services/M", R"({"stateTtl": "1d"})", "as 'state_ttl'"},
      {"PATCH", "/services/M", R"({"pubilc": false})", "as 'public'"},
      {"PATCH", "/services/M?public=false", "{}", "in the body, as 'public'"},
      {"POST", "/deployments", R"({"uri": "http://a", "dry_rnu": true})", "as 'dry_run'"},
      {"DELETE", "/invocations/x", R"({"mode": "Purge"})", "in the query, as 'mode'"},
      {"DELETE", "/invocations/x", "mode=Purge", "in the query, as 'mode'"},
      {"DELETE", "/invocations/x?mode=Kill&mode=Purge", "", "different values"},
  };
  for (const auto& [method, target, body, message] : cases) {
    const std::string said = refusal(method, target, body);
    EXPECT_TRUE(said.contains(message)) << target << ' ' << body << ": " << said;
  }
}

TEST(UnreadFields, EveryRouteWithoutADryRunRefusesOne) {
  for (const admin::Row& row : admin::rows()) {
    if (row.contract.query.contains("dry_run")) continue;
    const std::string path(row.path);
    EXPECT_TRUE(refusal(std::string(row.method), path + "?dry_run=true", "").contains("'dry_run'"))
        << row.name;
  }
}

TEST(UnreadFields, AnyOtherFieldIsNamedInTheResponse) {
  AdminBench bench;
  const PretendExchange done =
      bench.send("PATCH", "/services/M?colour=red", R"({"public": true, "a\r\n\"b": 1})");
  ASSERT_EQ(done.reply.status, 200) << done.body;
  EXPECT_EQ(ignored_by(done), "a???b, colour");
  EXPECT_EQ(nlohmann::json::parse(done.body)["info"][0]["message"],
            "Unknown fields, not applied: 'a???b' 'colour'");
}

TEST(UnreadFields, AClientMaySendDefaultsAndWhatItHasRead) {
  AdminBench bench;
  const PretendExchange defaults = bench.send(
      "PATCH", "/services/M?force=false", R"({"dry_run": false, "scope": null, "metadata": {}})");
  EXPECT_EQ(defaults.reply.status, 200) << defaults.body;
  EXPECT_EQ(ignored_by(defaults), "");
  const PretendExchange back =
      bench.send("PATCH", "/services/M", bench.send("GET", "/services/M").body);
  EXPECT_EQ(back.reply.status, 200) << back.body;
  EXPECT_TRUE(ignored_by(back).contains("revision"));
}

TEST(UnreadFields, TheirNumberIsLimited) {
  std::string target = "/services?";
  for (int number = 0; number < 64; ++number) target += "x" + std::to_string(number) + "&";
  EXPECT_EQ(refusal("GET", target, ""), "200");
  EXPECT_TRUE(refusal("GET", target + "y", "").contains("more than 64"));
}

}  // namespace
}  // namespace tests::unread_fields_test

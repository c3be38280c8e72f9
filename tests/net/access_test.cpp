// Checks the decisions behind the ports. tests/cluster/access.py checks them on a real server.
#include <gtest/gtest.h>

#include <fstream>

#include "net/access/browser_guard.h"
#include "net/access/reloadable.h"
#include "net/access/tokens.h"
#include "tests/net/temporary_folder.h"

namespace perdure::net::access_test {
namespace {

enum class Listens { on_loopback, everywhere };

bool admits(const std::string& host, io::Headers headers, Listens listens = Listens::everywhere,
            const BrowserRules& rules = {}) {
  const io::Request request{
      .method = "GET", .target = "/", .authority = host, .headers = std::move(headers)};
  return check_browser_request(rules, request, listens == Listens::on_loopback).has_value();
}

const io::Header firefox{"user-agent", "Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0"};

TEST(BrowserGuard, RefusesPagesOfOtherOrigins) {
  for (const char* origin : {"https://example.com", "null", "", "http://localhost:3000",
                             "http://localhost", "http://localhost:9070.example.com"}) {
    EXPECT_FALSE(admits("localhost:9070", {{"origin", origin}})) << origin;
  }
  EXPECT_FALSE(admits("10.0.0.1:9070", {{"referer", "http://example.com/page"}}));
  EXPECT_FALSE(admits("localhost:9070", {{"sec-fetch-site", "cross-site"}}));
  EXPECT_FALSE(admits("localhost:9070", {{"sec-fetch-site", "same-site"}}));
}

TEST(BrowserGuard, AdmitsTheAddressBarAndThePortsOwnOrigin) {
  for (const std::string host : {"localhost:9070", "LOCALHOST.:9070", "10.0.0.1", "[::1]:9070"}) {
    EXPECT_TRUE(admits(host, {firefox, {"sec-fetch-site", "none"}}, Listens::on_loopback)) << host;
    EXPECT_TRUE(admits(host, {firefox, {"origin", "http://" + host}})) << host;
  }
}

TEST(BrowserGuard, RefusesARebindingPage) {
  for (const std::string host : {"example.com:9070", "printer.local:9070", "localhost.example.com",
                                 "127.0.0.1.example.com"}) {
    EXPECT_FALSE(admits(host, {firefox})) << host;
    EXPECT_FALSE(admits(host, {firefox, {"x-forwarded-for", "10.0.0.1"}})) << host;
    EXPECT_FALSE(admits(host, {{"origin", "http://" + host}})) << host;
    EXPECT_FALSE(admits(host, {{"user-agent", "curl/8.5.0"}, {"accept-language", "*"}})) << host;
  }
  EXPECT_FALSE(admits("example.com:9070", {}, Listens::on_loopback));
}

TEST(BrowserGuard, ProgramsKeepTheirDnsNames) {
  for (const char* agent : {"curl/8.5.0", "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4.0",
                            "Mozilla/5.0 (compatible; a robot)"}) {
    EXPECT_TRUE(admits("db.example.com:9070", {{"user-agent", agent}, {"sec-fetch-mode", "cors"}}));
  }
  EXPECT_TRUE(admits("db.example.com", {{"accept-language", "*"}, {"sec-fetch-mode", "cors"}}));
  for (const char* host : {"", "perdure:9070", "p-0.p.default.svc.cluster.local", "db.internal"}) {
    EXPECT_TRUE(admits(host, {}, Listens::on_loopback)) << host;
  }
  EXPECT_TRUE(admits("db.example.com", {{"x-forwarded-for", "10.0.0.1"}}, Listens::on_loopback));
}

TEST(BrowserGuard, AListOfHostsAppliesToEveryClient) {
  const BrowserRules rules{.own_hosts = {"n1"}, .allowed_hosts = {"a.example", "*.b.example"}};
  for (const char* host : {"n1", "A.example:1", "x.b.example", "10.0.0.1"}) {
    EXPECT_TRUE(admits(host, {firefox}, Listens::on_loopback, rules)) << host;
  }
  for (const char* host : {"n2", "xa.example", "xb.example", "b.example.com"}) {
    EXPECT_FALSE(admits(host, {}, Listens::everywhere, rules)) << host;
  }
}

TEST(BrowserGuard, AdmitsAnAllowedOrigin) {
  const BrowserRules rules{.allowed_origins = {"https://ops.example"}};
  const auto from = [&rules](const char* origin) {
    return admits("10.0.0.1", {{"origin", origin}, {"sec-fetch-site", "cross-site"}},
                  Listens::everywhere, rules);
  };
  EXPECT_TRUE(from("https://ops.example"));
  EXPECT_FALSE(from("http://ops.example"));
  EXPECT_FALSE(from("https://ops.example:8443"));
}

TEST(Tokens, HaveTheirRolesAndMatchOnlyInFull) {
  const Tokens tokens = Tokens::parse(
                            "# name roles token\r\n\r\n"
                            "app\tInvoke, read  0123456789abcdef # rotated in May\r\n"
                            "ops admin \"0123456789abcdef+/==\"")
                            .value();
  const TokenHolder* const app = tokens.find("0123456789abcdef");
  ASSERT_NE(app, nullptr);
  EXPECT_EQ(app->name, "app");
  EXPECT_TRUE(app->has(Role::invoke) && app->has(Role::read) && !app->has(Role::admin));
  const TokenHolder* const ops = tokens.find("0123456789abcdef+/==");
  ASSERT_NE(ops, nullptr);
  EXPECT_TRUE(ops->has(Role::invoke) && ops->has(Role::read) && ops->has(Role::admin));
  for (const std::string& wrong : std::vector<std::string>{
           "", "0123456789abcde", "0123456789ABCDEF", std::string("0123456789abcdef\0", 17),
           "0123456789abcdef+/==" + std::string(1000, 'x')}) {
    EXPECT_EQ(tokens.find(wrong), nullptr) << wrong;
  }
}

TEST(Tokens, ErrorsNameTheLineButNotTheToken) {
  for (const std::string line : {"hunter2-hunter2-hunter2", "a hunter2-hunter2-hunter2 admin",
                                 "a admin hunter2", "b read hunter2-0123456789"}) {
    const Result<Tokens> tokens = Tokens::parse("a admin hunter2-0123456789\n" + line);
    ASSERT_FALSE(tokens) << line;
    EXPECT_TRUE(tokens.error().detail.starts_with("line 2: ")) << tokens.error().detail;
    EXPECT_FALSE(tokens.error().detail.contains("hunter2"));
  }
}

TEST(Reloadable, SkipsAFileThatIsBeingWrittenAndKeepsItsValueAfterAnError) {
  const TemporaryFolder folder;
  const std::string path = folder.path() + "/file";
  std::ofstream(path) << "one";
  const auto load = [&path]() -> Result<std::shared_ptr<const std::string>> {
    TRY(text, read_text_file(path));
    return std::make_shared<const std::string>(text);
  };
  const auto value = Reloadable<std::string>::make({path}, load).value();
  Reloadable<std::string>::Reader reader(*value);
  EXPECT_FALSE(value->poll().has_value());
  for (const char* text : {"", "two"}) {
    std::ofstream(path) << text;
    EXPECT_FALSE(value->poll().has_value());
    EXPECT_EQ(*reader.get(), "one");
  }
  EXPECT_TRUE(value->poll().value().has_value());
  EXPECT_EQ(*reader.get(), "two");
  std::filesystem::remove(path);
  EXPECT_FALSE(value->poll().has_value());
  EXPECT_FALSE(value->poll().value().has_value());
  EXPECT_EQ(*reader.get(), "two");
}

TEST(Reloadable, WaitsLongerBeforeItBelievesAnEmptyFile) {
  const TemporaryFolder folder;
  const std::string path = folder.path() + "/file";
  std::ofstream(path) << "one";
  const auto load = [&path] { return std::make_shared<const std::string>(*read_text_file(path)); };
  const auto value = Reloadable<std::string>::make({path}, load).value();
  std::ofstream(path) << "";
  for (int i = 0; i < Reloadable<std::string>::polls_of_empty_file; ++i)
    ASSERT_FALSE(value->poll().has_value());
  EXPECT_TRUE(value->poll().has_value());
  EXPECT_EQ(*value->current(), "");
}

}  // namespace
}  // namespace perdure::net::access_test

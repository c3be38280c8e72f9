// Every endpoint in this file is a mock on loopback, and the instance metadata service is disabled.
#include "net/kafka/oauth.h"

#include <gtest/gtest.h>

#include <fstream>

#include "engine/wire/base64.h"
#include "engine/wire/ids.h"
#include "tests/engine/s3/expect_error.h"
#include "tests/net/temporary_folder.h"
#include "tests/s3/mock_service.h"

namespace perdure::net::kafka {
namespace {

using namespace std::chrono_literals;

class KafkaTokens : public testing::Test, protected MockService {
 protected:
  Result<Token> fetch(const TokenSource& source) {
    Result<Token> token;
    offload.run([&] { token = fetch_token(source, variables); });
    return token;
  }
  std::string signed_url(const std::string& profile) {
    return wire::base64url_decode(fetch({MskIdentity{"eu-west-1", profile}}).value().value).value();
  }

  TemporaryFolder home;
  AwsVariables variables = {{"HOME", home.path()}, {"AWS_EC2_METADATA_DISABLED", "true"}};
};

TEST_F(KafkaTokens, AClientLogsInAtItsTokenEndpoint) {
  replies = {{200, R"({"access_token":"TOKEN","expires_in":120})"},
             {401, R"({"error_description":"hunter2 is wrong"})"},
             {200, "<html>"}};
  serve([&](const std::string& url) {
    const TokenSource source = {
        OAuthClient{s3::parse_url(url + "/token", "").value(), "id", "hunter2", "read all"}};
    const WallTime before = loop.clock.wall();
    const Token token = fetch(source).value();
    EXPECT_EQ(token.value, "TOKEN");
    EXPECT_GE(token.expires, before + 120s);
    EXPECT_LE(token.expires, loop.clock.wall() + 120s);
    EXPECT_TRUE(fails_with(fetch(source), Code::invalid, "HTTP 401: *** is wrong"));
    EXPECT_TRUE(fails_with(fetch(source), Code::failed, "no valid token"));
  });
  EXPECT_EQ(seen.at(0).header("authorization"), "Basic aWQ6aHVudGVyMg==");
  EXPECT_EQ(seen.at(0).body, "grant_type=client_credentials&scope=read%20all");
}

TEST_F(KafkaTokens, AnMskTokenEndsWithItsCredentialsAndHonoursAProfile) {
  replies = {
      {200, R"({"AccessKeyId":"ROLE","SecretAccessKey":"s","Expiration":"2001-01-01T00:00:00Z"})"}};
  serve([&](const std::string& url) {
    const TokenSource own = {MskIdentity{"eu-west-1"}};
    EXPECT_TRUE(fails_with(fetch(own), Code::invalid, "found no AWS credentials"));
    variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = url;
    EXPECT_EQ(fetch(own).value().expires, std::chrono::sys_days(2001y / 1 / 1));

    variables["AWS_ACCESS_KEY_ID"] = "OWN";
    variables["AWS_SECRET_ACCESS_KEY"] = "s";
    variables["AWS_SHARED_CREDENTIALS_FILE"] = home.path() + "/keys";
    std::ofstream(home.path() + "/keys") << "[msk]\naws_access_key_id=MSK\naws_secret_access_key=t";
    EXPECT_TRUE(signed_url("").starts_with(
        "https://kafka.eu-west-1.amazonaws.com/?Action=kafka-cluster%3AConnect&"));
    EXPECT_TRUE(signed_url("").contains("X-Amz-Credential=OWN%2F"));
    EXPECT_TRUE(signed_url("msk").contains("X-Amz-Credential=MSK%2F"));
  });
}

}  // namespace
}  // namespace perdure::net::kafka

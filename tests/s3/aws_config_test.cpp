// Every endpoint in this file is a mock on loopback, and the instance metadata service is disabled
// unless a test points it to that mock.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "engine/wire/time_text.h"
#include "net/objects/configured_s3.h"
#include "tests/engine/s3/expect_error.h"
#include "tests/net/temporary_folder.h"
#include "tests/s3/real_host.h"

namespace perdure::net {
namespace {

class AwsConfiguration : public testing::Test, protected RealHost {
 protected:
  std::string write(const std::string& name, const std::string& text) const {
    std::filesystem::create_directory(home.path() + "/.aws");
    std::ofstream(home.path() + "/" + name) << text;
    return home.path() + "/" + name;
  }
  s3::Credentials keys() const {
    return std::get<s3::Credentials>(find_credential_source(variables, "").value());
  }
  s3::Location location(s3::Location from_url = {}) const {
    return resolve_s3_settings(std::move(from_url), variables).value().location;
  }

  // Serves S3 below /bucket, and `agent` everywhere else.
  using Agent = std::function<std::pair<int, std::string>(const io::Request&, const std::string&)>;
  void with_mock(const Agent& agent, const std::function<void(const std::string& url)>& body) {
    run([&] {
      const auto serve = [&](io::Exchange& exchange) {
        std::string content;
        for (auto piece = exchange.read(soon()); piece && !piece->empty();
             piece = exchange.read(soon())) {
          content += *piece;
        }
        const io::Request& request = exchange.request();
        if (request.target.starts_with("/bucket")) {
          const std::string& signature = *io::find_header(request.headers, "authorization");
          const bool ours = signature.contains("Credential=KEY/") &&
                            *io::find_header(request.headers, "x-amz-security-token") == "SESSION";
          return exchange.respond({ours ? 200 : 403, {{"etag", "1"}}}, "content");
        }
        auto [status, text] = agent(request, content);
        exchange.respond({status}, std::move(text));
      };
      const auto server = http.serve("127.0.0.1:0", {}, serve).value();
      variables["AWS_ENDPOINT_URL"] = "http://" + server->address();
      body("http://" + server->address());
      server->stop(loop.clock.steady());
    });
  }
  Result<io::Object> get() {
    return open_s3({.bucket = "bucket"}, variables, parts)->get("a", soon());
  }
  std::string expiry() const {
    return wire::instant_text(loop.clock.wall() + std::chrono::hours(1), 0, "Z");
  }
  std::string lease_json() const {
    return R"({"AccessKeyId":"KEY","SecretAccessKey":"s","Token":"SESSION","Expiration":")" +
           expiry() + "\"}";
  }

  TemporaryFolder home;
  AwsVariables variables = {{"HOME", home.path()}, {"AWS_EC2_METADATA_DISABLED", "true"}};
};

TEST_F(AwsConfiguration, EncryptionNeedsAnAlgorithmThatFitsTheKey) {
  EXPECT_EQ(location().encryption.algorithm, "");
  variables["AWS_SERVER_SIDE_ENCRYPTION"] = "aes256";
  EXPECT_EQ(location().encryption.algorithm, "AES256");
  variables["AWS_SSE_KMS_KEY_ID"] = "alias/backups";
  EXPECT_TRUE(fails_with(resolve_s3_settings({}, variables), Code::invalid, "uses no KMS key"));
  variables["AWS_SERVER_SIDE_ENCRYPTION"] = "true";
  EXPECT_TRUE(fails_with(resolve_s3_settings({}, variables), Code::invalid, "is 'true'"));
  variables["AWS_SERVER_SIDE_ENCRYPTION"] = "";
  EXPECT_EQ(location().encryption.algorithm, "aws:kms");
  EXPECT_EQ(location().encryption.kms_key, "alias/backups");
  variables["AWS_SSE_KMS_KEY_ID"] = "two\nlines";
  EXPECT_TRUE(fails_with(resolve_s3_settings({}, variables), Code::invalid, "ARN, id or alias"));
}

TEST_F(AwsConfiguration, VariablesWinOverProfilesAndTheCredentialsFileOverTheConfig) {
  EXPECT_TRUE(
      fails_with(find_credential_source(variables, ""), Code::invalid, "AWS_ACCESS_KEY_ID"));
  write(".aws/config", "[default]\naws_access_key_id=a\naws_secret_access_key=b\n");
  EXPECT_EQ(keys(), (s3::Credentials{"a", "b", ""}));
  write(".aws/credentials",
        "\xEF\xBB\xBF# keys\r\n[default]\r\n  AWS_ACCESS_KEY_ID = c ; old\r\n  "
        "aws_secret_access_key = d=\r\n"
        "[ work ]\naws_access_key_id=e\naws_secret_access_key=f\naws_session_token=g");
  EXPECT_EQ(keys(), (s3::Credentials{"c", "d=", ""}));
  variables["AWS_PROFILE"] = "work";
  variables["AWS_ACCESS_KEY_ID"] = "";
  EXPECT_EQ(keys(), (s3::Credentials{"e", "f", "g"}));
  variables["AWS_ACCESS_KEY_ID"] = "h";
  EXPECT_TRUE(fails_with(find_credential_source(variables, ""), Code::invalid, "both or neither"));
  variables["AWS_SECRET_ACCESS_KEY"] = "i\n";
  EXPECT_EQ(keys(), (s3::Credentials{"h", "i", ""}));
}

// The hosts are those that botocore chooses.
TEST_F(AwsConfiguration, ChoosesFipsAndDualStackEndpoints) {
  const auto hosts = [this](const std::string& region) {
    const LambdaSettings settings = resolve_lambda_settings(variables, region).value();
    return s3::bucket_endpoint(location({.bucket = "b"}), region).authority + " " +
           settings.sts.authority + " " + settings.lambda.authority;
  };
  write(".aws/config", "[default]\nuse_fips_endpoint = true\n");
  EXPECT_EQ(hosts("us-gov-west-1"),
            "b.s3-fips.us-gov-west-1.amazonaws.com sts.us-gov-west-1.amazonaws.com "
            "lambda-fips.us-gov-west-1.amazonaws.com");
  variables["AWS_USE_DUALSTACK_ENDPOINT"] = "True";
  EXPECT_EQ(hosts("eu-west-1"),
            "b.s3-fips.dualstack.eu-west-1.amazonaws.com sts-fips.eu-west-1.api.aws "
            "lambda-fips.eu-west-1.api.aws");
  variables["AWS_USE_FIPS_ENDPOINT"] = "false";
  EXPECT_EQ(
      hosts("cn-north-1"),
      "b.s3.dualstack.cn-north-1.amazonaws.com.cn sts.cn-north-1.api.amazonwebservices.com.cn "
      "lambda.cn-north-1.api.amazonwebservices.com.cn");
  variables["AWS_USE_FIPS_ENDPOINT"] = "perhaps";
  EXPECT_TRUE(
      fails_with(resolve_s3_settings({}, variables), Code::invalid, "AWS_USE_FIPS_ENDPOINT"));
}

TEST_F(AwsConfiguration, ReadsFilesInUtf16) {
  std::string bytes = "\xFF\xFE";
  for (const char letter : std::string_view("[default]\r\nregion = a\r\n")) bytes += {letter, '\0'};
  write(".aws/config", bytes);
  const Result<S3Settings> settings = resolve_s3_settings({}, variables);
  ASSERT_TRUE(succeeds(settings));
  EXPECT_EQ(settings->location.region, "a");
}

TEST_F(AwsConfiguration, ASilentMetadataServiceSuggestsTheHopLimit) {
  const auto silent = [this](const io::Request&, const std::string&) {
    (void)loop.scheduler.sleep_until(io::never);
    return std::pair(500, std::string());
  };
  with_mock(silent, [&](const std::string& url) {
    variables["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = url;
    variables["AWS_EC2_METADATA_DISABLED"] = "false";
    EXPECT_TRUE(fails_with(get(), Code::failed, "HttpPutResponseHopLimit"));
  });
}

TEST_F(AwsConfiguration, TheUrlWinsOverVariablesAndTheyOverTheProfile) {
  variables["AWS_PROFILE"] = "work";
  variables["AWS_CONFIG_FILE"] =
      write("config",
            "[profile  work]\nregion = a\nendpoint_url = http://localhost:1\n"
            "s3 =\n  addressing_style = virtual\nservices = own\n"
            "[services own]\ns3 =\n  endpoint_url = http://localhost:2/\n");
  EXPECT_EQ(location().region, "a");
  EXPECT_EQ(location().path_style, false);
  EXPECT_EQ(location().endpoint->text(), "http://localhost:2");
  variables["AWS_DEFAULT_REGION"] = "b";
  variables["AWS_ENDPOINT_URL"] = "http://localhost:3";
  EXPECT_EQ(location().region, "b");
  EXPECT_EQ(location().endpoint->text(), "http://localhost:3");
  variables["AWS_REGION"] = "c";
  variables["AWS_ENDPOINT_URL_S3"] = "http://localhost:4";
  EXPECT_EQ(location().region, "c");
  EXPECT_EQ(location().endpoint->text(), "http://localhost:4");
  const s3::Location from_url = location(
      {.endpoint = s3::Endpoint{"http", "localhost:5"}, .region = "d", .path_style = true});
  EXPECT_EQ(from_url.region, "d");
  EXPECT_EQ(from_url.path_style, true);
  EXPECT_EQ(from_url.endpoint->text(), "http://localhost:5");
  variables["AWS_ENDPOINT_URL_S3"] = "http://127.0.0.1:4";
  EXPECT_TRUE(fails_with(resolve_s3_settings({}, variables), Code::invalid, "path-style=true"));
}

TEST_F(AwsConfiguration, ABrokenProfileIsAnErrorAndNotSkipped) {
  const auto source = [&] { return find_credential_source(variables, ""); };
  write(".aws/config", "[default]\nrole_arn = arn\nsource_profile = other\n");
  EXPECT_TRUE(fails_with(source(), Code::invalid, "role_arn in AWS profile 'default' is not"));
  variables["AWS_PROFILE"] = "absent";
  EXPECT_TRUE(fails_with(source(), Code::invalid, "no such profile"));
  write(".aws/credentials", "[absent]\nSECRET\n");
  EXPECT_TRUE(fails_with(source(), Code::invalid, "line 2 of"));
  EXPECT_FALSE(source().error().detail.contains("SECRET"));
}

// Only parses the variable; nothing is called.
TEST_F(AwsConfiguration, AContainerTokenNeedsTlsUnlessTheAgentIsLocal) {
  variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://127.agent.invalid/keys";
  EXPECT_TRUE(fails_with(find_credential_source(variables, ""), Code::invalid, "use https"));
}

TEST_F(AwsConfiguration, WebIdentity) {
  const auto sts = [&](const io::Request& request,
                       const std::string& form) -> std::pair<int, std::string> {
    if (request.method != "POST" ||
        form !=
            "Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Arole%2Fr&RoleSessionName=perdure&"
            "Version=2011-06-15&WebIdentityToken=GOOD") {
      return {400, "<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>" +
                       form.substr(form.rfind('=')) + "</Message></Error></ErrorResponse>"};
    }
    return {200,
            "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
            "<AccessKeyId>KEY</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
            "<SessionToken>SESSION</SessionToken><Expiration>" +
                expiry() +
                "</Expiration></Credentials></AssumeRoleWithWebIdentityResult>"
                "</AssumeRoleWithWebIdentityResponse>"};
  };
  with_mock(sts, [&](const std::string&) {
    variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = home.path() + "/token";
    EXPECT_TRUE(fails_with(get(), Code::invalid, "set AWS_ROLE_ARN"));
    variables["AWS_ROLE_ARN"] = "arn:role/r";
    EXPECT_TRUE(fails_with(get(), Code::invalid, "cannot read"));
    write("token", "STALE");
    EXPECT_TRUE(fails_with(get(), Code::invalid, "InvalidIdentityToken: =***"));
    write("token", "GOOD\n");
    EXPECT_TRUE(succeeds(get()));
  });
}

TEST_F(AwsConfiguration, ContainerRole) {
  const auto agent = [&](const io::Request& request, const std::string&) {
    const bool known = request.target == "/keys/?id=1" &&
                       *io::find_header(request.headers, "authorization") == "GOOD";
    if (*io::find_header(request.headers, "authorization") == "OTHER")
      return std::pair(400, std::string("no role for the token OTHER\n"));
    return std::pair(known ? 200 : 401, lease_json());
  };
  with_mock(agent, [&](const std::string& url) {
    variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = url + "/keys/?id=1";
    variables["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "OTHER";
    EXPECT_TRUE(fails_with(get(), Code::invalid, "HTTP 400: no role for the token ***"));
    variables["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "STALE";
    EXPECT_TRUE(fails_with(get(), Code::invalid, "GET /keys/ returned HTTP 401"));
    variables["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = write("token", "GOOD\n");
    EXPECT_TRUE(succeeds(get()));
  });
}

TEST_F(AwsConfiguration, InstanceRole) {
  int requests = 0;
  bool has_role = false;
  const auto service = [&](const io::Request& request,
                           const std::string&) -> std::pair<int, std::string> {
    ++requests;
    if (request.method == "PUT" && request.target == "/latest/api/token" &&
        io::find_header(request.headers, "x-aws-ec2-metadata-token-ttl-seconds") != nullptr) {
      return {200, "V2"};
    }
    const std::string* const token = io::find_header(request.headers, "x-aws-ec2-metadata-token");
    if (token == nullptr || *token != "V2") return {401, ""};
    const std::string roles = "/latest/meta-data/iam/security-credentials/";
    if (has_role && request.target == roles) return {200, "backup\n"};
    return {request.target == roles + "backup" ? 200 : 404, lease_json()};
  };
  with_mock(service, [&](const std::string& url) {
    variables["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = url + "/";
    EXPECT_TRUE(fails_with(get(), Code::invalid, "found no AWS credentials"));
    EXPECT_EQ(requests, 0);
    variables["AWS_EC2_METADATA_DISABLED"] = "false";
    EXPECT_TRUE(fails_with(get(), Code::invalid, "attach a role"));
    has_role = true;
    EXPECT_TRUE(succeeds(get()));
  });
}

TEST_F(AwsConfiguration, ACorrectedFileNeedsNoRestart) {
  with_mock(nullptr, [&](const std::string&) {
    write(".aws/config", "broken");
    const auto bucket = open_s3({.bucket = "bucket"}, variables, parts);
    EXPECT_TRUE(fails_with(bucket->get("a", soon()), Code::invalid, "line 1"));
    write(".aws/config",
          "[default]\naws_access_key_id=KEY\naws_secret_access_key=s\naws_session_token=SESSION");
    EXPECT_TRUE(succeeds(bucket->get("a", soon())));
  });
}

}  // namespace
}  // namespace perdure::net

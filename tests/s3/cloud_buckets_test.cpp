// Buckets of Google and Azure against a scripted server. Every endpoint in this file, those of the
// metadata services included, is that server on loopback. cloud_contract.cpp uses the emulators.
#include "net/objects/cloud_buckets.h"

#include <fstream>

#include "engine/base/percent.h"
#include "engine/clouds/azure_credentials.h"
#include "tests/engine/s3/expect_error.h"
#include "tests/net/temporary_folder.h"
#include "tests/s3/mock_service.h"

namespace perdure::net {
namespace {

using Keys = std::vector<std::string>;

class CloudBucket : public testing::Test, protected MockService {
 protected:
  // `body` may change the variables before it calls open().
  void with_mock(const std::function<void()>& body) {
    serve([&](const std::string& url) {
      mock = url;
      for (const char* name : {"GCE_METADATA_HOST", "AZURE_POD_IDENTITY_AUTHORITY_HOST",
                               "AZURE_AUTHORITY_HOST", "AZURE_STORAGE_ENDPOINT"}) {
        variables[name] = url;
      }
      body();
    });
  }
  Result<std::unique_ptr<io::Objects>> try_open(const std::string& url) {
    const BucketUrl parsed = parse_bucket_url(url + "?endpoint=" + mock).value();
    return open_cloud_bucket(std::get<CloudUrl>(parsed), variables, parts);
  }
  std::unique_ptr<io::Objects> google() { return try_open("gs://bucket/p").value(); }
  std::unique_ptr<io::Objects> azure() { return try_open("az://backups/p").value(); }
  std::string write(const std::string& name, const std::string& text) const {
    std::ofstream(home.path() + "/" + name) << text;
    return home.path() + "/" + name;
  }
  std::string target(std::size_t number) const {
    return percent_decode(seen.at(number).request.target);
  }

  static Reply token(const std::string& value = "TOKEN") {
    return {200, R"({"expires_in":"3600","access_token":")" + value + "\"}"};
  }
  static Reply google_error(int status, const std::string& message) {
    return {status, R"({"error":{"message":")" + message + "\"}}"};
  }
  static Reply azure_error(int status, const std::string& code, const std::string& more = "") {
    return {status, "<Error>" + more + "</Error>", {{"x-ms-error-code", code}}};
  }
  static Result<std::string> letters(std::size_t size) { return std::string(size, 'x'); }

  TemporaryFolder home;
  std::string mock;
  AwsVariables variables = {{"HOME", home.path()}, {"AZURE_STORAGE_ACCOUNT_NAME", "account"}};
};

// The analyzer loses track of the std::function objects in an initializer list.
// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks)
TEST_F(CloudBucket, GoogleReplacesARejectedTokenOfTheMetadataServer) {
  replies = {token("OLD"),
             google_error(401, "OLD has expired"),
             token(),
             {200, "text", {{"x-goog-generation", "17"}}}};
  with_mock([&] { EXPECT_EQ(google()->get("a/b", soon()).value().etag, "17"); });
  EXPECT_EQ(target(0), "/computeMetadata/v1/instance/service-accounts/default/token");
  EXPECT_EQ(seen.at(3).request.target, "/storage/v1/b/bucket/o/p%2Fa%2Fb?alt=media");
  EXPECT_EQ(seen.at(3).header("authorization"), "Bearer TOKEN");
}

TEST_F(CloudBucket, GoogleExchangesTheTokenOfAnExternalAccount) {
  replies = {token("FEDERATED"),
             {200, R"({"accessToken":"ACCOUNT"})"},
             {204},
             {200, R"({"jwt":"FETCHED"})"},
             {400, R"({"error_description":"FETCHED is foreign"})"}};
  with_mock([&] {
    const auto remove_with = [&](const std::string& members) {
      variables["GOOGLE_APPLICATION_CREDENTIALS"] =
          write("account.json",
                R"({"type":"external_account","audience":"pool","subject_token_type":"jwt",)"
                R"("token_url":")" +
                    mock + "/sts\"," + members + "}");
      return google()->remove("a", soon());
    };
    EXPECT_TRUE(succeeds(remove_with(R"("service_account_impersonation_url":")" + mock +
                                     R"(/iam","credential_source":{"file":")" +
                                     write("token", "SUBJECT\n") + "\"}")));
    EXPECT_TRUE(fails_with(
        remove_with(R"("credential_source":{"headers":{"Metadata":"True"},"url":")" + mock +
                    R"(/jwt","format":{"type":"json","subject_token_field_name":"jwt"}})"),
        Code::invalid, "*** is foreign"));
    EXPECT_TRUE(fails_with(remove_with(R"("credential_source":{"executable":{"command":"true"}})"),
                           Code::invalid, "executables and certificates are not supported"));
    EXPECT_TRUE(
        fails_with(remove_with(R"("credential_source":7)"), Code::invalid, "a 'file' or a 'url'"));
  });
  EXPECT_TRUE(seen.at(0).body.contains("&subject_token=SUBJECT&subject_token_type=jwt"));
  EXPECT_EQ(seen.at(1).header("authorization"), "Bearer FEDERATED");
  EXPECT_TRUE(seen.at(1).body.contains("devstorage.read_write"));
  EXPECT_EQ(seen.at(2).header("authorization"), "Bearer ACCOUNT");
  EXPECT_EQ(seen.at(3).header("metadata"), "True");
}

TEST_F(CloudBucket, GoogleTellsItsErrorsApart) {
  replies = {
      token(),
      {404, "No such object: bucket/p/a", {{"content-type", "text/html"}}},
      google_error(404, "Not Found"),
      google_error(404, "Not Found"),
      google_error(403, "TOKEN lacks a role"),
      google_error(429, "too fast"),
      google_error(412, "Precondition Failed"),
      google_error(412, "Request violates constraint 'constraints/gcp.restrictNonCmekServices'")};
  with_mock([&] {
    const auto bucket = google();
    EXPECT_TRUE(fails_with(bucket->get("a", soon()), Code::not_found, "gs://bucket/p/a"));
    EXPECT_TRUE(fails_with(bucket->remove("a", soon()), Code::invalid, "bucket does not exist"));
    EXPECT_TRUE(fails_with(bucket->get("a", soon()), Code::invalid, "*** lacks a role); grant"));
    const io::PutIf no_generation = {io::PutIf::Kind::etag, "000"};
    EXPECT_TRUE(fails_with(bucket->put("a", "", no_generation, soon()), Code::conflict));
    EXPECT_TRUE(fails_with(bucket->put("a", "", {}, soon()), Code::invalid, "constraint"));
  });
  EXPECT_TRUE(target(6).contains("ifGenerationMatch=1&"));
}

TEST_F(CloudBucket, GoogleResumesAChunkWhereTheServiceStopped) {
  replies = {token(),
             {200, "", {{"location", "https://elsewhere.invalid/session?upload_id=1"}}},
             {308},
             {308, "", {{"range", "bytes=0-262143"}}},
             {308, "", {{"range", "bytes=0-8388607"}}},
             {200, R"({"generation":"1"})"}};
  with_mock([&] { EXPECT_TRUE(succeeds(google()->put_stream("a", 8388613, letters, soon()))); });
  EXPECT_EQ(target(2), "/session?upload_id=1");
  EXPECT_EQ(seen.at(3).header("content-range"), "bytes 0-8388607/8388613");
  EXPECT_EQ(seen.at(4).header("content-range"), "bytes 262144-8388607/8388613");
  EXPECT_EQ(seen.at(4).body.size(), 8388608U - 262144U);
  EXPECT_EQ(seen.at(5).body, "xxxxx");
}

TEST_F(CloudBucket, ALostReplyIsNeverAConflict) {
  const auto own = [&](Reply& reply) {
    const char* const name = "x-ms-meta-perdurewrite";
    reply.headers.push_back({name, seen.at(1).header(name)});
  };
  replies = {token(),
             {500},
             azure_error(409, "BlobAlreadyExists"),
             {200, "", {{"etag", "own"}}, own},
             {500},
             azure_error(412, "ConditionNotMet"),
             {200, "", {{"etag", "other"}}}};
  with_mock([&] {
    const auto bucket = azure();
    EXPECT_EQ(bucket->put("a", "1", {io::PutIf::Kind::absent}, soon()).value(), "own");
    EXPECT_TRUE(fails_with(bucket->put("a", "2", {io::PutIf::Kind::etag, "own"}, soon()),
                           Code::failed, "a reply was lost"));
  });
  EXPECT_EQ(
      target(0),
      "/metadata/identity/oauth2/token?api-version=2018-02-01&resource=https://storage.azure.com/");
  EXPECT_EQ(seen.at(0).header("metadata"), "true");
  EXPECT_EQ(seen.at(4).header("if-match"), "\"own\"");
}

TEST_F(CloudBucket, AzureListsPastEmptyPagesAndDirectories) {
  const auto page = [](const std::string& blobs, const std::string& next) {
    return Reply{200, "\xEF\xBB\xBF<EnumerationResults><Blobs>" + blobs + "</Blobs><NextMarker>" +
                          next + "</NextMarker></EnumerationResults>"};
  };
  replies = {page("", "2"),
             page("<Blob><Name>p/d</Name><Properties><ResourceType>directory</ResourceType>"
                  "</Properties></Blob><Blob><Name>p/d/a&amp;b</Name></Blob>",
                  ""),
             page("", "2"), page("", "2")};
  variables["AZURE_STORAGE_SAS_TOKEN"] = "?sv=1&sig=a%2Bb";
  with_mock([&] {
    EXPECT_EQ(azure()->list("", soon()).value(), Keys{"d/a&b"});
    EXPECT_TRUE(fails_with(azure()->list("", soon()), Code::failed, "repeats a page"));
  });
  EXPECT_EQ(
      seen.at(1).request.target,
      "/backups?comp=list&marker=2&maxresults=1000&prefix=p%2F&restype=container&sv=1&sig=a%2Bb");
  EXPECT_EQ(seen.at(1).header("authorization"), "");
}

TEST_F(CloudBucket, AzureTellsItsErrorsApart) {
  replies = {
      azure_error(404, "ContainerNotFound"),
      {404, "<html>"},
      azure_error(412, "LeaseIdMissing"),
      azure_error(403, "AuthenticationFailed"),
      azure_error(
          403, "AuthenticationFailed",
          "<AuthenticationErrorDetail>Request date header too old</AuthenticationErrorDetail>")};
  variables["AZURE_STORAGE_ACCOUNT_KEY"] = "U0VDUkVU";
  with_mock([&] {
    const auto bucket = azure();
    EXPECT_TRUE(fails_with(bucket->remove("a", soon()), Code::invalid, "container does not exist"));
    EXPECT_TRUE(fails_with(bucket->get("a", soon()), Code::invalid, "check the endpoint"));
    EXPECT_TRUE(fails_with(bucket->put("a", "", {}, soon()), Code::invalid, "LeaseIdMissing"));
    EXPECT_TRUE(fails_with(bucket->get("a", soon()), Code::invalid, "name and its key"));
    EXPECT_TRUE(fails_with(bucket->get("a", soon()), Code::invalid, "synchronize the clock"));
  });
}

TEST_F(CloudBucket, AzureReadsARotatedFederatedTokenAndPrefersItToAManagedIdentity) {
  replies = {{410},
             token("AGENT"),
             {202},
             token("FIRST"),
             azure_error(401, "InvalidAuthenticationInfo"),
             token("SECOND"),
             {202}};
  replies[4].adjust = [&](Reply&) { write("token", "ROTATED\n"); };
  with_mock([&] {
    variables.insert({{"IDENTITY_ENDPOINT", mock + "/msi"},
                      {"IDENTITY_HEADER", "HEADER"},
                      {"AZURE_CLIENT_ID", "client"},
                      {"AZURE_TENANT_ID", "tenant"}});
    EXPECT_TRUE(succeeds(azure()->remove("a", soon())));
    variables["AZURE_FEDERATED_TOKEN_FILE"] = write("token", "ORIGINAL");
    EXPECT_TRUE(succeeds(azure()->remove("a", soon())));
  });
  EXPECT_TRUE(target(1).starts_with("/msi?api-version=2019-08-01&client_id=client&"));
  EXPECT_EQ(seen.at(1).header("x-identity-header"), "HEADER");
  EXPECT_EQ(target(3), "/tenant/oauth2/v2.0/token");
  EXPECT_TRUE(seen.at(5).body.starts_with("client_assertion=ROTATED&client_assertion_type="));
  EXPECT_EQ(seen.at(6).header("authorization"), "Bearer SECOND");
}
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

TEST_F(CloudBucket, AzureNamesAWrongVariableAndTriesNoOtherSource) {
  const std::pair<const char*, const char*> cases[] = {
      {"AZURE_STORAGE_KEY", "AZURE_STORAGE_KEY is not base64"},
      {"AZURE_STORAGE_SAS_TOKEN", "is not a SAS token"},
      {"AZURE_CLIENT_SECRET", "but not AZURE_TENANT_ID"},
      {"AZURE_STORAGE_CONNECTION_STRING", "is not supported"},
      {"IDENTITY_ENDPOINT", "but not IDENTITY_HEADER"}};
  with_mock([&] {
    for (const auto& [name, text] : cases) {
      variables[name] = "hunter2!";
      const auto object = azure()->get("a", soon());
      ASSERT_TRUE(fails_with(object, Code::invalid, text));
      EXPECT_FALSE(object.error().detail.contains("hunter2"));
      variables.erase(name);
    }
    variables.erase("AZURE_STORAGE_ACCOUNT_NAME");
    EXPECT_TRUE(fails_with(try_open("az://backups"), Code::invalid, "add ?account=name"));
  });
}

// The expected signature is that of Azure's SDK for Python for the same request.
TEST_F(CloudBucket, AzureSignsLikeItsSdk) {
  using namespace std::chrono;
  const s3::Context context = {loop.clock, loop.scheduler, http, random, trace};
  const auto key = clouds::fetch_azure_credentials(context, clouds::AccountKey{"SECRET"}, soon());
  io::Request request = {
      "PUT", "/backups/a%20b", "", {{"x-ms-version", "2020-10-02"}, {"if-match", "\"1\""}}};
  clouds::authorize(request, {{"comp", "block"}, {"blockid", "YQ=="}}, 5, "account",
                    key.value().credentials, sys_days(2013y / May / 24));
  EXPECT_EQ(request.headers.back().value,
            "SharedKey account:jXZQTIFrKnhFDhBu3VGTxBcgrLV9DKSRQwV61B/i3Xw=");
}

}  // namespace
}  // namespace perdure::net

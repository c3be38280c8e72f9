// Runs tests/io/objects_twins_test.cpp on the buckets that open_bucket() returns, and tests what
// only a real S3 server can show. contract.py provides the server.
#include "tests/s3/contract.h"
#include "net/objects/configured_s3.h"
#include "net/objects/url.h"

namespace perdure::io {
namespace {

// Names the endpoint, so that no setting of this machine can send a request elsewhere.
std::string fresh_url(Random& random, const std::string& bucket = "perdure",
                      const char* endpoint = "AWS_ENDPOINT_URL") {
  required_variable("TEST_CERTIFICATE");
  return "s3://" + bucket + "/a prefix/" + std::to_string(random.draw("prefix")) +
         "?endpoint=" + required_variable(endpoint);
}

class Radosgw : public testing::Test, public net::RealHost {
 protected:
  std::unique_ptr<Objects> open(const std::string& url) { return open(url, parts); }
  std::unique_ptr<Objects> open(const std::string& url, const net::BucketParts& on) {
    const auto location = std::get<s3::Location>(net::parse_bucket_url(url).value());
    return net::open_s3(location, variables, on, {.retry = {.attempts_max = 2}});
  }
  void become_the_other_user() {
    variables["AWS_ACCESS_KEY_ID"] = required_variable("TEST_OTHER_KEY_ID");
    variables["AWS_SECRET_ACCESS_KEY"] = required_variable("TEST_OTHER_SECRET");
  }
  // An upload above the part size, so that a refusal arrives while the client still writes.
  Result<std::string> put_large(Objects& bucket) {
    return bucket.put("large", std::string(9 << 20, 'x'), {}, soon());
  }

  net::AwsVariables variables = net::aws_variables();
};

TEST_F(Radosgw, ListsMoreThanOnePage) {
  run([&] { expect_two_pages(*this, *open(fresh_url(random))); });
}

TEST_F(Radosgw, ExplainsBadCredentialsWithoutShowingThem) {
  run([&] {
    variables["AWS_SECRET_ACCESS_KEY"] = "a-wrong-secret";
    const auto bucket = open(fresh_url(random));
    const auto object = bucket->get("a", soon());
    ASSERT_TRUE(fails_with(object, Code::invalid, "check the secret access key"));
    EXPECT_FALSE(object.error().detail.contains("a-wrong-secret"));
    EXPECT_TRUE(fails_with(put_large(*bucket), Code::invalid, "check the secret access key"));
    variables["AWS_ACCESS_KEY_ID"] = "nobody";
    EXPECT_TRUE(fails_with(open(fresh_url(random))->list("", soon()), Code::invalid, "key id"));
  });
}

TEST_F(Radosgw, AMissingBucketIsNotAMissingKey) {
  run([&] {
    const auto bucket = open(fresh_url(random, "missing"));
    const char* const text = "the bucket does not exist";
    expect_all_to_be_invalid(*bucket, text, soon());
    EXPECT_TRUE(fails_with(put_large(*bucket), Code::invalid, text));
  });
}

TEST_F(Radosgw, ExplainsDeniedAccessAndQuotas) {
  run([&] {
    become_the_other_user();
    const auto foreign = open(fresh_url(random));
    EXPECT_TRUE(fails_with(foreign->get("a", soon()), Code::invalid, "access is denied"));
    EXPECT_TRUE(fails_with(put_large(*foreign), Code::invalid, "access is denied"));
    EXPECT_TRUE(fails_with(put_large(*open(fresh_url(random, "small"))), Code::full, "quota"));
  });
}

TEST_F(Radosgw, WritesToABucketWhosePolicyDemandsEncryption) {
  run([&] {
    const std::string url = fresh_url(random, "encrypted");
    EXPECT_TRUE(fails_with(put_large(*open(url)), Code::invalid, "set AWS_SERVER_SIDE_ENCRYPTION"));
    variables["AWS_SSE_KMS_KEY_ID"] = "backups";
    const auto bucket = open(url);
    ASSERT_TRUE(succeeds(bucket->put("a", "text", {PutIf::Kind::absent}, soon())));
    EXPECT_EQ(bucket->get("a", soon()).value().bytes, "text");
    variables["AWS_SERVER_SIDE_ENCRYPTION"] = "aws:kms:dsse";
    EXPECT_TRUE(fails_with(put_large(*open(url)), Code::invalid, "ENCRYPTION=aws:kms:dsse"));
  });
}

TEST_F(Radosgw, ExplainsClockSkew) {
  struct Late final : Clock {
    explicit Late(Clock& of) : real(of) {}
    Instant steady() const override { return real.steady(); }
    WallTime wall() const override { return real.wall() - std::chrono::hours(1); }
    Clock& real;
  } late(loop.clock);
  run([&] {
    const auto bucket =
        open(fresh_url(random), {late, loop.scheduler, http, random, trace, streams, offload});
    EXPECT_TRUE(fails_with(bucket->get("a", soon()), Code::invalid, "synchronize the clock"));
  });
}

TEST_F(Radosgw, TlsNeedsATrustedCertificate) {
  run([&] {
    const std::string url = fresh_url(random, "perdure", "TEST_TLS_ENDPOINT");
    EXPECT_TRUE(fails_with(open(url)->get("a", soon()), Code::failed, "certificate"));
    variables["AWS_CA_BUNDLE"] = "/dev/null";
    EXPECT_TRUE(fails_with(open(url)->get("a", soon()), Code::invalid, "check AWS_CA_BUNDLE"));
    variables["AWS_CA_BUNDLE"] = required_variable("TEST_CERTIFICATE");
    const auto bucket = open(url);
    ASSERT_TRUE(succeeds(put_large(*bucket)));
    EXPECT_EQ(bucket->get("large", soon()).value().bytes.size(), 9U << 20);
  });
}

TEST_F(Radosgw, AddressesTheBucketAsAVirtualHost) {
  // Stands in for a DNS record of perdure.localhost.
  struct ToLoopback final : Http {
    explicit ToLoopback(Http& of) : real(of) {}
    Result<std::unique_ptr<HttpServer>> serve(std::string_view, HttpLimits, Serve) override {
      return fail(Code::invalid, "only a client");
    }
    Result<std::unique_ptr<HttpCall>> call(const HttpTarget& target, Request request,
                                           Instant deadline) override {
      EXPECT_TRUE(target.authority.starts_with("perdure.localhost:"));
      const std::string port = target.authority.substr(target.authority.find(':'));
      return real.call({"http", "127.0.0.1" + port, target.version}, std::move(request), deadline);
    }
    Http& real;
  } to_loopback(http);
  run([&] {
    const std::string url = fresh_url(random);
    std::string hosted_url = url + "&path-style=false";
    hosted_url.replace(hosted_url.find("127.0.0.1"), 9, "localhost");
    const auto hosted = open(
        hosted_url, {loop.clock, loop.scheduler, to_loopback, random, trace, streams, offload});
    ASSERT_TRUE(succeeds(hosted->put("a/b", "hosted", {}, soon())));
    EXPECT_EQ(hosted->list("", soon()).value(), std::vector<std::string>{"a/b"});
    EXPECT_EQ(open(url)->get("a/b", soon()).value().bytes, "hosted");
  });
}

TEST_F(Radosgw, RecognizesItsOwnWritesAfterLostReplies) {
  LosingHttp losing(http);
  // A lost reply to the creation of an upload leaves that upload to the lifecycle rule.
  losing.is_spared = [](const std::string& target) { return target.ends_with("?uploads="); };
  run([&] {
    const auto bucket = open(fresh_url(random),
                             {loop.clock, loop.scheduler, losing, random, trace, streams, offload});
    expect_writes_to_succeed(*bucket, soon());
  });
}

}  // namespace

const std::vector<TwinMaker>& all_twins() {
  static const std::vector<TwinMaker> twins = {
      {"radosgw",
       []() -> std::unique_ptr<Twin> {
         return std::make_unique<OpenedTwin>([](Random& random) { return fresh_url(random); });
       }},
      {"folder", []() -> std::unique_ptr<Twin> { return std::make_unique<OpenedTwin>(nullptr); }},
  };
  return twins;
}

}  // namespace perdure::io

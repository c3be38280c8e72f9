// Runs tests/io/objects_twins_test.cpp on the buckets that open_bucket() returns, and tests what
// only a real S3 server can show. contract.py provides the server.
#include <cstdlib>

#include "net/objects/configured_s3.h"
#include "net/objects/url.h"
#include "tests/engine/s3/expect_error.h"
#include "tests/io/net_twin.h"
#include "tests/s3/real_host.h"

namespace perdure::io {
namespace {

std::string required_variable(const char* name) {
  const char* const value = std::getenv(name);
  const bool started_by_contract_py = value != nullptr;
  CHECK(started_by_contract_py);
  return value;
}

// Names the endpoint, so that no setting of this machine can send a request elsewhere.
std::string fresh_url(Random& random, const std::string& bucket = "perdure",
                      const char* endpoint = "AWS_ENDPOINT_URL") {
  required_variable("TEST_CERTIFICATE");
  return "s3://" + bucket + "/a prefix/" + std::to_string(random.draw("prefix")) +
         "?endpoint=" + required_variable(endpoint);
}

class OpenedTwin : public NetTwin {
 public:
  explicit OpenedTwin(bool s3)
      : bucket_(
            net::open_bucket(s3 ? fresh_url(host_.random) : folder_.path() + "/a/b", host_.parts)
                .value()) {}
  Fibers& fibers() override { return host_.loop.scheduler; }
  Clock& clock() override { return host_.loop.clock; }
  Objects& objects() override { return *bucket_; }
  void run(std::move_only_function<void()> body) override { host_.run(std::move(body)); }

 private:
  net::TemporaryFolder folder_;
  net::RealHost host_;
  std::unique_ptr<Objects> bucket_;
};

class Radosgw : public testing::Test, protected net::RealHost {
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
  run([&] {
    const auto bucket = open(fresh_url(random));
    std::vector<std::string> keys;
    keys.reserve(1010);
    for (int i = 0; i < 1010; ++i) keys.push_back("p/a+b &<" + std::to_string(10000 + i));
    Group group(loop.scheduler);
    std::size_t next = 0;
    for (int i = 0; i < 8; ++i) {
      group.start("put", [&] {
        while (next < keys.size()) EXPECT_TRUE(succeeds(bucket->put(keys[next++], "", {}, soon())));
      });
    }
    group.join();
    const std::uint64_t before = trace.counts["s3.requests"];
    EXPECT_EQ(bucket->list("p/", soon()).value(), keys);
    EXPECT_EQ(trace.counts["s3.requests"] - before, 2U);
  });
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
    EXPECT_TRUE(fails_with(bucket->get("a", soon()), Code::invalid, text));
    EXPECT_TRUE(fails_with(bucket->get_range("a", 0, 1, soon()), Code::invalid, text));
    EXPECT_TRUE(fails_with(bucket->list("", soon()), Code::invalid, text));
    EXPECT_TRUE(fails_with(bucket->remove("a", soon()), Code::invalid, text));
    EXPECT_TRUE(
        fails_with(bucket->put("a", "", {PutIf::Kind::etag, "1"}, soon()), Code::invalid, text));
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

// The first reply to each PUT or POST is lost after the server has acted.
TEST_F(Radosgw, RecognizesItsOwnWritesAfterLostReplies) {
  struct Losing final : Http {
    struct Call final : HttpCall {
      Result<void> write(std::string_view bytes, Instant deadline) override {
        return real->write(bytes, deadline);
      }
      void finish() override { real->finish(); }
      Result<Response> response(Instant deadline) override {
        TRY_VOID(real->response(deadline));
        return fail(Code::failed, "lost");
      }
      Result<std::string> read(Instant deadline) override { return real->read(deadline); }
      std::unique_ptr<HttpCall> real;
    };
    explicit Losing(Http& of) : real(of) {}
    Result<std::unique_ptr<HttpServer>> serve(std::string_view, HttpLimits, Serve) override {
      return fail(Code::invalid, "only a client");
    }
    Result<std::unique_ptr<HttpCall>> call(const HttpTarget& target, Request request,
                                           Instant deadline) override {
      // A lost reply to the creation of an upload leaves that upload to the lifecycle rule.
      const bool writes = request.body_size && !request.target.ends_with("?uploads=");
      TRY(call, real.call(target, std::move(request), deadline));
      if (!writes || count++ % 2 == 1) return std::move(call);
      auto losing = std::make_unique<Call>();
      losing->real = std::move(call);
      return losing;
    }
    Http& real;
    int count = 0;
  } losing(http);
  run([&] {
    const auto bucket = open(fresh_url(random),
                             {loop.clock, loop.scheduler, losing, random, trace, streams, offload});
    const auto first = bucket->put("a", "1", {PutIf::Kind::absent}, soon());
    ASSERT_TRUE(succeeds(first));
    EXPECT_TRUE(succeeds(bucket->put("a", "2", {PutIf::Kind::etag, *first}, soon())));
    EXPECT_EQ(bucket->get("a", soon()).value().bytes, "2");
    const auto zeros = [](std::size_t size) -> Result<std::string> { return std::string(size, 0); };
    EXPECT_TRUE(succeeds(bucket->put_stream("b", 9 << 20, zeros, soon())));
    EXPECT_EQ(bucket->get("b", soon()).value().bytes.size(), 9U << 20);
  });
}

}  // namespace

const std::vector<TwinMaker>& all_twins() {
  static const std::vector<TwinMaker> twins = {
      {"radosgw", []() -> std::unique_ptr<Twin> { return std::make_unique<OpenedTwin>(true); }},
      {"folder", []() -> std::unique_ptr<Twin> { return std::make_unique<OpenedTwin>(false); }},
  };
  return twins;
}

}  // namespace perdure::io

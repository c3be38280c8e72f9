// Faults, against a scripted server over in-memory connections and under virtual time.
// tests/s3 has the tests against a real server.
#include "engine/s3/bucket.h"

#include <gtest/gtest.h>

#include <deque>

#include "engine/base/bytes.h"
#include "engine/wire/time_text.h"
#include "tests/engine/http/harness.h"
#include "tests/engine/s3/expect_error.h"

namespace perdure::s3 {
namespace {

using namespace std::chrono_literals;
using Kind = io::PutIf::Kind;

class ScriptedS3 : public testing::Test, protected io::Random {
 protected:
  struct Seen {
    io::Request request;
    std::string body;
    Instant at;
    std::string header(std::string_view name) const {
      return Reply{.headers = request.headers}.header(name);
    }
  };

  std::uint64_t draw(std::string_view) override { return hash64("", ++draws_); }

  // Each request takes the next step of `script`.
  void run(const std::function<void(Bucket&)>& body) {
    const auto serve = [&](io::Exchange& exchange) {
      seen.push_back({exchange.request(), http::test::read_all(house, exchange), house.in(0s)});
      ASSERT_FALSE(script.empty()) << exchange.request().method << " " << exchange.request().target;
      const io::Http::Serve step = std::move(script.front());
      script.pop_front();
      step(exchange);
    };
    ASSERT_TRUE(house.run(serve, [&] {
      location.endpoint = Endpoint{"http", house.address};
      Bucket bucket(context, location, fetch, options);
      body(bucket);
    }));
    EXPECT_TRUE(script.empty());
  }
  Instant soon() const { return house.in(1h); }

  static io::Http::Serve reply(int status, std::string body = "",
                               io::Headers headers = {{"etag", "\"e\""}}) {
    return [=](io::Exchange& exchange) { exchange.respond({status, headers}, body); };
  }
  static io::Http::Serve refuse(int status, const std::string& code, const std::string& more = "") {
    return reply(status, "<Error><Code>" + code + "</Code>" + more + "</Error>", {});
  }
  static io::Http::Serve cut() {
    return [](io::Exchange& exchange) { exchange.reset(); };
  }
  io::Http::Serve stall() {
    return [this](io::Exchange&) { std::ignore = house.loop.fibers.sleep_until(soon()); };
  }
  // Answers a HEAD with the metadata of the first request.
  io::Http::Serve own_version() {
    return [this](io::Exchange& exchange) {
      const char* const name = "x-amz-meta-perdure-write";
      exchange.respond({200, {{"etag", "\"own\""}, {name, seen[0].header(name)}}}, "");
    };
  }
  static io::Http::Serve created() {
    return reply(
        200,
        "<InitiateMultipartUploadResult><UploadId>u+1</UploadId></InitiateMultipartUploadResult>");
  }
  static Result<std::string> letters(std::size_t size) { return std::string(size, 'x'); }

  http::test::House house;
  Context context = {house.loop.clock, house.loop.fibers, house.http, *this, house.trace};
  Location location = {.bucket = "bucket", .prefix = "p/"};
  Options options = {.part_bytes = 10};
  CredentialCache::Fetch fetch = [](Instant) -> Result<Lease> {
    return Lease{{"KEY", "SECRET", "SESSION"}};
  };
  std::deque<io::Http::Serve> script;
  std::vector<Seen> seen;

 private:
  std::uint64_t draws_ = 0;
};

// The analyzer loses track of the std::function objects in an initializer list.
// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks)
TEST_F(ScriptedS3, RetriesEveryTransientFault) {
  const auto truncate = [&](io::Exchange& exchange) {
    exchange.start({200, {{"etag", "e"}}});
    EXPECT_TRUE(exchange.write("half", soon()));
    house.settle();
    exchange.reset();
  };
  script = {refuse(500, "InternalError"),
            refuse(503, "SlowDown"),
            reply(502, "<html>"),
            cut(),
            stall(),
            truncate,
            refuse(400, "RequestTimeout"),
            reply(200, "whole")};
  run([&](Bucket& bucket) { EXPECT_EQ(bucket.get("a b", soon()).value().bytes, "whole"); });
  EXPECT_EQ(seen.back().request.target, "/bucket/p/a%20b");
  EXPECT_EQ(house.trace.counts["s3.retries"], 7U);
}

TEST_F(ScriptedS3, BacksOffWithJitterAndGivesUp) {
  script.assign(8, refuse(503, "SlowDown"));
  run([&](Bucket& bucket) {
    EXPECT_TRUE(fails_with(bucket.remove("a", soon()), Code::failed, "8 attempts"));
  });
  for (std::size_t i = 1; i < seen.size(); ++i) {
    const Duration full = std::min<Duration>(3s, 100ms * (1 << (i - 1)));
    EXPECT_GE(seen[i].at - seen[i - 1].at, full / 2);
    EXPECT_LT(seen[i].at - seen[i - 1].at, full);
  }
}

TEST_F(ScriptedS3, KeepsTheDeadline) {
  script = {stall(), refuse(500, "InternalError")};
  run([&](Bucket& bucket) {
    const Instant deadline = house.in(5s);
    EXPECT_TRUE(fails_with(bucket.get("a", deadline), Code::timed_out, "did not respond"));
    EXPECT_EQ(house.in(0s), deadline);
    EXPECT_TRUE(fails_with(bucket.get("a", house.in(10ms)), Code::timed_out, "InternalError"));
  });
}

TEST_F(ScriptedS3, DoesNotRetryWhatNeedsAnOperator) {
  script = {reply(404, "<html>"),
            refuse(403, "AccessDenied", "<Message>SECRET\nSESSION</Message>"),
            refuse(507, "XMinioStorageFull"),
            refuse(501, "NotImplemented"),
            refuse(404, "NoSuchKey"),
            reply(200, std::string(101, 'x'))};
  options.read_bytes_max = 100;
  run([&](Bucket& bucket) {
    EXPECT_TRUE(fails_with(bucket.get("a", soon()), Code::invalid, "check the endpoint"));
    EXPECT_TRUE(fails_with(bucket.get("a", soon()), Code::invalid, "AccessDenied: ***?***)"));
    EXPECT_TRUE(fails_with(bucket.put("a", "", {}, soon()), Code::full));
    EXPECT_TRUE(
        fails_with(bucket.put("a", "", {Kind::absent}, soon()), Code::invalid, "conditional"));
    EXPECT_TRUE(fails_with(bucket.get("a", soon()), Code::not_found, "s3://bucket/p/a"));
    EXPECT_TRUE(fails_with(bucket.get("a", soon()), Code::invalid, "limit of 100 bytes"));
    EXPECT_TRUE(fails_with(bucket.remove("", soon()), Code::invalid, "not a valid object key"));
  });
}

TEST_F(ScriptedS3, ALargeBodyHasAContentLength) {
  script = {reply(200)};
  run([&](Bucket& bucket) {
    EXPECT_EQ(bucket.put("a", std::string(1 << 20, 'x'), {}, soon()).value(), "e");
  });
  EXPECT_EQ(seen[0].header("content-length"), "1048576");
  EXPECT_EQ(seen[0].header("x-amz-content-sha256"), sha256_hex(seen[0].body));
}

TEST_F(ScriptedS3, AsksForEncryptionOnlyWhenItCreatesAnObject) {
  location.encryption = {.algorithm = "aws:kms", .kms_key = "alias/backups"};
  script = {
      reply(200), created(), reply(200), reply(200), reply(200, "<CompleteMultipartUploadResult/>"),
      reply(200)};
  run([&](Bucket& bucket) {
    EXPECT_TRUE(succeeds(bucket.put("a", "", {Kind::absent}, soon())));
    EXPECT_TRUE(succeeds(bucket.put_stream("b", 15, letters, soon())));
    EXPECT_TRUE(succeeds(bucket.get("a", soon())));
  });
  for (std::size_t i = 0; i < seen.size(); ++i) {
    EXPECT_EQ(seen[i].header("x-amz-server-side-encryption"), i < 2 ? "aws:kms" : "") << i;
    EXPECT_EQ(seen[i].header("x-amz-server-side-encryption-aws-kms-key-id"),
              i < 2 ? "alias/backups" : "");
  }
}

TEST_F(ScriptedS3, ADeniedWriteSuggestsEncryption) {
  script = {refuse(403, "AccessDenied", "<Message>with an explicit deny in a policy</Message>"),
            refuse(403, "AccessDenied"), refuse(400, "KMS.ThrottlingException"),
            refuse(400, "KMS.DisabledException")};
  run([&](Bucket& bucket) {
    const auto write = bucket.put("a", "", {}, soon());
    ASSERT_TRUE(fails_with(write, Code::invalid, "set AWS_SERVER_SIDE_ENCRYPTION"));
    EXPECT_FALSE(write.error().detail.contains("allow s3:"));
    EXPECT_TRUE(fails_with(bucket.get("a", soon()), Code::invalid, "); allow s3:ListBucket"));
    EXPECT_TRUE(fails_with(bucket.put("a", "", {}, soon()), Code::invalid, "KMS key is unusable"));
  });
}

TEST_F(ScriptedS3, FollowsTheBucketsRegionIfNoneIsSet) {
  script = {reply(301, "", {{"x-amz-bucket-region", "eu-west-1"}}), reply(200), reply(200)};
  run([&](Bucket& bucket) {
    EXPECT_TRUE(succeeds(bucket.get("a", soon())));
    EXPECT_TRUE(succeeds(bucket.get("a", soon())));
  });
  EXPECT_TRUE(seen[2].header("authorization").contains("/eu-west-1/s3/"));
}

TEST_F(ScriptedS3, ExplainsAWrongRegion) {
  location.region = "us-west-2";
  script = {refuse(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>")};
  run([&](Bucket& bucket) {
    EXPECT_TRUE(fails_with(bucket.get("a", soon()), Code::invalid, "option to eu-west-1"));
  });
}

TEST_F(ScriptedS3, AConditionalPutRecognizesItsOwnWrite) {
  script = {cut(), refuse(412, "PreconditionFailed"), own_version()};
  run([&](Bucket& bucket) {
    EXPECT_EQ(bucket.put("a", "1", {Kind::absent}, soon()).value(), "own");
  });
}

TEST_F(ScriptedS3, AConflictIsReportedOnlyIfThePutHadNoEffect) {
  script = {refuse(409, "ConditionalRequestConflict"),
            refuse(412, "PreconditionFailed"),
            refuse(500, "InternalError"),
            refuse(412, "PreconditionFailed"),
            reply(200),
            refuse(404, "NoSuchKey"),
            reply(404)};
  run([&](Bucket& bucket) {
    EXPECT_TRUE(fails_with(bucket.put("a", "1", {Kind::absent}, soon()), Code::conflict));
    EXPECT_TRUE(
        fails_with(bucket.put("a", "1", {Kind::etag, "old"}, soon()), Code::failed, "unknown"));
    EXPECT_TRUE(fails_with(bucket.put("a", "1", {Kind::etag, "old"}, soon()), Code::conflict));
    EXPECT_TRUE(fails_with(bucket.put("a", "1", {Kind::etag, ""}, soon()), Code::conflict));
  });
}

TEST_F(ScriptedS3, LearnsThatAServerWantsUnquotedEtags) {
  script = {refuse(412, "PreconditionFailed"), reply(200), reply(200), reply(200)};
  run([&](Bucket& bucket) {
    for (int i = 0; i < 2; ++i)
      EXPECT_TRUE(succeeds(bucket.put("a", "1", {Kind::etag, "e"}, soon())));
  });
  EXPECT_EQ(seen[0].header("if-match"), "\"e\"");
  EXPECT_EQ(seen[2].header("if-match"), "e");
  EXPECT_EQ(seen[3].header("if-match"), "e");
}

TEST_F(ScriptedS3, ChecksTheRangeThatItReceives) {
  const auto range = [](const char* body, const char* text) {
    return reply(206, body, {{"content-range", text}});
  };
  script = {range("23", "bytes 2-3/9"), range("012", "bytes 0-2/9"), range("234", "bytes 2-4/9"),
            reply(200, "012345678")};
  run([&](Bucket& bucket) {
    for (int i = 0; i < 2; ++i) EXPECT_EQ(bucket.get_range("a", 2, 3, soon()).value(), "234");
  });
}

TEST_F(ScriptedS3, NeverReturnsAPartOfAListing) {
  const std::string first =
      "<ListBucketResult><Contents><Key>p/</Key></Contents>"
      "<Contents><Key>p/a&amp;&#x3c;+%41</Key></Contents><IsTruncated>true</IsTruncated>";
  const std::string token = "<NextContinuationToken>t/=</NextContinuationToken></ListBucketResult>";
  script = {reply(200, first),
            reply(200, first + token),
            reply(200,
                  "<ListBucketResult><EncodingType>url</EncodingType><Contents><Key>p%2Fb+%2B</"
                  "Key></Contents></ListBucketResult>"),
            reply(200, first + "</ListBucketResult>"),
            reply(200, first + token),
            reply(200, first + token)};
  run([&](Bucket& bucket) {
    EXPECT_EQ(bucket.list("", soon()).value(), (std::vector<std::string>{"a&<+%41", "b +"}));
    for (int i = 0; i < 2; ++i)
      EXPECT_TRUE(fails_with(bucket.list("", soon()), Code::failed, "no way to continue"));
  });
  EXPECT_TRUE(seen[2].request.target.contains("continuation-token=t%2F%3D&"));
}

TEST_F(ScriptedS3, RetriesAPartAndACompletionThatFailsAfterStatus200) {
  script = {created(),
            reply(200),
            cut(),
            reply(200),
            refuse(200, "InternalError"),
            reply(200, " \n<?xml version=\"1.0\"?><CompleteMultipartUploadResult/>")};
  run([&](Bucket& bucket) { EXPECT_TRUE(succeeds(bucket.put_stream("a", 13, letters, soon()))); });
  EXPECT_EQ(seen[1].body.size(), 10U);
  EXPECT_EQ(seen[3].request.target, "/bucket/p/a?partNumber=2&uploadId=u%2B1");
  EXPECT_EQ(seen[3].body, "xxx");
}

TEST_F(ScriptedS3, ALostCompletionCountsOnlyIfTheObjectIsItsOwn) {
  script = {created(), reply(200), reply(200), cut(), refuse(404, "NoSuchUpload"), own_version(),
            created(), reply(200), reply(200), cut(), refuse(404, "NoSuchUpload"), own_version(),
            reply(204)};
  run([&](Bucket& bucket) {
    EXPECT_TRUE(succeeds(bucket.put_stream("a", 13, letters, soon())));
    EXPECT_TRUE(fails_with(bucket.put_stream("a", 13, letters, soon()), Code::failed));
  });
}

TEST_F(ScriptedS3, AbortsTheUploadOfACancelledFiber) {
  script = {created(), stall(), reply(204)};
  run([&](Bucket& bucket) {
    io::Group group(house.loop.fibers);
    group.start("upload", [&] {
      EXPECT_TRUE(fails_with(bucket.put_stream("a", 13, letters, soon()), Code::cancelled));
    });
    EXPECT_TRUE(house.loop.fibers.sleep_until(house.in(1s)));
    group.stop();
  });
  EXPECT_EQ(seen[2].request.method + " " + seen[2].request.target,
            "DELETE /bucket/p/a?uploadId=u%2B1");
}

TEST_F(ScriptedS3, RenewsRejectedCredentialsOnce) {
  int fetched = 0;
  fetch = [&](Instant) -> Result<Lease> {
    return Lease{{"KEY", "SECRET", std::to_string(++fetched)}};
  };
  script = {refuse(400, "ExpiredToken"), reply(200), refuse(400, "ExpiredToken"),
            refuse(400, "ExpiredToken")};
  run([&](Bucket& bucket) {
    EXPECT_TRUE(succeeds(bucket.get("a", soon())));
    EXPECT_TRUE(fails_with(bucket.get("a", soon()), Code::invalid, "renew the credentials"));
  });
  EXPECT_EQ(seen[1].header("x-amz-security-token"), "2");
}

TEST_F(ScriptedS3, RenewsCredentialsThatExpireBeforeAHead) {
  int fetched = 0;
  fetch = [&](Instant) -> Result<Lease> {
    return Lease{{"KEY", "SECRET", std::to_string(++fetched)}};
  };
  script = {cut(),         refuse(412, "PreconditionFailed"), refuse(400, "ExpiredToken"),
            own_version(), refuse(412, "PreconditionFailed"), refuse(403, "InvalidAccessKeyId"),
            reply(200)};
  run([&](Bucket& bucket) {
    EXPECT_TRUE(succeeds(bucket.put("a", "1", {Kind::absent}, soon())));
    EXPECT_TRUE(fails_with(bucket.put("a", "2", {Kind::etag, "old"}, soon()), Code::conflict));
  });
  EXPECT_EQ(fetched, 3);
}

TEST_F(ScriptedS3, RenewsCredentialsBeforeTheyExpireAndSurvivesAFailedRenewal) {
  const auto lease = [&](const std::string& key) -> io::Http::Serve {
    return [this, key](io::Exchange& exchange) {
      const std::string expiry =
          wire::instant_text(house.loop.clock.wall() + 2h + 10min, 3, "+02:00");
      exchange.respond({}, R"({"SecretAccessKey":"s","AccessKeyId":")" + key +
                               R"(","Expiration":")" + expiry + "\"}");
    };
  };
  script = {lease("first"), reply(500), lease("second"), reply(200, "{\"SECRET")};
  run([&](Bucket&) {
    CredentialCache cache(context, [&](Instant deadline) {
      return fetch_credentials(context, ContainerRole{*location.endpoint}, deadline);
    });
    const auto key_after = [&](Duration span) {
      EXPECT_TRUE(house.loop.fibers.sleep_until(house.in(span)));
      const Result<Credentials> credentials = cache.get(soon());
      return credentials ? credentials->key_id : credentials.error().detail;
    };
    io::Group group(house.loop.fibers);
    for (int i = 0; i < 5; ++i) group.start("get", [&] { EXPECT_EQ(key_after(0s), "first"); });
    group.join();
    EXPECT_EQ(key_after(4min), "first");
    EXPECT_EQ(seen.size(), 1U);
    EXPECT_EQ(key_after(2min), "first");
    EXPECT_EQ(key_after(1s), "first");
    EXPECT_EQ(house.trace.events["s3.credentials.not_renewed"], 1U);
    EXPECT_EQ(key_after(10s), "second");
    const std::string error = key_after(11min);
    EXPECT_TRUE(error.contains("no valid credentials") && !error.contains("SECRET")) << error;
  });
}
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

}  // namespace
}  // namespace perdure::s3

// The expected signatures are those of the examples in the S3 API Reference, "Signature
// Calculations for the Authorization Header".
#include "engine/s3/signature.h"

#include <gtest/gtest.h>

#include "engine/s3/endpoint.h"

namespace perdure::s3 {
namespace {

std::string authorization(const std::string& method, const std::string& target, io::Headers headers,
                          std::string_view body = "") {
  using namespace std::chrono;
  io::Request request = {method, target, "examplebucket.s3.amazonaws.com", std::move(headers)};
  sign(request, sha256_hex(body),
       {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}, "us-east-1",
       sys_days(2013y / May / 24));
  return *io::find_header(request.headers, "authorization");
}

TEST(Signature, MatchesThePublishedExamples) {
  EXPECT_EQ(authorization("GET", "/test.txt", {{"range", "bytes=0-9"}}),
            "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
            "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
            "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_TRUE(authorization("PUT", encode_path("/test$file.text"),
                            {{"x-amz-storage-class", "REDUCED_REDUNDANCY"},
                             {"date", "Fri, 24 May 2013 00:00:00 GMT"}},
                            "Welcome to Amazon S3.")
                  .ends_with("98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
  EXPECT_TRUE(authorization("GET", "/?" + encode_query({{"lifecycle", ""}}), {})
                  .ends_with("fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
  EXPECT_TRUE(authorization("GET", "/?" + encode_query({{"prefix", "J"}, {"max-keys", "2"}}), {})
                  .ends_with("34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

// The expected signature is that of botocore's SigV4QueryAuth for the same request.
TEST(Signature, SignsAQueryLikeTheSdkOfAws) {
  using namespace std::chrono;
  EXPECT_TRUE(presigned_query("kafka-cluster", "kafka.eu-west-1.amazonaws.com",
                              {{"Action", "kafka-cluster:Connect"}}, 900s,
                              {"KEY", "SECRET", "a/b+c="}, "eu-west-1", sys_days(2013y / May / 24))
                  .ends_with("=8119d27ede16c31436758c113a3f510349326db6c4f6c2e3fcaa6cb2a5ae1a9b"));
}

TEST(Signature, HashesALargeBodyInSteps) {
  int pauses = 0;
  EXPECT_EQ(sha256_hex(std::string(1'000'000, 'a'), [&] { ++pauses; }),  // from FIPS 180
            "cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0");
  EXPECT_EQ(pauses, 3);
}

TEST(BucketEndpoint, UsesAVirtualHostOnlyWhereTheCertificateMatches) {
  EXPECT_EQ(bucket_endpoint({.bucket = "b-1"}, "eu-west-1").text(),
            "https://b-1.s3.eu-west-1.amazonaws.com");
  EXPECT_EQ(bucket_endpoint({.bucket = "b.1"}, "cn-north-1").text(),
            "https://s3.cn-north-1.amazonaws.com.cn/b.1");
  EXPECT_EQ(aws_endpoint("s3", "EUSC-de-east-1").authority, "s3.eusc-de-east-1.amazonaws.eu");
  EXPECT_EQ(aws_endpoint("sts", "us-isob-east-1").authority, "sts.us-isob-east-1.sc2s.sgov.gov");
  const Endpoint own = {"http", "localhost:9000", "/s3"};
  EXPECT_EQ(bucket_endpoint({.bucket = "b-1", .endpoint = own}, "r").text(),
            "http://localhost:9000/s3/b-1");
}

}  // namespace
}  // namespace perdure::s3

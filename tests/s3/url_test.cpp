#include <gtest/gtest.h>

#include "net/objects/open.h"
#include "tests/engine/s3/expect_error.h"

namespace perdure::net {
namespace {

TEST(BucketUrl, AllSpellingsHaveOneCanonicalForm) {
  const std::pair<const char*, const char*> cases[] = {
      {"s3://bucket", "s3://bucket"},
      {"s3://bucket/", "s3://bucket"},
      {" S3://bucket//a/b/\n", "s3://bucket/a/b"},
      {"s3://bucket/a b/ü?", "s3://bucket/a%20b/%C3%BC"},
      {"s3://bucket/me@home", "s3://bucket/me%40home"},
      {"s3://bucket?path_style&Region=eu-west-1", "s3://bucket?region=eu-west-1&path-style=true"},
      {"s3://bucket?force_path_style=No", "s3://bucket?path-style=false"},
      {"s3://bucket/a?endpoint=HTTP://LocalHost:80/", "s3://bucket/a?endpoint=http://localhost"},
      {"s3://bucket?endpoint=https%3A%2F%2F[::1]%3A9000%2Fs3",
       "s3://bucket?endpoint=https://[::1]:9000/s3"},
      {"GS://my_bucket.eu//a b/", "gs://my_bucket.eu/a%20b"},
      {"azure://backups/a?account=ours&endpoint=http://localhost:10000/ours/",
       "az://backups/a?endpoint=http://localhost:10000/ours&account=ours"},
      {"/var//backups/./a/", "file:///var/backups/a"},
      {"/100%20 sure?", "file:///100%2520%20sure%3F"},
      {"file:///a%20b/", "file:///a%20b"},
      {"FILE://localhost/a", "file:///a"},
      {"file:/a", "file:///a"},
  };
  for (const auto& [url, expected] : cases) {
    EXPECT_EQ(canonical_bucket_url(url).value_or("an error"), expected) << url;
    EXPECT_EQ(canonical_bucket_url(expected).value_or("an error"), expected);
  }
}

TEST(BucketUrl, ErrorsNameTheCauseAndNoSecret) {
  const std::pair<const char*, const char*> cases[] = {
      {"", "expected s3://"},
      {"backups", "absolute path"},
      {"ftp://bucket", "expected s3://"},
      {"gs://Bucket", "lower-case"},
      {"gs://key:hunter2@bucket", "followed by the bucket"},
      {"gs://bucket?region=eu", "the only option is endpoint"},
      {"gs://bucket/..", "'..'"},
      {"az://account.blob.core.windows.net/backups", "followed by the container"},
      {"https://account.blob.core.windows.net/backups?sig=hunter2", "write az://"},
      {"az://backups?sig=hunter2", "unknown option 'sig'"},
      {"az://backups?account=My-Account", "3 to 24"},
      {"/", "below the root"},
      {"file://backups/a", "file:///"},
      {"s3://", "not a bucket name"},
      {"s3://a b c", "not a bucket name"},
      {"s3://localhost:9000/bucket", "?endpoint="},
      {"https://localhost/bucket", "?endpoint="},
      {"s3://bucket/a/../b", "'..'"},
      {"s3://key:hunter2@bucket", "must not contain credentials"},
      {"s3://key:hunter2/hunter2@bucket", "must not contain credentials"},
      {"s3://bucket?secret_key=hunter2", "unknown option 'secret-key'"},
      {"s3://bucket?endpoint=http://key:hunter2@localhost", "password"},
      {"s3://bucket?endpoint=localhost:9000", "must start with http://"},
      {"s3://bucket?endpoint=http://localhost:99999", "port"},
      {"s3://bucket?endpoint=http://[::1", "host name"},
      {"s3://bucket?endpoint=http://", "host name"},
      {"s3://bucket?region=a/b", "region"},
      {"s3://bucket?region=a&region=b", "twice"},
      {"s3://bucket?path-style=maybe", "true or false"},
  };
  for (const auto& [url, text] : cases) {
    const Result<std::string> result = canonical_bucket_url(url);
    ASSERT_TRUE(fails_with(result, Code::invalid, text)) << url;
    EXPECT_FALSE(result.error().detail.contains("hunter2")) << url;
  }
}

}  // namespace
}  // namespace perdure::net

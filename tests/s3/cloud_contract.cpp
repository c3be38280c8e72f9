// Runs tests/io/objects_twins_test.cpp, and a few more tests, on the bucket of an emulator.
// tests/backup/clouds.py provides it, with variables that point every endpoint to loopback.
#include "tests/s3/contract.h"

namespace perdure::io {
namespace {

std::string fresh_url(Random& random, const std::string& bucket = "perdure") {
  return required_variable("TEST_SCHEME") + "://" + bucket + "/a prefix/" +
         std::to_string(random.draw("prefix")) + "?endpoint=" + required_variable("TEST_ENDPOINT");
}

class Emulator : public testing::Test, public net::RealHost {};

TEST_F(Emulator, ListsMoreThanOnePage) {
  run([&] { expect_two_pages(*this, *net::open_bucket(fresh_url(random), parts).value()); });
}

TEST_F(Emulator, AMissingBucketIsNotAMissingKey) {
  run([&] {
    const auto bucket = net::open_bucket(fresh_url(random, "missing"), parts).value();
    expect_all_to_be_invalid(*bucket, "does not exist", soon());
  });
}

TEST_F(Emulator, RecognizesItsOwnWritesAfterLostReplies) {
  LosingHttp losing(http);
  // Unlike the real service, fake-gcs-server appends a chunk that it receives twice.
  losing.is_spared = [chunks = 0](const std::string& target) mutable {
    return target.contains("/token") || (target.contains("upload_id=") && ++chunks == 1);
  };
  run([&] {
    const net::BucketParts lossy = {loop.clock, loop.scheduler, losing, random,
                                    trace,      streams,        offload};
    expect_writes_to_succeed(*net::open_bucket(fresh_url(random), lossy).value(), soon());
  });
}

}  // namespace

const std::vector<TwinMaker>& all_twins() {
  static const std::vector<TwinMaker> twins = {
      {"emulator", []() -> std::unique_ptr<Twin> {
         return std::make_unique<OpenedTwin>([](Random& random) { return fresh_url(random); });
       }}};
  return twins;
}

}  // namespace perdure::io

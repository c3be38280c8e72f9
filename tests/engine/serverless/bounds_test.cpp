// The bounds on memory and on requests to issuers. tests/e2e/serverless.test.ts covers the calls.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "engine/serverless/buffer_budget.h"
#include "engine/serverless/encoding.h"
#include "engine/serverless/secret_cache.h"
#include "engine/wire/base64.h"
#include "host/manual_loop.h"
#include "tests/support/bare_world.h"
#include "tests/support/counting_random.h"
#include "tests/support/silent_trace.h"

namespace perdure::serverless {
namespace {

using namespace std::chrono_literals;

TEST(ServerlessEncoding, Base64FollowsRfc4648) {
  for (const auto& [bytes, text] : std::map<std::string, std::string>{
           {"", ""}, {"f", "Zg=="}, {"fo", "Zm8="}, {"foo", "Zm9v"}, {"\xFB\xFF", "+/8="}}) {
    std::string encoded;
    wire::append_base64(encoded, bytes);
    EXPECT_EQ(encoded, text);
    EXPECT_EQ(wire::decode_base64(text).value_or("error"), bytes);
  }
  EXPECT_EQ(wire::decode_base64("-_8").value_or("error"), "\xFB\xFF");
  for (const char* text : {"Z", "Zg=g", "Z g"}) EXPECT_FALSE(wire::decode_base64(text)) << text;
}

TEST(ServerlessEncoding, DecompressionStopsAtItsLimit) {
  constexpr std::size_t size = 1 << 20;
  const Result<std::string> packed = compress(std::string(size, 'a'), 1000, [] {});
  ASSERT_TRUE(packed);
  const auto expanded = [&](std::size_t limit) -> Result<std::size_t> {
    Decompressor decompressor(*packed + *packed, limit);
    for (std::size_t total = 0;;) {
      TRY(piece, decompressor.next());
      if (piece.empty()) return total;
      total += piece.size();
    }
  };
  EXPECT_EQ(expanded(2 * size).value_or(0), 2 * size);
  EXPECT_FALSE(expanded((2 * size) - 1));
  EXPECT_FALSE(compress(std::string(size, 'a'), 10, [] {}));
}

TEST(ServerlessEncoding, AnObjectHasFewValues) {
  std::string many;
  for (int i = 0; i < 5000; ++i) many += "0,";
  EXPECT_TRUE(parse_object(R"({"a":[)" + many + "0]}").empty());
  EXPECT_EQ(text_member(parse_object(R"({"a":"\")" + many + R"("})"), "a"), "\"" + many);
}

TEST(BufferBudget, AShareWaitsOnlyForItsFirstBytes) {
  host::ManualLoop loop;
  BufferBudget budget(loop.fibers, 10);
  EXPECT_TRUE(loop.run([&] {
    BufferBudget::Share first(budget), second(budget);
    EXPECT_TRUE(first.grow_to(11, loop.in(1s)));
    EXPECT_FALSE(second.grow_to(1, loop.in(1s)));
    first.release();
    EXPECT_TRUE(second.grow_to(5, loop.in(1s)));
    EXPECT_TRUE(first.grow_to(5, loop.in(1s)));
    EXPECT_TRUE(first.grow_to(20, loop.in(1s)));
  }));
}

TEST(SecretCache, FailuresAndRejectionsDoNotFloodTheIssuer) {
  host::ManualLoop loop;
  tests::CountingRandom random;
  tests::SilentTrace trace;
  const tests::BareWorld bare(
      {.clock = loop.clock, .fibers = loop.fibers, .random = random, .trace = trace});
  SecretCache cache({loop.clock, loop.fibers, bare.world.http, random, trace});
  int fetches = 0;
  const auto get = [&](const std::string& name) {
    const auto fetch = [&fetches](Instant) -> Result<s3::Lease> {
      if (++fetches == 1) return fail(Code::failed, "down");
      return s3::Lease{.credentials = {.secret = std::to_string(fetches)}};
    };
    const Result<s3::Credentials> secret = cache.get(name, fetch, io::never);
    return secret ? secret->secret : secret.error().detail;
  };
  EXPECT_TRUE(loop.run([&] {
    EXPECT_EQ(get("a"), "down");
    EXPECT_EQ(get("a"), "down");
    loop.clock.advance(1s);
    EXPECT_EQ(get("a"), "2");
    cache.reject("a", {.secret = "2"});
    EXPECT_EQ(get("a"), "2");
    loop.clock.advance(1s);
    EXPECT_EQ(get("a"), "3");

    loop.clock.advance(1s);
    for (std::size_t i = 0; i < SecretCache::entries_max; ++i) get(std::to_string(i));
    EXPECT_NE(get("a"), "3");
  }));
}

}  // namespace
}  // namespace perdure::serverless

#include "net/request_signer.h"

#include <gtest/gtest.h>

#include <fstream>

#include "engine/wire/base64.h"
#include "engine/wire/ids.h"
#include "tests/net/temporary_folder.h"

namespace perdure::net {
namespace {

using namespace std::chrono_literals;

constexpr WallTime now{1'700'000'000'000ms};

// The key of RFC 8037, appendix A.1.
constexpr std::string_view pem =
    "-----BEGIN PRIVATE KEY-----\n"
    "MC4CAQAwBQYDK2VwBCIEIJ1hsZ3v/VpguoRK9JLsLMREScVpezJpGXA7rAMcrn9g\n"
    "-----END PRIVATE KEY-----\n";

std::shared_ptr<const RequestSigner> signer() {
  const TemporaryFolder folder;
  const std::string path = folder.path() + "/key.pem";
  std::ofstream(path) << pem;
  const auto loaded = RequestSigner::load(path);
  EXPECT_TRUE(loaded) << loaded.error().detail;
  return loaded ? *loaded : nullptr;
}

std::string part(std::string_view token, int index) {
  for (; index > 0; --index) token.remove_prefix(token.find('.') + 1);
  return wire::base64url_decode(token.substr(0, token.find('.'))).value_or("?");
}

TEST(RequestSigner, SaysWhoWhatForAndHowLong) {
  EXPECT_EQ(signer()->public_key(), "publickeyv1_FVen3X669xLzsi6N2V91DoiyzHzg1uAgqiT8jZ9nS96Z");
  const std::string key = "Ann \"1\"";
  const std::string token = signer()->token("/invoke/Counter/add", &key, now);
  EXPECT_EQ(part(token, 0),
            R"({"alg":"EdDSA","kid":")" + signer()->public_key() + R"(","typ":"JWT"})");
  EXPECT_EQ(part(token, 1), R"({"aud":"/invoke/Counter/add","exp":1700000060,)"
                            R"("iat":1700000000,"nbf":1699999940,"sub":"Ann \"1\""})");
  EXPECT_EQ(part(token, 2).size(), 64U);
  const std::string unkeyed = signer()->token("/discover", nullptr, now);
  EXPECT_EQ(part(unkeyed, 1).find("sub"), std::string::npos);
}

TEST(RequestSigner, RefusesWhatIsNoSuchKey) {
  const TemporaryFolder folder;
  const std::string path = folder.path() + "/key.pem";
  EXPECT_EQ(RequestSigner::load(path).error().code, Code::failed);
  std::ofstream(path) << "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";
  EXPECT_EQ(RequestSigner::load(path).error().code, Code::invalid);
}

// Keeps the head of the last call, and refuses it.
class Caught final : public io::Http {
 public:
  explicit Caught(io::Headers& headers) : headers_(headers) {}
  Result<std::unique_ptr<io::HttpServer>> serve(std::string_view, io::HttpLimits, Serve) override {
    return fail(Code::invalid, "not here");
  }
  Result<std::unique_ptr<io::HttpCall>> call(const io::HttpTarget&, io::Request request,
                                             Instant) override {
    headers_ = std::move(request.headers);
    return fail(Code::failed, "nobody there");
  }

 private:
  io::Headers& headers_;
};

class StandingClock final : public io::Clock {
 public:
  Instant steady() const override { return {}; }
  WallTime wall() const override { return now; }
};

TEST(SignedHttp, SignsWhatGoesToDeployments) {
  StandingClock clock;
  io::Headers sent;
  SignedHttp http(std::make_unique<Caught>(sent), signer(), clock);
  const auto token_of = [&](std::string path, io::Headers headers = {}) -> std::string {
    (void)http.call({}, {.method = "POST", .target = std::move(path), .headers = headers}, {});
    const std::string* const token = io::find_header(sent, "x-restate-jwt-v1");
    return token != nullptr ? part(*token, 1) : "";
  };
  EXPECT_NE(token_of("/discover").find(R"("aud":"/discover")"), std::string::npos);
  EXPECT_NE(token_of("/a/invoke/Counter/add", {{"x-restate-service-key", "a%20b"}})
                .find(R"("sub":"a b")"),
            std::string::npos);
  for (const auto& [target, audience] :
       {std::pair("/api/restate/discover?stage=blue", "/discover"),
        std::pair("/api/restate/invoke/S/h", "/invoke/S/h"),
        std::pair("/invoke/invoke/S/discover?next=/a/b", "/invoke/S/discover")}) {
    EXPECT_TRUE(token_of(target).contains(R"("aud":")" + std::string(audience) + '"')) << target;
  }
  EXPECT_EQ(token_of("/cluster/provision"), "");
  EXPECT_EQ(token_of("/invoke"), "");
}

}  // namespace
}  // namespace perdure::net

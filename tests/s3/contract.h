// What the tests against real object stores share.
#pragma once

#include <cstdlib>

#include "tests/engine/s3/expect_error.h"
#include "tests/io/net_twin.h"
#include "tests/s3/real_host.h"

namespace perdure::io {

inline std::string required_variable(const char* name) {
  const char* const value = std::getenv(name);
  const bool started_by_its_script = value != nullptr;
  CHECK(started_by_its_script);
  return value;
}

class OpenedTwin : public NetTwin {
 public:
  // Without a function that makes its URL, the bucket is a folder.
  explicit OpenedTwin(const std::function<std::string(Random&)>& url)
      : bucket_(net::open_bucket(url ? url(host_.random) : folder_.path() + "/a/b", host_.parts)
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

// The first reply to each PUT or POST is lost after the server has acted.
struct LosingHttp final : Http {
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
  explicit LosingHttp(Http& of) : real(of) {}
  Result<std::unique_ptr<HttpServer>> serve(std::string_view, HttpLimits, Serve) override {
    return fail(Code::invalid, "only a client");
  }
  Result<std::unique_ptr<HttpCall>> call(const HttpTarget& target, Request request,
                                         Instant deadline) override {
    const bool writes = request.body_size && !is_spared(request.target);
    TRY(call, real.call(target, std::move(request), deadline));
    if (!writes || count++ % 2 == 1) return std::move(call);
    auto losing = std::make_unique<Call>();
    losing->real = std::move(call);
    return losing;
  }
  Http& real;
  std::function<bool(const std::string& target)> is_spared;
  int count = 0;
};

inline void expect_writes_to_succeed(Objects& bucket, Instant deadline) {
  const auto first = bucket.put("a", "1", {PutIf::Kind::absent}, deadline);
  ASSERT_TRUE(succeeds(first));
  EXPECT_TRUE(succeeds(bucket.put("a", "2", {PutIf::Kind::etag, *first}, deadline)));
  EXPECT_EQ(bucket.get("a", deadline).value().bytes, "2");
  const auto zeros = [](std::size_t size) -> Result<std::string> { return std::string(size, 0); };
  EXPECT_TRUE(succeeds(bucket.put_stream("b", 9 << 20, zeros, deadline)));
  EXPECT_EQ(bucket.get("b", deadline).value().bytes.size(), 9U << 20);
}

inline void expect_two_pages(net::RealHost& host, Objects& bucket) {
  std::vector<std::string> keys;
  keys.reserve(1010);
  for (int i = 0; i < 1010; ++i) keys.push_back("p/a+b &<" + std::to_string(10000 + i));
  Group group(host.loop.scheduler);
  std::size_t next = 0;
  for (int i = 0; i < 8; ++i) {
    group.start("put", [&] {
      while (next < keys.size())
        EXPECT_TRUE(succeeds(bucket.put(keys[next++], "", {}, host.soon())));
    });
  }
  group.join();
  const std::uint64_t before = host.trace.counts["s3.requests"];
  EXPECT_EQ(bucket.list("p/", host.soon()).value(), keys);
  EXPECT_EQ(host.trace.counts["s3.requests"] - before, 2U);
}

inline void expect_all_to_be_invalid(Objects& bucket, const char* text, Instant deadline) {
  EXPECT_TRUE(fails_with(bucket.get("a", deadline), Code::invalid, text));
  EXPECT_TRUE(fails_with(bucket.get_range("a", 0, 1, deadline), Code::invalid, text));
  EXPECT_TRUE(fails_with(bucket.list("", deadline), Code::invalid, text));
  EXPECT_TRUE(fails_with(bucket.remove("a", deadline), Code::invalid, text));
  EXPECT_TRUE(
      fails_with(bucket.put("a", "", {PutIf::Kind::etag, "1"}, deadline), Code::invalid, text));
}

}  // namespace perdure::io

#include "net/sockets/names.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <thread>

#include "tests/net/run_on_loop.h"

namespace perdure::net::names_test {
namespace {

using namespace std::chrono_literals;
using Addresses = std::vector<std::string>;

// A resolver whose lookups of names that start with "silent" block until the test ends.
struct Resolver {
  struct Shared {
    std::shared_future<void> released;
    std::atomic<int> silent_lookups = 0;
    std::atomic<bool> is_all_silent = false, is_gone = false;
  };

  Resolver() { shared->released = release.get_future().share(); }
  ~Resolver() { release.set_value(); }

  SystemNames::LookUp look_up() const {
    return [shared = shared](const std::string& host) -> Result<Addresses> {
      if (shared->is_gone) return fail(Code::not_found, "no such name");
      if (!host.starts_with("silent") && !shared->is_all_silent) return Addresses{"192.0.2.1"};
      ++shared->silent_lookups;
      shared->released.wait();
      return fail(Code::retry_later, "no response");
    };
  }

  std::promise<void> release;
  std::shared_ptr<Shared> shared = std::make_shared<Shared>();
};

TEST(SystemNames, SilentNamesDelayNoOtherAndShareALookupEach) {
  Resolver resolver;
  Loop loop;
  SystemNames names(loop, resolver.look_up());
  run_on(loop, [&] {
    for (int i = 0; i < 100; ++i) {
      const auto silent =
          names.resolve("silent" + std::to_string(i % 20), loop.clock.steady() + 1ms);
      EXPECT_EQ(silent.error().code, Code::timed_out);
    }
    EXPECT_EQ(names.resolve("healthy", io::never), Addresses{"192.0.2.1"});
  });
  while (resolver.shared->silent_lookups < 20) std::this_thread::yield();
  EXPECT_EQ(resolver.shared->silent_lookups, 20);
}

TEST(SystemNames, TheLastAnswerOutlastsASilentServerButNotTheName) {
  Resolver resolver;
  Loop loop;
  SystemNames names(loop, resolver.look_up());
  run_on(loop, [&] {
    ASSERT_TRUE(names.resolve("kept", io::never));
    ASSERT_TRUE(names.resolve("deleted", io::never));
    ASSERT_TRUE(loop.scheduler.sleep_until(loop.clock.steady() + 1100ms));
    resolver.shared->is_gone = true;
    while (names.resolve("deleted", io::never))
      ASSERT_TRUE(loop.scheduler.sleep_until(loop.clock.steady() + 1ms));
    resolver.shared->is_gone = false;
    resolver.shared->is_all_silent = true;
    EXPECT_EQ(names.resolve("kept", io::never), Addresses{"192.0.2.1"});
  });
}

}  // namespace
}  // namespace perdure::net::names_test

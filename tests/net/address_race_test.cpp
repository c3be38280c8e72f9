#include "net/sockets/address_race.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "host/manual_loop.h"

namespace perdure::net::address_race_test {
namespace {

using namespace std::chrono_literals;

struct Address {
  Duration answers_after = 10ms;
  Duration refuses_for = 0s;  // from the start of the race
};
constexpr Address working, silent = {.answers_after = 1h}, refusing = {.refuses_for = 1h};

// The winner or the error, and the virtual time that the race took. The hosts are a, b, c, ...
std::string race(const std::vector<Address>& addresses, Duration timeout = 10s,
                 Duration cancel_after = 1min) {
  host::ManualLoop loop;
  std::vector<std::string> hosts;
  for (char name = 'a'; hosts.size() < addresses.size(); ++name) hosts.emplace_back(1, name);
  const Instant start = loop.fibers.now();
  const auto connect = [&](std::size_t index) -> Result<void> {
    TRY_VOID(loop.fibers.sleep_until(loop.in(addresses[index].answers_after)));
    if (loop.fibers.now() >= start + addresses[index].refuses_for) return {};
    return fail(Code::failed, hosts[index] + " refuses");
  };
  std::string outcome;
  EXPECT_TRUE(loop.run([&] {
    io::Group caller(loop.fibers);
    caller.start("caller", [&] {
      const auto winner = race_addresses(loop.fibers, hosts, start + timeout, connect);
      outcome = (winner ? hosts[*winner] : winner.error().detail) + " at " +
                std::to_string((loop.fibers.now() - start) / 1ms);
    });
    EXPECT_TRUE(loop.fibers.sleep_until(start + cancel_after));
    caller.stop();
  }));
  return outcome;
}

TEST(AddressRace, TheFirstAddressHasAHeadStart) {
  EXPECT_EQ(race({{.answers_after = 200ms}, working}), "a at 200");
}

TEST(AddressRace, ASilentAddressCostsAQuarterOfASecond) {
  EXPECT_EQ(race({silent, working}), "b at 260");
  EXPECT_EQ(race({silent, silent, working}), "c at 510");
  EXPECT_EQ(race({silent, working}, 200ms), "b at 110");
}

TEST(AddressRace, AFailureStartsTheNextAttemptAtOnce) {
  EXPECT_EQ(race({refusing, working}), "b at 20");
  EXPECT_EQ(race({refusing, refusing}), "b refuses at 20");
}

TEST(AddressRace, ASlowAddressHasUntilTheDeadline) {
  EXPECT_EQ(race({{.answers_after = 9s}, silent, refusing}), "a at 9000");
}

TEST(AddressRace, ASilentAddressDoesNotHideAServerThatRestarts) {
  EXPECT_EQ(race({silent, {.refuses_for = 1s}}), "b at 1270");
}

TEST(AddressRace, ATimeoutNamesTheSilentAddressAndTheOtherFailure) {
  EXPECT_EQ(race({refusing, silent}), "timed out connecting to b; a refuses at 10000");
}

TEST(AddressRace, CancellationEndsAllAttempts) {
  EXPECT_EQ(race({silent, refusing, silent}, 10s, 2s), "wait was cancelled at 2000");
}

}  // namespace
}  // namespace perdure::net::address_race_test

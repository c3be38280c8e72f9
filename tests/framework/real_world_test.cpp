// Simulated code that uses the real clock or real randomness is reported with its place.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/random.h>
#include <sys/time.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <random>
#include <thread>

#include "tests/framework/seeds.h"

namespace perdure::framework {
namespace {

Scenario node_that_calls(void (*code)(), const std::string& allowed = "") {
  return {.body = [=](Simulation& simulation) {
    simulation.allow_real(allowed);
    simulation.add_node("n1", [code](io::Process& process) { code(), idle(process); });
    simulation.run();
  }};
}

// `code` is on `line`.
void expect_reported(std::string_view check, int line, void (*code)()) {
  const sim::Verdict verdict = run_one(node_that_calls(code), 1);
  ASSERT_TRUE(verdict.finding) << line;
  EXPECT_EQ(verdict.finding->check, check);
  const std::string place = "real_world_test.cpp:" + std::to_string(line) + " ";
  EXPECT_TRUE(verdict.finding->detail.contains(place)) << place << verdict.finding->detail;
}

timeval real_time;
timespec real_pause;
char real_byte;

TEST(RealWorld, TheClockIsReported) {
  expect_reported("real-clock", __LINE__, [] { (void)std::chrono::steady_clock::now(); });
  expect_reported("real-clock", __LINE__, [] { (void)std::chrono::system_clock::now(); });
  expect_reported("real-clock", __LINE__, [] { (void)std::time(nullptr); });
  expect_reported("real-clock", __LINE__, [] { ::gettimeofday(&real_time, nullptr); });
  expect_reported("real-clock", __LINE__, [] { ::nanosleep(&real_pause, nullptr); });
}

TEST(RealWorld, RandomnessIsReported) {
  expect_reported("real-randomness", __LINE__, [] { (void)std::random_device()(); });
  expect_reported("real-randomness", __LINE__, [] { (void)::random(); });
  expect_reported("real-randomness", __LINE__, [] { (void)!::getrandom(&real_byte, 1, 0); });
  expect_reported("real-randomness", __LINE__, [] { std::ifstream("/dev/urandom").get(); });
  expect_reported("real-randomness", __LINE__, [] { ::close(::open("/dev/urandom", O_RDONLY)); });
}

TEST(RealWorld, AThreadIsReported) {
  expect_reported("real-thread", __LINE__, [] { std::thread(::getpid).join(); });
}

TEST(RealWorld, OnlyTheAllowedFunctionPasses) {
  const auto reads_clock = [] { (void)std::chrono::steady_clock::now(); };
  EXPECT_TRUE(run_one(node_that_calls(reads_clock, "clock_gettime"), 1).passed());
  EXPECT_FALSE(run_one(node_that_calls(reads_clock, "time"), 1).passed());
}

TEST(RealWorld, TheFunctionsWorkOutsideOfASimulation) {
  EXPECT_TRUE(run_one(node_that_calls([] {}), 1).passed());
  EXPECT_GT(std::time(nullptr), 1'700'000'000);
  EXPECT_EQ(::getrandom(&real_byte, 1, 0), 1);
}

}  // namespace
}  // namespace perdure::framework

// Runs generated sequences of calls on the simulated kernel and on the real one, and compares the
// results. PERDURE_SEQUENCES=FIRST:END chooses other seeds.
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "sim/framework/cli/child.h"
#include "tests/posix/call_sequence.h"
#include "tests/posix/guests.h"

namespace perdure::posix {
namespace {

std::string on_real_kernel(CallFamily family, std::uint64_t seed, int calls, unsigned settle_us) {
  std::string directory = testing::TempDir() + "perdure-calls-XXXXXX";
  EXPECT_NE(::mkdtemp(directory.data()), nullptr);
  sim::cli::Heard heard = sim::cli::in_child(60, [&](const sim::cli::Say& say) {
    CHECK(::chdir(directory.c_str()) == 0);
    constexpr int first_given = 64;  // to a guest
    while (::dup(STDERR_FILENO) < first_given - 1) continue;
    ::close_range(first_given, ~0U, 0);
    say("log", run_call_sequence(family, seed, calls, settle_us));
  });
  std::filesystem::remove_all(directory);
  return heard.pieces["log"];
}

std::string on_simulated_kernel(CallFamily family, std::uint64_t seed, int calls) {
  const Outcome outcome = run_guest(
      [&] {
        CHECK(::mkdir("work", 0777) == 0 && ::chdir("work") == 0);
        return std::fputs(run_call_sequence(family, seed, calls, 20'000).c_str(), stdout) < 0 ? 1
                                                                                              : 0;
      },
      seed);
  return outcome.exit.output + outcome.finding().detail;
}

void compare_kernels(CallFamily family, std::uint64_t seeds, int calls) {
  std::uint64_t first = 1;
  std::uint64_t end = first + seeds;
  if (char* range = std::getenv("PERDURE_SEQUENCES")) {
    first = std::strtoull(range, &range, 10);
    end = std::strtoull(range + 1, nullptr, 10);
  }
  for (std::uint64_t seed = first; seed < end; ++seed) {
    const std::string simulated = on_simulated_kernel(family, seed, calls);
    std::string real = on_real_kernel(family, seed, calls, 100);
    // A busy machine may need longer to deliver a packet or to fire a timer.
    if (real != simulated) real = on_real_kernel(family, seed, calls, 20'000);
    ASSERT_GE(std::ranges::count(real, '\n'), calls / 2);
    if (real == simulated) continue;
    const auto at =
        static_cast<std::size_t>(std::ranges::mismatch(real, simulated).in1 - real.begin());
    const std::size_t line = real.rfind('\n', at - 1) + 1;
    const auto line_of = [line](const std::string& log) {
      return log.substr(line, log.find('\n', line) - line);
    };
    ADD_FAILURE() << real.substr(0, line) << "seed " << seed << ": real: " << line_of(real)
                  << "; simulated: " << line_of(simulated);
  }
}

TEST(SimulatedKernel, FilesBehaveAsOnLinux) { compare_kernels(CallFamily::files, 150, 400); }
TEST(SimulatedKernel, PipesAndEventsBehaveAsOnLinux) {
  compare_kernels(CallFamily::pipes, 150, 300);
}
TEST(SimulatedKernel, SocketsBehaveAsOnLinux) { compare_kernels(CallFamily::sockets, 80, 150); }

}  // namespace
}  // namespace perdure::posix

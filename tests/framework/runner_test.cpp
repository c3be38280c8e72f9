// The runner, on real files and sockets.
#include "net/runner/runner.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

namespace perdure::runner {
namespace {

TEST(Runner, ADataDirectoryIsCreatedLockedAndKept) {
  std::string parent = testing::TempDir() + "perdure-runner-XXXXXX";
  ASSERT_NE(::mkdtemp(parent.data()), nullptr);
  const Options options = {.data_dir = parent + "/data"};
  EXPECT_TRUE(run(options, [&](io::Process& process) {
    EXPECT_TRUE(process.disk.open("file", io::Open::create_new));
    const Result<void> second = run(options, [](io::Process&) { ADD_FAILURE(); });
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().code, Code::conflict);
  }));
  bool is_kept = false;
  EXPECT_TRUE(run(options, [&](io::Process& process) {
    is_kept = process.disk.open("file", io::Open::existing).has_value();
  }));
  EXPECT_TRUE(is_kept);
  std::filesystem::remove_all(parent);
}

TEST(Runner, WithoutADataDirectoryTheDiskSaysSo) {
  std::string error;
  EXPECT_TRUE(run({}, [&](io::Process& process) { error = process.disk.list("").error().detail; }));
  EXPECT_EQ(error, "this process has no disk; set runner::Options::data_dir");
}

TEST(Runner, TextInAnEventStaysOnItsLine) {
  testing::internal::CaptureStderr();
  EXPECT_TRUE(run({}, [](io::Process& process) {
    process.trace.event(io::Level::debug, "hidden");
    process.trace.event(io::Level::warn, "shown", {{"count", 3}, {"text", "a\nb"}});
  }));
  const std::string log = testing::internal::GetCapturedStderr();
  EXPECT_EQ(log.substr(log.find(' ')), " WARN  shown count=3 text=\"a\\nb\"\n");
}

}  // namespace
}  // namespace perdure::runner

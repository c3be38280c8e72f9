// Checks the setting `memory`: the cgroup's limit, the division, and the guard.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "engine/node/budgets.h"
#include "net/cgroup.h"
#include "net/config/sources.h"
#include "net/memory/guard.h"
#include "net/memory/setting.h"
#include "tests/net/temporary_folder.h"

namespace perdure::net::memory_test {
namespace {

using Words = std::vector<std::string>;
constexpr std::uint64_t mib = 1 << 20, gib = 1 << 30;

struct Cgroup : testing::Test {
  void write(const std::string& path, std::string_view text) const {
    const std::filesystem::path file = root.path() + path;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text << '\n';
  }
  std::optional<std::uint64_t> limit() const { return cgroup_memory_limit(root.path()); }
  TemporaryFolder root;
};

TEST_F(Cgroup, Version2HasTheLowestLimitOfAllAncestors) {
  EXPECT_EQ(limit(), std::nullopt);
  write("/proc/self/cgroup", "0::/pods/pod:1/box");
  write("/proc/self/mountinfo", "30 24 0:26 / /my\\040groups rw shared:4 - cgroup2 cgroup2 rw");
  write("/my groups/pods/pod:1/box/memory.max", "max");
  EXPECT_EQ(limit(), std::nullopt);
  write("/my groups/pods/memory.max", "3000");
  write("/my groups/pods/pod:1/memory.max", "5000");
  EXPECT_EQ(limit(), 3000U);
  write("/my groups/pods/pod:1/box/memory.high", "2000");
  EXPECT_EQ(limit(), 2000U);
}

TEST_F(Cgroup, Version1MayMountOnlyTheContainersGroup) {
  write("/proc/self/cgroup", "5:cpu,cpuacct:/docker/a\n4:memory:/docker/a\n0::/");
  write("/proc/self/mountinfo",
        "1 0 0:1 /docker/a /cg/cpu ro - cgroup cgroup rw,cpu,cpuacct\n"
        "2 0 0:2 /docker/a /cg/memory ro - cgroup cgroup rw,memory\n"
        "3 0 0:2 /docker/ab /other ro - cgroup cgroup rw,memory\n"
        "4 0 0:3 / /cg/unified ro - cgroup2 cgroup2 rw");
  EXPECT_EQ(cgroup_folders("cpu", root.path()), Words{root.path() + "/cg/cpu"});
  write("/other/memory.limit_in_bytes", "1");
  write("/cg/memory/memory.limit_in_bytes", "9223372036854771712");
  EXPECT_EQ(limit(), std::nullopt);
  write("/cg/memory/memory.stat", "cache 7\nhierarchical_memory_limit 9000");
  EXPECT_EQ(limit(), 9000U);
  write("/cg/memory/memory.limit_in_bytes", "8000");
  EXPECT_EQ(limit(), 8000U);
}

TEST(MemoryPlan, SharesAddUpAndEveryLimitIsUsable) {
  for (const std::uint32_t shards : {1U, 2U, 3U, 8U, 64U}) {
    MemoryPlan smaller;
    for (std::uint64_t total = memory_min_for_shards(shards); total < 4096 * gib; total *= 2) {
      SCOPED_TRACE(testing::Message() << shards << " shards, " << total << " bytes");
      const MemoryPlan plan = divide_memory(total, shards);
      EXPECT_EQ(plan.shared_out_bytes(), total);
      EXPECT_GE(plan.shares.back().bytes, total / 25);
      EXPECT_GE(total, memory_min_for_request(plan.request_bytes_max, shards));
      EXPECT_GT(plan.budgets.request_bodies_bytes, plan.request_bytes_max);
      EXPECT_GE(plan.concurrent_invocations_max, 32U);
      EXPECT_GE(plan.connections_max, plan.concurrent_requests_max);
      EXPECT_GT(plan.budgets.backlog_max, 2 * plan.concurrent_requests_max);
      EXPECT_GT(plan.block_cache_bytes, smaller.block_cache_bytes);
      EXPECT_GE(plan.dirty_bytes_max, smaller.dirty_bytes_max);
      smaller = plan;
    }
  }
}

TEST(MemoryPlan, MuchMemoryGivesTheEnginesDefaults) {
  const MemoryPlan plan = divide_memory(64 * gib, 2);
  const node::Options defaults;
  EXPECT_EQ(plan.request_bytes_max, defaults.request_bytes_max);
  EXPECT_EQ(plan.dirty_bytes_max, defaults.dirty_bytes_max);
  EXPECT_EQ(plan.concurrent_requests_max, defaults.concurrent_requests_max);
  EXPECT_EQ(plan.concurrent_invocations_max, defaults.concurrent_invocations_max);
  EXPECT_EQ(node::query_options(plan.budgets).answer_bytes_max, query::Options().answer_bytes_max);
  EXPECT_EQ(node::within_budget(wal::Options(), plan.budgets, 1).memory_bytes,
            wal::Options().memory_bytes);
}

// The Helm chart's default.
TEST(MemoryPlan, TwoGibibytesKeepTheDefaultRequestSize) {
  EXPECT_EQ(divide_memory(2 * gib, 8).request_bytes_max, node::Options().request_bytes_max);
}

TEST(MemoryPlan, ModulesStayWithinTheirBudgets) {
  const node::Budgets budgets = divide_memory(256 * mib, 2).budgets;
  const wal::Options wal = node::within_budget(wal::Options(), budgets, 1);
  EXPECT_LE(wal.memory_bytes + wal.unsynced_bytes_max + wal.read_windows * wal.read_window_bytes,
            budgets.log_bytes);
  const processor::Bounds bounds = node::within_budget(processor::Bounds(), budgets, 12);
  EXPECT_LE(12 * 2 * (bounds.window_bytes + bounds.reader_bytes), budgets.pinned_rows_bytes);
  EXPECT_LT(bounds.append_bytes, budgets.log_bytes);
  EXPECT_LT(node::query_options(budgets).heap_bytes_max, budgets.queries_bytes);
}

TEST(MemoryPlan, ManyStreamsShareTheBudgetOfTheLog) {
  const node::Budgets budgets{.log_bytes = 48 * mib};
  const wal::Options wal = node::within_budget(wal::Options(), budgets, 4);
  EXPECT_LE(4 * (wal.batch_bytes_max + wal.memory_bytes + wal.unsynced_bytes_max +
                 wal.read_windows * wal.read_window_bytes),
            budgets.log_bytes);
}

TEST(MemoryPlan, SendsAreRefusedBeforeCalls) {
  const node::Budgets budgets{.backlog_max = 800};
  EXPECT_FALSE(node::is_backlog_full(budgets, 699, /*is_send=*/true));
  EXPECT_TRUE(node::is_backlog_full(budgets, 700, /*is_send=*/true));
  EXPECT_FALSE(node::is_backlog_full(budgets, 799, /*is_send=*/false));
  EXPECT_TRUE(node::is_backlog_full(budgets, 800, /*is_send=*/false));
}

// Applies the settings on a machine with 8 cores.
Result<Serve> with(const std::map<std::string, std::string>& given,
                   AvailableMemory available = {.bytes = 16 * gib}) {
  Serve serve;
  serve.settings.process.shards = 8;
  for (const auto& [name, text] : given) {
    TRY_VOID(find_option(name)->set(serve.settings, text));
    serve.origins[name] = "--" + name;
  }
  TRY_VOID(apply_memory(serve, available));
  return serve;
}

TEST(MemorySetting, AcceptsEveryUnambiguousSpelling) {
  for (const char* text : {"256MiB", "256 mib", "256Mi", "0.25GiB", "268435456", " 256MiB\n"}) {
    EXPECT_EQ(with({{"memory", text}}).value().settings.memory_bytes, 256 * mib) << text;
  }
  for (const char* text : {"50%", "50.0 %"}) {
    EXPECT_EQ(with({{"memory", text}}).value().settings.memory_bytes,
              available_memory().bytes / 2 / mib * mib);
  }
  EXPECT_EQ(with({{"memory", "Auto"}}).value().settings.memory_bytes, 12 * gib);
  for (const char* text : {"256M", "-1GiB", "0%", "101%", "nan%", "%", "much", "9999TiB"}) {
    EXPECT_FALSE(with({{"memory", text}})) << text;
  }
}

TEST(MemorySetting, TooLittleIsRefusedWithTheMinimum) {
  EXPECT_EQ(with({{"memory", "256"}}).error().detail, "'256' is 256B, and the minimum is 128MiB");
  EXPECT_TRUE(with({{"memory", "128MiB"}, {"shards", "8"}})
                  .error()
                  .detail.contains("8 shards need at least 224MiB"));
  EXPECT_TRUE(with({{"memory", "256MiB"}, {"request-bytes-max", "32MiB"}})
                  .error()
                  .detail.contains("requests of 32MiB need at least"));
}

TEST(MemorySetting, ASmallCgroupLowersTheShardsAndNeverStopsTheStart) {
  const Serve fits = with({}, {.bytes = 160 * mib, .is_cgroup_limit = true}).value();
  EXPECT_EQ(fits.settings.memory_bytes, 160 * mib);
  EXPECT_EQ(fits.settings.process.shards, 4U);
  ASSERT_EQ(fits.warnings.size(), 1U);
  EXPECT_TRUE(fits.warnings[0].contains("'request-bytes-max' is 4MiB"));
  const Serve tiny = with({}, {.bytes = 64 * mib, .is_cgroup_limit = true}).value();
  EXPECT_TRUE(tiny.warnings.at(0).contains("at least 128MiB"));
  const Serve large_requests =
      with({{"request-bytes-max", "32MiB"}}, {.bytes = 256 * mib, .is_cgroup_limit = true}).value();
  EXPECT_EQ(large_requests.settings.node.request_bytes_max, 32 * mib);
  EXPECT_TRUE(large_requests.warnings.at(0).contains("requests of 32MiB"));
}

TEST(MemorySetting, AnUpgradeInAGibibyteKeepsTheRequestSize) {
  const Serve serve = with({}, {.bytes = gib, .is_cgroup_limit = true}).value();
  EXPECT_EQ(serve.settings.node.request_bytes_max, node::Options().request_bytes_max);
  EXPECT_EQ(serve.warnings, Words());
}

TEST(MemorySetting, OtherSettingsOverrideTheirShare) {
  const Serve serve = with({{"memory", "256MiB"},
                            {"dirty-bytes-max", "64MiB"},
                            {"concurrent-requests-max", "7000"},
                            {"concurrent-invocations-max", "9000"}})
                          .value();
  const node::Options& node = serve.settings.node;
  EXPECT_EQ(node.dirty_bytes_max, 64 * mib);
  EXPECT_EQ(node.concurrent_requests_max, 7000U);
  EXPECT_EQ(node.concurrent_invocations_max, 9000U);
  EXPECT_GE(serve.settings.memory->connections_max, 7000U);
  EXPECT_GE(node.budgets.attempts_bytes, 9000U * (32 << 10));
  EXPECT_TRUE(serve.warnings.at(0).contains("the budgets add up to"));
}

TEST(MemorySetting, MoreThanThereIsGetsAWarning) {
  EXPECT_TRUE(with({{"memory", "32GiB"}}).value().warnings.at(0).contains("only 16384MiB"));
}

struct Guard : testing::Test {
  void set_resident(std::uint64_t bytes) {
    resident = bytes;
    now += std::chrono::seconds(1);
  }
  Instant now;
  std::uint64_t resident = 0, freed = 0;
  bool keeps = true;
  MemoryGuard guard{1000,
                    {.now = [this] { return now; },
                     .resident_bytes = [this] { return resident; },
                     .keep_freed_pages = [this](bool wanted) { keeps = wanted; },
                     .return_freed_pages = [this] { resident -= std::exchange(freed, 0); }}};
};

TEST_F(Guard, IsShortOnlyIfReturningFreedPagesDoesNotHelp) {
  set_resident(850);
  EXPECT_TRUE(guard.is_short());
  EXPECT_FALSE(keeps);
  set_resident(850);
  freed = 400;
  EXPECT_FALSE(guard.is_short());
  set_resident(450);
  EXPECT_FALSE(guard.is_short());
  EXPECT_TRUE(keeps);
}

TEST_F(Guard, TrimsCachesOnceASecondAboveHalfOfTheLimit) {
  int trims = 0;
  guard.on_pressure([&] { ++trims; });
  set_resident(499);
  guard.is_short();
  EXPECT_EQ(trims, 0);
  set_resident(500);
  for (int sample = 0; sample < 20; ++sample) {
    guard.is_short();
    now += std::chrono::milliseconds(100);
  }
  EXPECT_EQ(trims, 2);
}

TEST_F(Guard, ReservationsCountUntilTheyAreReleased) {
  set_resident(400);
  EXPECT_TRUE(guard.reserve(300));
  EXPECT_FALSE(guard.reserve(300));
  EXPECT_TRUE(guard.reserve(200));
  guard.release(300);
  EXPECT_TRUE(guard.reserve(300));
}

TEST(GuardOfThisProcess, SeesItsResidentMemory) {
  EXPECT_TRUE(MemoryGuard(mib, MemoryGuard::this_process()).is_short());
  EXPECT_FALSE(MemoryGuard(1024 * gib, MemoryGuard::this_process()).is_short());
}

}  // namespace
}  // namespace perdure::net::memory_test

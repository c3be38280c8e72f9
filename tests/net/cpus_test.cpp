#include "net/cpus.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "tests/net/temporary_folder.h"

namespace perdure::net {
namespace {

class CpuLimit : public testing::Test {
 protected:
  void put(const std::string& path, const std::string& text) const {
    const std::filesystem::path file = root.path() + path;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text << "\n";
  }
  void use_v2() const {
    put("/proc/self/cgroup", "0::/pods/pod/server");
    put("/proc/self/mountinfo", "30 23 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw");
  }
  std::optional<std::uint32_t> limit() const { return cgroup_cpu_limit(root.path()); }

  const TemporaryFolder root;
};

TEST_F(CpuLimit, IsTheLowestQuotaOfAllAncestorsRoundedUp) {
  EXPECT_EQ(limit(), std::nullopt);
  use_v2();
  put("/sys/fs/cgroup/pods/pod/server/cpu.max", "max 100000");
  EXPECT_EQ(limit(), std::nullopt);
  put("/sys/fs/cgroup/pods/pod/server/cpu.max", "600000 100000");
  EXPECT_EQ(limit(), 6U);
  put("/sys/fs/cgroup/pods/cpu.max", "125000 50000");
  put("/sys/fs/cgroup/cpu.max", "400000 100000");
  EXPECT_EQ(limit(), 3U);
}

TEST_F(CpuLimit, ReadsVersionOne) {
  put("/proc/self/cgroup", "5:cpuset:/\n4:cpu,cpuacct:/docker/a\n0::/");
  put("/proc/self/mountinfo", "35 25 0:30 / /cg/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct");
  for (const std::string group : {"/cg/cpu,cpuacct/docker", "/cg/cpu,cpuacct/docker/a"}) {
    put(group + "/cpu.cfs_quota_us", "-1");
    put(group + "/cpu.cfs_period_us", "100000");
  }
  EXPECT_EQ(limit(), std::nullopt);
  put("/cg/cpu,cpuacct/docker/cpu.cfs_quota_us", "200000");
  EXPECT_EQ(limit(), 2U);
}

TEST_F(CpuLimit, IgnoresWhatIsNoQuota) {
  use_v2();
  for (const char* text : {"", "100000", "100000 0", "0 100000", "two cores"}) {
    put("/sys/fs/cgroup/cpu.max", text);
    EXPECT_EQ(limit(), std::nullopt) << text;
  }
}

TEST_F(CpuLimit, AFractionOfACpuLeavesOneUsable) {
  use_v2();
  put("/sys/fs/cgroup/cpu.max", "1000 100000");
  EXPECT_EQ(usable_cpus(root.path()), 1U);
}

TEST_F(CpuLimit, AffinityCountsBelowAQuota) {
  use_v2();
  put("/sys/fs/cgroup/cpu.max", "6400000 100000");
  std::jthread([this] {
    cpu_set_t one = {};
    CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &one);
    ASSERT_EQ(::sched_setaffinity(0, sizeof one, &one), 0);
    EXPECT_EQ(usable_cpus(root.path()), 1U);
  }).join();
}

}  // namespace
}  // namespace perdure::net

#include "engine/schedule/zone_database.h"

#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "engine/base/check.h"
#include "engine/schedule/zone.h"
#include "engine/schedule/zone_data.h"

namespace perdure::schedule {
namespace {

using namespace std::chrono_literals;

std::chrono::seconds offset_in_january(std::string_view zone) {
  constexpr std::chrono::sys_seconds time = std::chrono::sys_days(2020y / 1 / 15);
  return Zone::named(zone).value().local(time).time_since_epoch() - time.time_since_epoch();
}

// A host's database, in which Europe/Berlin has the rules of Tokyo.
class HostZones {
 public:
  HostZones() {
    CHECK(::mkdtemp(directory.data()) != nullptr);
    std::filesystem::create_directory(directory + "/Europe");
  }
  ~HostZones() { std::filesystem::remove_all(directory); }

  Result<void> offer(const std::string& version, std::size_t bytes_missing = 0) const {
    const auto tokyo = std::ranges::find(embedded_zones(), "Asia/Tokyo", &EmbeddedZone::name);
    std::ofstream(directory + "/Europe/Berlin")
        << bytes_of(*tokyo).substr(0, tokyo->size - bytes_missing);
    std::ofstream(directory + "/tzdata.zi")
        << "# version " << version << "\nZ Europe/Berlin 9 - JST\nL Europe/Berlin Europe/New\n";
    return prefer_newer_zones(directory);
  }

  std::string directory = std::filesystem::temp_directory_path() / "perdure-zones-XXXXXX";
};

TEST(ZoneDatabase, EveryEmbeddedZoneLoadsWithItsOwnRules) {
  for (const EmbeddedZone& zone : embedded_zones()) {
    const Result<Zone> loaded = Zone::named(zone.name);
    ASSERT_TRUE(loaded) << loaded.error().detail;
  }
  EXPECT_EQ(offset_in_january("asia/kathmandu"), 5h + 45min);
  EXPECT_EQ(offset_in_january("America/St_Johns"), -3h - 30min);
}

// Leaves this process with `directory` alone. A user who may not change the root loses files in
// memory instead, which are what the loader needs /proc for.
void confine_to(const std::string& directory) {
  CHECK(::chdir(directory.c_str()) == 0);
  if (::chroot(".") == 0) return;
  std::array<sock_filter, 4> rules{{
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_memfd_create, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  }};
  const sock_fprog filter{.len = rules.size(), .filter = rules.data()};
  CHECK(::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0);
  CHECK(::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0);
  CHECK(::setenv("TMPDIR", directory.c_str(), 1) == 0);
}

TEST(ZoneDatabase, ZonesLoadWithoutProc) {
  const HostZones host;
  const std::string root = host.directory + "/Europe";
  const pid_t child = ::fork();
  if (child == 0) {
    confine_to(root);
    const Result<LoadedZone> zone = load_zone("asia/tokyo");
    ::_exit(zone && zone->rules.At(absl::UnixEpoch()).offset == 9 * 3600 ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_TRUE(std::filesystem::is_empty(root));
}

// One test, because the choice holds for the whole process.
TEST(ZoneDatabase, OnlyANewerAndIntactDatabaseOfTheHostIsUsed) {
  const HostZones host;
  const std::string embedded(embedded_zones_version());
  EXPECT_TRUE(prefer_newer_zones(host.directory + "/absent"));
  for (const std::string& version :
       {std::string("2020z"), embedded, std::string("unknown"), std::string()}) {
    EXPECT_TRUE(host.offer(version));
  }
  const Result<void> damaged = host.offer("2999a", 5);
  ASSERT_FALSE(damaged);
  EXPECT_TRUE(damaged.error().detail.contains(host.directory + "/Europe/Berlin"));
  EXPECT_EQ(zone_source().version, embedded);
  EXPECT_EQ(offset_in_january("Europe/Berlin"), 1h);

  ASSERT_TRUE(host.offer("2999z-rearguard"));
  EXPECT_EQ(zone_source().version, "2999z");
  ASSERT_TRUE(host.offer("2999za"));
  EXPECT_EQ(zone_source().version, "2999za");
  EXPECT_EQ(zone_source().directory, host.directory);
  std::filesystem::remove(host.directory + "/Europe/Berlin");  // as an upgrade of the host may
  EXPECT_EQ(offset_in_january("Europe/Berlin"), 9h);
  EXPECT_EQ(offset_in_january("europe/new"), 9h);
  EXPECT_EQ(offset_in_january("Europe/Paris"), 1h);  // from the embedded copy
  EXPECT_TRUE(Zone::named("Mars/Olympus").error().detail.contains("database 2999za"));
}

}  // namespace
}  // namespace perdure::schedule

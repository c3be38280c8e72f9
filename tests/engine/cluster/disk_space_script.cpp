// Drives the decisions of disk_space.h from text. Sizes are in MiB; segments have 4 and 64.
//
//   shards count=2 [dirty=10] [stored=100] [largest=25] [log=5]    what each shard has
//   free mib=90                                            a measurement
//   needed levels=0,2,3 copies=2
#include "engine/cluster/disk_space.h"

#include "tests/support/script_fields.h"

namespace perdure::cluster {
namespace {

class DiskDriver {
 public:
  std::string operator()(const tests::Command& c) {
    const auto mib = [&c](const std::string& field) { return tests::number(c, field) << 20; };
    if (c.verb == "shards") {
      shards_.assign(tests::number(c, "count"), {.dirty_bytes = mib("dirty"),
                                                 .stored_bytes = mib("stored"),
                                                 .largest_replica_bytes = mib("largest"),
                                                 .log_bytes = mib("log")});
      level_ = DiskLevel::ok;
      return "";
    }
    if (c.verb == "needed") {
      std::vector<DiskLevel> levels;
      for (const auto level : tests::numbers<std::uint64_t>(c, "levels"))
        levels.push_back(static_cast<DiskLevel>(level));
      return std::string(name_of(fullest_needed(levels, tests::number(c, "copies")))) + "\n";
    }
    if (c.verb != "free") return "unknown command\n";
    const DiskSpace space = assess_disk({.free_bytes = mib("mib"),
                                         .shards = shards_,
                                         .small_segment_bytes = 4 << 20,
                                         .whole_segment_bytes = 64 << 20,
                                         .level = level_});
    level_ = space.report.level;
    const std::optional<std::uint64_t> after_trim = space.report.spare_after_trim_kib;
    return std::string(name_of(level_)) + (space.is_tight ? ", tight" : "") + ", reserve " +
           std::to_string(space.reserve_bytes >> 20) + ", spare " +
           std::to_string(space.report.spare_kib >> 10) +
           (after_trim ? ", after a trim " + std::to_string(*after_trim >> 10) : "") + "\n";
  }

 private:
  std::vector<DiskUse> shards_;
  DiskLevel level_ = DiskLevel::ok;
};

}  // namespace
}  // namespace perdure::cluster

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::cluster::DiskDriver());
}

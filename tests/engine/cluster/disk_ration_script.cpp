// Drives disk_ration.h from text. Sizes are in KiB, and the margin has 400.
//
//   step ID kib=60 [last]     a record of that invocation, in partition ID / 10
//   end ID      favour ID      drop PARTITION      wait s=2
//   full      critical available=100
#include "engine/cluster/disk_ration.h"

#include "tests/support/script_fields.h"

namespace perdure::cluster {
namespace {

class RationDriver {
 public:
  std::string operator()(const tests::Command& c) {
    const std::uint64_t number = c.words.empty() ? 0 : std::stoull(c.words.front());
    const wire::InvocationId id{.partition_key = number};
    const PartitionId partition(number / 10);
    if (c.verb == "step") {
      const bool is_stored = ration_.admit({.partition = partition,
                                            .id = id,
                                            .bytes = tests::number(c, "kib") << 10,
                                            .is_last = tests::has_word(c, "last")},
                                           disk_, now_);
      return is_stored ? "stored\n" : "refused, " + std::to_string(ration_.refused()) + " wait\n";
    }
    if (c.verb == "end") {
      ration_.stopped(id);
      ration_.ended(id);
    } else if (c.verb == "favour") {
      ration_.favour(partition, id);
    } else if (c.verb == "drop") {
      ration_.drop_partition(PartitionId(number));
    } else if (c.verb == "wait") {
      now_ += std::chrono::seconds(tests::number(c, "s"));
    } else if (c.verb == "full" || c.verb == "critical") {
      disk_.is_critical = c.verb == "critical";
      disk_.available_bytes = tests::number(c, "available") << 10;
    } else {
      return "unknown command\n";
    }
    return "";
  }

 private:
  DiskRation ration_;
  DiskRation::Disk disk_{.margin_bytes = 400 << 10};
  Instant now_;
};

}  // namespace
}  // namespace perdure::cluster

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::cluster::RationDriver());
}

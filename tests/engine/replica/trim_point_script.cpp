// Drives the decisions of trim_point.h from text.
//
//   safe unneeded=50 copies=2 [others=40,10] [full] [archived=30] [in_bucket=20] [log_bytes=9]
//        [short_of_space] [any_full] [late_ms=5000]
//        [absent=2] [applied=30]                         prints the trim point
//   loglet base=1 nodes=1,2                              appends a loglet to the chain
//   node n=2 active|draining|gone
//   needed safe=10 current=5                             whether a trim changes anything
//   leaving                                              the last record on a node that leaves
//   below copies=2                                       the last record with fewer copies
#include "engine/replica/trim_point.h"

#include <string>

#include "tests/engine/cluster/script_values.h"
#include "tests/support/script_fields.h"

namespace perdure::replica {
namespace {

std::string lsn_line(Lsn lsn) { return std::to_string(lsn.raw()) + "\n"; }

class Driver {
 public:
  std::string operator()(const tests::Command& c) {
    if (c.verb == "safe") {
      return lsn_line(safe_trim_point(
          {.unneeded = Lsn(tests::number(c, "unneeded")),
           .copies = static_cast<std::uint32_t>(tests::number(c, "copies")),
           .log_is_full = tests::has_word(c, "full"),
           .checkpoints = tests::numbers<Lsn>(c, "others"),
           .archived = c.fields.contains("archived")
                           ? std::optional(Lsn(tests::number(c, "archived")))
                           : std::nullopt,
           .in_bucket = Lsn(tests::number(c, "in_bucket")),
           .log_bytes = tests::number(c, "log_bytes"),
           .is_short_of_space = tests::has_word(c, "short_of_space"),
           .is_any_disk_full = tests::has_word(c, "any_full"),
           .archive_delay = std::chrono::milliseconds(tests::number(c, "late_ms")),
           .absent = tests::number(c, "absent"),
           .applied_by_present = c.fields.contains("applied")
                                     ? std::optional(Lsn(tests::number(c, "applied")))
                                     : std::nullopt}));
    }
    if (c.verb == "needed") {
      return tests::yes_or_no(
          needs_trim(Lsn(tests::number(c, "safe")), Lsn(tests::number(c, "current")), chain_));
    }
    if (c.verb == "leaving") return lsn_line(last_on_leaving_nodes(chain_, nodes_));
    if (c.verb == "below")
      return lsn_line(last_below_replication(chain_, tests::loglet_of(c).replication));
    if (c.verb == "loglet") {
      chain_.loglets.push_back(tests::loglet_of(c));
    } else if (c.verb == "node") {
      tests::set_node(nodes_, c);
    } else {
      return "unknown command\n";
    }
    return "";
  }

 private:
  log::Chain chain_;
  membership::Nodes nodes_;
};

}  // namespace
}  // namespace perdure::replica

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::replica::Driver());
}

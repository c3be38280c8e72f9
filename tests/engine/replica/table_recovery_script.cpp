// Drives TableRecovery from text.  Every command prints the next step.
//
//   start [tables] [trimmed] [others] copies=1
//   restored snapshot|nothing|error
//   checked readable|damaged|cannot_open|error
//   surveyed whole|all_damaged|error
//   dropped
#include "engine/replica/table_recovery.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "engine/base/check.h"
#include "tests/support/script_fields.h"

namespace perdure::replica {
namespace {

// The enumerator that the command's first word names; `names` is in the enum's order.
template <class Enum>
Enum named(const tests::Command& c, const std::vector<std::string>& names) {
  const auto found = std::ranges::find(names, c.words.at(0));
  CHECK(found != names.end());
  return static_cast<Enum>(found - names.begin());
}

class Driver {
 public:
  std::string operator()(const tests::Command& c) {
    if (c.verb == "start") {
      recovery_.emplace(
          TableRecovery::Situation{.tables_exist = tests::has_word(c, "tables"),
                                   .log_may_be_trimmed = tests::has_word(c, "trimmed"),
                                   .copies = static_cast<std::uint32_t>(tests::number(c, "copies")),
                                   .other_replicas = tests::has_word(c, "others")});
    }
    if (!recovery_) return "not started\n";
    if (c.verb == "restored") {
      recovery_->restored(named<TableRecovery::Restored>(c, {"snapshot", "nothing", "error"}));
    } else if (c.verb == "checked") {
      recovery_->checked(
          named<TableRecovery::Checked>(c, {"readable", "damaged", "cannot_open", "error"}));
    } else if (c.verb == "surveyed") {
      recovery_->surveyed(named<TableRecovery::Surveyed>(c, {"whole", "all_damaged", "error"}));
    } else if (c.verb == "dropped") {
      recovery_->dropped();
    }
    constexpr std::array steps = {"restore\n", "check\n", "survey\n", "drop\n",
                                  "use\n",     "keep\n",  "fail\n"};
    return steps.at(static_cast<std::size_t>(recovery_->step()));
  }

 private:
  std::optional<TableRecovery> recovery_;
};

}  // namespace
}  // namespace perdure::replica

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::replica::Driver());
}

// Drives ReadCheck from text.  Every command prints the next step.
//
//   start outcome|current [alone]
//   read found|not_found|not_finished|failed [alone]
//   confirmed
#include "engine/routing/read_check.h"

#include <map>
#include <string>

#include "tests/support/script_fields.h"

namespace perdure::routing {
namespace {

class Driver {
 public:
  std::string operator()(const tests::Command& c) {
    const bool is_alone = tests::has_word(c, "alone");
    if (c.verb == "start") {
      check_ = ReadCheck(tests::has_word(c, "current") ? Read::current : Read::outcome, is_alone);
    } else if (c.verb == "read") {
      const std::map<std::string, std::optional<Code>> errors = {{"found", std::nullopt},
                                                                 {"not_found", Code::not_found},
                                                                 {"not_finished", Code::conflict},
                                                                 {"failed", Code::failed}};
      check_.read(errors.at(c.words.at(0)), is_alone);
    } else if (c.verb == "confirmed") {
      check_.confirmed();
    } else {
      return "unknown command\n";
    }
    if (check_.step() == ReadCheck::Step::answer) return "answer\n";
    return check_.step() == ReadCheck::Step::read ? "read\n" : "confirm\n";
  }

 private:
  ReadCheck check_{Read::outcome, true};
};

}  // namespace
}  // namespace perdure::routing

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::routing::Driver());
}

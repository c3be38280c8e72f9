// Drives the decisions of write_marks.h from text. A list of counts begins with that of stream 0.
//
//   check stream=1 first=0 streams=2 held=0,7 known=3,8
//   replaced ids=3,5 bases=1,40 loglet=3 applied=40       a chain, and what a record shows
#include "engine/cluster/write_marks.h"

#include "tests/support/script_fields.h"

namespace perdure::cluster {
namespace {

WriteMarks marks_of(const tests::Command& c, const std::string& field) {
  WriteMarks marks;
  std::uint32_t stream = 0;
  for (const auto count : tests::numbers<std::uint64_t>(c, field))
    marks.raise({.stream = stream++, .count = count});
  return marks;
}

std::string decide_about_marks(const tests::Command& c) {
  if (c.verb == "replaced") {
    log::Chain chain;
    for (const LogletId id : tests::numbers<LogletId>(c, "ids")) {
      chain.loglets.push_back(
          {.id = id, .base = tests::numbers<Lsn>(c, "bases").at(chain.loglets.size())});
    }
    const auto from = replaced_from(chain, LogletId(tests::number(c, "loglet")),
                                    Lsn(tests::number(c, "applied")));
    return from ? "from " + std::to_string(from->raw()) + "\n" : "no\n";
  }
  if (c.verb != "check") return "unknown command\n";
  const auto number = [&c](const std::string& field) {
    return static_cast<std::uint32_t>(tests::number(c, field));
  };
  const StreamMarks stream{.stream = number("stream"),
                           .first_stream = number("first"),
                           .streams = number("streams"),
                           .held = marks_of(c, "held")};
  if (const auto missing = missing_mark(stream, marks_of(c, "known")))
    return "stream " + std::to_string(missing->stream) + " is old\n";
  return has_lost_marks(marks_of(c, "known"), stream) ? "the metadata is old\n" : "whole\n";
}

}  // namespace
}  // namespace perdure::cluster

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::cluster::decide_about_marks);
}

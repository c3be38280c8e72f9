// Drives the decisions of write_marks.h from text. A list of counts begins with that of stream 0.
//
//   check stream=1 first=0 streams=2 held=0,7 known=3,8
//   replaced ids=3,5 bases=1,40 loglet=3 applied=40       a chain, and what a record shows
//   within ids=3,5 bases=1,40 loglet=3 last=39            a chain, and what a node holds
//   replica ids=3,5 bases=1,40 loglet=3 applied=45 epoch=2 at=42 in=2    and where a replica stands
#include "engine/cluster/write_marks.h"

#include "engine/cluster/lost_records.h"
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
  log::Chain chain;
  for (const LogletId id : tests::numbers<LogletId>(c, "ids")) {
    chain.loglets.push_back(
        {.id = id, .base = tests::numbers<Lsn>(c, "bases").at(chain.loglets.size())});
  }
  const LogletId loglet(tests::number(c, "loglet"));
  const Lsn applied(tests::number(c, "applied"));
  if (c.verb == "within")
    return tests::yes_or_no(is_within(chain, loglet, Offset(tests::number(c, "last"))));
  if (c.verb == "replica") {
    const auto lost = lost_records(chain, loglet, Epoch(tests::number(c, "epoch")), applied);
    if (!lost) return "nothing is lost\n";
    return has_applied(*lost, Epoch(tests::number(c, "in")), Lsn(tests::number(c, "at")))
               ? "must stop\n"
               : "goes on\n";
  }
  if (c.verb == "replaced") {
    const auto from = replaced_from(chain, loglet, applied);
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

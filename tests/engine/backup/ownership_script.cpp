// Drives the claims of ownership.h from text.
//
//   claim writer=7 [through=70]    each of these writers makes one
//   made writer=7 number=3         whether a claim in the bucket belongs to this history
#include "engine/backup/ownership.h"

#include "tests/support/script_fields.h"

int main(int argc, char** argv) {
  perdure::backup::Ownership known;
  return tests::script_main(argc, argv, [&known](const tests::Command& c) -> std::string {
    const std::uint64_t writer = tests::number(c, "writer");
    if (c.verb == "made")
      return tests::yes_or_no(
          known.has_made({.writer = writer, .number = tests::number(c, "number")}));
    if (c.verb != "claim") return "unknown command\n";
    for (std::uint64_t each = writer; each <= tests::number(c, "through", writer); ++each)
      known.add_claim(each);
    return std::to_string(known.claims.back().number) + "\n";
  });
}

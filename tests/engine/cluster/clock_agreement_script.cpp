// Drives clock_agreement.h from text. Times are in seconds, and the tolerance is two.
//
//   survey clocks=3 read=100,101 [round_trip=1] [agreed=100]    prints the bounds
//   running at=90
//   starting at=90 [waited]
#include "engine/cluster/clock_agreement.h"

#include "tests/support/script_fields.h"

namespace {

using perdure::WallTime;
namespace cluster = perdure::cluster;

WallTime time_of(std::uint64_t seconds) { return WallTime(std::chrono::seconds(seconds)); }
std::string text_of(WallTime time) {
  return std::to_string(time.time_since_epoch().count() / 1000);
}

std::string answer(cluster::ClockSurvey& survey, const tests::Command& c) {
  const WallTime at = time_of(tests::number(c, "at"));
  if (c.verb == "running") return text_of(cluster::corrected_time(survey, at));
  if (c.verb == "starting") {
    const auto time =
        cluster::first_time(survey, at, std::chrono::seconds(2), tests::has_word(c, "waited"));
    return time ? text_of(*time) : "wait";
  }
  if (c.verb != "survey") return "unknown command";
  survey = {.clocks = tests::number(c, "clocks")};
  for (const std::uint64_t read : tests::numbers<std::uint64_t>(c, "read"))
    survey.readings.push_back({time_of(read), time_of(read + tests::number(c, "round_trip"))});
  for (const std::uint64_t agreed : tests::numbers<std::uint64_t>(c, "agreed"))
    survey.agreed.push_back(time_of(agreed));
  const auto bounds = cluster::bounds_of_majority(survey);
  return bounds ? text_of(bounds->earliest) + " to " + text_of(bounds->latest) : "no majority";
}

}  // namespace

int main(int argc, char** argv) {
  cluster::ClockSurvey survey;
  return tests::script_main(argc, argv,
                            [&](const tests::Command& c) { return answer(survey, c) + "\n"; });
}

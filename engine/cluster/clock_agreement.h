// Decides what time it is, from the clocks of several nodes. There is no I/O here:
// engine/node/clock_watch.h reads the clocks, and acts on the result.
//
//     n1        [--]                      each reading is as wide as its round trip
//     n2         [---]
//     n3                        [--]      40 days ahead
//     bounds     [---]                    a majority says "no earlier", and a majority "no later"
//
// While most clocks are right, each majority includes a right one, so the true time is within the
// bounds. A node keeps the agreed time by its steady clock, and moves it only into such bounds.
//
// Fixtures: tests/engine/cluster/clock_agreement.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include "engine/base/time.h"

namespace perdure::cluster {

struct TimeRange {
  WallTime earliest, latest;
  std::chrono::milliseconds width() const { return latest - earliest; }
};

// All times are as of one instant.
struct ClockSurvey {
  std::size_t clocks = 0;           // that count, with those of the nodes that have not responded
  std::vector<TimeRange> readings;  // of those that have
  std::vector<WallTime> agreed;     // the times that running nodes go by
};

// Empty without the readings of a majority.
std::optional<TimeRange> bounds_of_majority(const ClockSurvey& survey);

// For a running node, which has kept `agreed` so far.
WallTime corrected_time(const ClockSurvey& survey, WallTime agreed);

// For a starting node, whose clock shows `own`. Empty if it must wait for more readings. Once it
// `has_waited` for them, it goes by the nodes that have responded, unless those differ too much.
std::optional<WallTime> first_time(const ClockSurvey& survey, WallTime own,
                                   std::chrono::milliseconds tolerance, bool has_waited);

}  // namespace perdure::cluster

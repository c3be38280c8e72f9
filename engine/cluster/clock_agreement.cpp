#include "engine/cluster/clock_agreement.h"

#include <algorithm>
#include <functional>

#include "engine/base/check.h"

namespace perdure::cluster {

std::optional<TimeRange> bounds_of_majority(const ClockSurvey& survey) {
  CHECK(survey.readings.size() <= survey.clocks);
  const std::size_t last_of_majority = survey.clocks / 2;
  if (survey.readings.size() <= last_of_majority) return std::nullopt;
  std::vector<TimeRange> sorted = survey.readings;
  TimeRange bounds;
  std::ranges::sort(sorted, std::greater(), &TimeRange::earliest);
  bounds.earliest = sorted[last_of_majority].earliest;
  std::ranges::sort(sorted, std::less(), &TimeRange::latest);
  bounds.latest = sorted[last_of_majority].latest;
  CHECK(bounds.earliest <= bounds.latest);  // Two majorities share a reading.
  return bounds;
}

WallTime corrected_time(const ClockSurvey& survey, WallTime agreed) {
  const std::optional<TimeRange> bounds = bounds_of_majority(survey);
  return bounds ? std::clamp(agreed, bounds->earliest, bounds->latest) : agreed;
}

std::optional<WallTime> first_time(const ClockSurvey& survey, WallTime own,
                                   std::chrono::milliseconds tolerance, bool has_waited) {
  std::optional<TimeRange> bounds = bounds_of_majority(survey);
  if (bounds && bounds->width() <= tolerance) return corrected_time(survey, own);
  if (!survey.agreed.empty()) return corrected_time(survey, std::ranges::min(survey.agreed));
  const bool is_complete = survey.readings.size() == survey.clocks;
  if (!is_complete && !has_waited) return std::nullopt;
  if (survey.readings.empty()) return own;
  if (!bounds) {  // The readings are a minority, so they cannot outvote any one of them.
    bounds = {.earliest = std::ranges::min(survey.readings, {}, &TimeRange::earliest).earliest,
              .latest = std::ranges::max(survey.readings, {}, &TimeRange::latest).latest};
  }
  // Either guess may be wrong by this much, and the absent nodes can rule that out. A time that is
  // too early is no safer, because its correction fires the timers that were set by it.
  if (!is_complete && bounds.value().width() > 2 * tolerance) return std::nullopt;
  return bounds.value().earliest;  // It spares what was stored before this start.
}

}  // namespace perdure::cluster

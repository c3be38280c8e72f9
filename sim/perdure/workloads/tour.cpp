#include "sim/perdure/workloads/tour.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/framework/network/network.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/true_time.h"
#include "sim/perdure/workloads/tourist.h"

namespace perdure::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

TourOptions tour_options(Experiment& experiment, TourOptions options) {
  const auto number = [&](const std::string& name, std::uint32_t otherwise) {
    return static_cast<std::uint32_t>(experiment.setting("tour." + name, otherwise));
  };
  options.tourists = number("tourists", options.tourists);
  options.sights = number("sights", options.sights);
  options.keys = std::max(number("keys", options.keys), 1u);
  const bool drawn = !experiment.explores() || experiment.dice("tour.waits").below(4) == 0;
  options.waits_long = experiment.setting("limit.long_waits", options.waits_long && drawn) != 0;
  return options;
}

Tour::Tour(Experiment& experiment, TourOptions options, const History& history, Journals& journals)
    : experiment_(experiment),
      options_(std::move(options)),
      history_(history),
      journals_(journals),
      model_([this](Finding finding) { experiment_.report(std::move(finding)); }) {
  journals_.lives_again("Fleeting");
  // Timers follow a clock that is within --max-clock-offset of the others. A larger error is
  // corrected, and gets no allowance.
  journals_.allow_early_starts([&universe = experiment.universe(), nodes = options_.nodes] {
    Duration allowance{};
    for (const std::string& node : nodes) {
      const Duration error = std::chrono::abs(universe.host(node).clocks().error());
      if (error <= clock_offset_max) allowance += error;
    }
    return nanos(allowance);
  });
  // Drawn once and written down: of a schedule the kinds that were drawn are not known.
  const faults::Swarm& drawn = experiment_.swarm();
  const bool may_err =
      drawn.has(faults::Kind::clock_step) || drawn.has(faults::Kind::clock_offset) ||
      drawn.has(faults::Kind::clock_wobble) || drawn.has(faults::Kind::clock_drift);
  clocks_may_err_ = experiment_.setting("limit.clocks_may_err", may_err ? 1 : 0) != 0;
}

Tour::~Tour() = default;

void Tour::report(std::string_view check, std::string_view subject, std::string detail) {
  experiment_.report(
      {.check = std::string(check), .subject = std::string(subject), .detail = std::move(detail)});
}

// Whether time on every host is the time of the world.
bool Tour::clocks_are_right() const { return !clocks_may_err_ && !clocks_jumped(); }

bool Tour::clocks_jumped() const {
  return std::ranges::any_of(options_.nodes, [this](const std::string& node) {
    return experiment_.universe().host(node).clocks().stepped();
  });
}

std::uint64_t Tour::starts() const {
  std::uint64_t starts = 0;
  for (const std::string& node : options_.nodes) {
    starts += experiment_.universe().host(node).incarnation();
  }
  return starts;
}

void Tour::start() {
  walking_ = options_.tourists;
  for (std::uint32_t i = 1; i <= options_.tourists; ++i) {
    experiment_.universe()
        .add_host({.name = fmt::format("features{}", i), .helper = true})
        .start(on_shard_0([this, i](io::World& world) { Tourist(*this, world, i).walk(); }));
  }
}

void Tour::start_probing() {
  constexpr std::uint32_t probes = 3;
  // The server asks itself for an answer after 10 seconds, and again after 60 more.
  const std::vector<Duration> patients = options_.waits_long
                                             ? std::vector<Duration>{seconds(75), seconds(20)}
                                             : std::vector<Duration>{seconds(12)};
  probing_ = probes + static_cast<std::uint32_t>(patients.size());
  for (std::size_t i = 0; i < patients.size(); ++i) {
    experiment_.universe()
        .add_host({.name = fmt::format("longcall{}", i + 1), .helper = true})
        .start(on_shard_0([this, span = patients[i]](io::World& world) {
          Tourist(*this, world, 0).wait_patiently(span);
        }));
  }
  break_connections_from(patients.back());
  for (std::uint32_t i = 1; i <= probes; ++i) {
    experiment_.universe()
        .add_host({.name = fmt::format("probe{}", i), .helper = true})
        .start(on_shard_0([this, i](io::World& world) { Tourist(*this, world, i).probe(); }));
  }
}

// Between nodes, again and again in the very second in which somebody there is to be answered:
// he must hear that the connection is gone, and ask again.
void Tour::break_connections_from(Duration span) {
  if (options_.nodes.size() == 1) return;
  constexpr Duration step = milliseconds(10);
  constexpr int times = 100;
  Universe& universe = experiment_.universe();
  const auto break_all = [this, &universe] {
    for (const std::string& one : options_.nodes) {
      for (const std::string& two : options_.nodes) {
        if (one < two) universe.network().reset_connections(universe.host(one), universe.host(two));
      }
    }
  };
  for (int n = 0; n < times; ++n) {
    universe.loop.after(nanos(span + n * step), Life(), Kind::nemesis, 0, break_all);
  }
}

void Tour::start_reading() {
  experiment_.universe()
      .add_host({.name = "verifier", .helper = true})
      .start(on_shard_0([this](io::World& world) { Tourist(*this, world, 0).read(); }));
}

}  // namespace perdure::sim

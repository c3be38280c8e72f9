#include "sim/tools/service_test/schedule.h"

#include <algorithm>
#include <array>
#include <string>

#include "sim/tools/service_test/proxy.h"

namespace perdure::sim::service_test {
namespace {

faults::Fault draw_fault(Dice& dice) {
  const std::string node = "n" + std::to_string(1 + dice.below(3));
  const std::chrono::milliseconds span(dice.log_between(100, 3000));
  switch (dice.below(8)) {
    case 0:
    case 1: return faults::ProcessCrash{.host = node, .restart_after = span};
    case 2:
    case 3: return faults::PowerLoss{.host = node, .restart_after = span};
    case 4: return faults::Pause{.host = node, .lasts = span};
    case 5: return faults::Partition{.side = node, .lasts = span};
    case 6: return faults::ResetConnections{.from = node, .to = "endpoint"};
    default: return faults::Blackout{.restart_after = span};
  }
}

// Paced seeds take real time, so they are few, and spaced evenly so that a short campaign has some.
// Their attempts mostly stay open, since a handler's own timers end with its attempt.
void draw_streaming(Plan& plan, std::uint64_t seed) {
  Dice dice(seed, "service_test.streams");
  const auto set = [&](std::string_view name, std::initializer_list<std::uint64_t> choices) {
    plan.settings[std::string(name)] = choices.begin()[dice.below(choices.size())];
  };
  set(stream_setting, {0, 500'000, 900'000, 1'000'000});
  set(overlap_setting, {0, 500'000, 1'000'000});
  set(inactivity_setting, {30, 300, 1500});
  set(cancel_setting, {20'000, 100'000, 300'000});
  if (seed % 8 != 6) return;
  set(paced_setting, {1});
  set(stream_setting, {1'000'000});
  set(inactivity_setting, {1500});
  set(cut_setting, {20'000});
}

void set_sweep(Plan& plan, Sweep sweep) {
  plan.settings[std::string(sweep_setting)] = static_cast<std::uint64_t>(sweep);
  if (sweep != Sweep::replay_live) return;
  plan.settings[std::string(stream_setting)] = 1'000'000;
  plan.settings[std::string(inactivity_setting)] = 1500;
}

}  // namespace

Plan schedule_without_faults(std::uint64_t seed) {
  constexpr std::array<std::uint64_t, 3> latencies_ms = {2, 10, 50};
  Dice dice(seed, "service_test.shape");
  Plan plan{
      .name = "test", .story = "Real services under faults.", .kind = "cluster", .seed = seed};
  plan.no_chance = true;
  plan.pick = Pick::first;
  plan.framed_http = false;
  plan.settings = {{"limit.rocksdb", 0},
                   {"cluster.partitions", 1 + dice.below(3)},
                   {std::string(inactivity_setting), 300},
                   {std::string(latency_setting), latencies_ms[dice.below(latencies_ms.size())]}};
  return plan;
}

Plan draw_schedule(std::uint64_t seed, std::uint64_t attempts, bool upgrade) {
  constexpr std::array<std::uint64_t, 4> cuts_ppm = {20'000, 100'000, 100'000, 300'000};
  constexpr std::array<std::uint64_t, 3> delays_ppm = {0, 10'000, 50'000};
  Plan plan = schedule_without_faults(seed);
  Dice dice(seed, "service_test.faults");
  const auto some_attempt = [&] { return 1 + dice.below(std::max<std::uint64_t>(attempts, 1)); };
  if (seed >= 1 && seed <= last_sweep_seed) {
    set_sweep(plan, seed == 1 ? Sweep::lose_results : Sweep::replay_live);
    if (upgrade) plan.settings.emplace(upgrade_setting, some_attempt());
    return plan;
  }
  plan.settings.emplace(cut_setting, cuts_ppm[dice.below(cuts_ppm.size())]);
  plan.settings.emplace(delay_setting, delays_ppm[dice.below(delays_ppm.size())]);
  for (std::uint64_t left = dice.below(4); left > 0; --left) {
    plan.misfortunes.push_back({.at = std::chrono::milliseconds(dice.below(5)),
                                .on_mark = std::string(attempt_mark),
                                .nth = some_attempt(),
                                .fault = draw_fault(dice)});
  }
  if (upgrade) plan.settings.emplace(upgrade_setting, some_attempt());
  draw_streaming(plan, seed);
  return plan;
}

void add_restart(Plan& schedule, std::uint64_t steps) {
  const std::uint64_t seed = schedule.seed.value();
  if (seed % 5 != 4) return;
  Dice dice(seed, "service_test.restart");
  schedule.settings.emplace(restart_setting, 1 + dice.below(std::max<std::uint64_t>(steps, 1)));
}

void spare_first_node(Plan& schedule) {
  schedule.settings["cluster.partitions"] = 3;  // so that the other nodes lead some
  const auto spare = [](std::string& node) {
    if (node == "n1") node = "n2";
  };
  for (faults::Misfortune& each : schedule.misfortunes) {
    faults::Fault& fault = each.fault;
    if (auto* crash = std::get_if<faults::ProcessCrash>(&fault)) spare(crash->host);
    if (auto* loss = std::get_if<faults::PowerLoss>(&fault)) spare(loss->host);
    if (auto* pause = std::get_if<faults::Pause>(&fault)) spare(pause->host);
    if (auto* cut = std::get_if<faults::Partition>(&fault)) spare(cut->side);
    if (const auto* blackout = std::get_if<faults::Blackout>(&fault)) {
      fault = faults::PowerLoss{.host = "n3", .restart_after = blackout->restart_after};
    }
  }
}

}  // namespace perdure::sim::service_test

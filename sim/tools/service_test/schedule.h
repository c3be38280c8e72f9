// sim/tools/service_test/schedule.h
//
// Draws the faults of one seed. A workload of real handlers ends within seconds, so faults at
// random times would mostly hit an idle cluster. Each is triggered by the n-th step instead.
//
// Faults that a correct service cannot survive are left out: lost disks and wrong clocks.
#pragma once

#include <cstdint>
#include <string_view>

#include "sim/framework/plan.h"

namespace perdure::sim::service_test {

inline constexpr std::string_view cut_setting = "endpoint.cut_ppm";
inline constexpr std::string_view delay_setting = "endpoint.delay_ppm";
inline constexpr std::string_view latency_setting = "endpoint.latency_max_ms";
inline constexpr std::string_view upgrade_setting = "endpoint.upgrade_at_attempt";
inline constexpr std::string_view restart_setting = "endpoint.restart_at_step";
inline constexpr std::string_view stream_setting = "endpoint.stream_ppm";
inline constexpr std::string_view overlap_setting = "endpoint.overlap_ppm";
inline constexpr std::string_view inactivity_setting = "endpoint.inactivity_ms";
inline constexpr std::string_view paced_setting = "endpoint.paced";
inline constexpr std::string_view sweep_setting = "endpoint.sweep";  // a Sweep
inline constexpr std::string_view cancel_setting = "operator.cancel_ppm";

// The seed still decides latencies, and with them the order of concurrent invocations.
Plan schedule_without_faults(std::uint64_t seed);

// The seeds from 1 to this one draw no faults. Each disturbs every step in one way instead.
inline constexpr std::uint64_t last_sweep_seed = 2;

// `attempts` is how many steps the workload takes without faults.
Plan draw_schedule(std::uint64_t seed, std::uint64_t attempts, bool upgrade);

// Lets every fifth seed restart the service.
void add_restart(Plan& schedule, std::uint64_t steps);

// Moves the faults of n1 to other nodes, so that clients which do not retry can use it.
void spare_first_node(Plan& schedule);

}  // namespace perdure::sim::service_test

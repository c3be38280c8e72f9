// sim/tools/service_test/simulation.h
//
// One run of a workload on a cluster of three nodes.
//
//     form the cluster ─► setup ─► clients, then the work that they left behind ─► check
//                                  └───────────────── faults ─────────────────┘
//
// Whenever nothing can go on before a timer fires, time skips to that timer. If there is no timer,
// whatever is unfinished will never finish.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/tools/service_test/responses.h"
#include "sim/tools/service_test/workload.h"

namespace perdure::sim::service_test {

// Counts the steps between the setup and the check.
inline constexpr std::string_view workload_attempts_mark = "endpoint.workload_attempts";

inline constexpr std::string_view restart_mark = "endpoint.restarts";

// How many invocations ended with each message, by handler.
using TerminalErrors = std::map<std::string, std::map<std::string, std::uint64_t>>;

struct Simulated {
  Verdict verdict;
  std::string events;                        // all of them, one on each line
  TerminalErrors terminal_errors;            // between the setup and the check
  std::map<std::string, bool> steps;         // as Proxy::disturbed_steps()
  std::map<std::string, std::string> notes;  // for the author of a test that passes, by subject
};

// `workload` has passed check_workload(), and `schedule` has a seed.
Simulated simulate(const Services& services, const Workload& workload, const Plan& schedule,
                   Responses& responses, trace::Story* trace = nullptr);

// The tokens by which Plan::skipped leaves out a client or a call.
std::vector<std::string> step_tokens(const Workload& workload);

}  // namespace perdure::sim::service_test

// The services of the flow workload: `Gate` with the handlers `work` and `solo`, the object
// `Turnstile` and the service `Open`, each with `work`. All take one step for each letter of their
// input:
//
//     w   works for up to 80 ms, and reports that to the count
//     s   sleeps for 50 ms            S   sleeps for 1.2 s
//     f   fails once                  F   fails once, and asks for a retry after 1.2 s
//     c   calls Gate/solo             C   calls Gate/work in its own scope and limit key
//     h   works for as long as `is_holding` is set
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/perdure/fakes/handlers/dialogue.h"
#include "sim/perdure/workloads/flow/handler_count.h"

namespace perdure::sim {

inline constexpr std::string_view gates_host = "gates";

// What the handlers share with the workload. It outlives their host.
struct Gates {
  Mischief mischief;
  bool is_request_response = false;
  HandlerCount* count = nullptr;  // null: nothing is reported
  bool is_holding = false;
  std::set<std::string> held;                              // invocations that have reached `h`
  std::vector<std::string> tags;                           // the header x-tag of each attempt
  std::set<std::pair<std::string, std::size_t>> failures;  // invocation and step
};

Factory gate_deployment(Universe& universe, Gates& gates);

}  // namespace perdure::sim

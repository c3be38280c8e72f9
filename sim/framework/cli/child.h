// sim/framework/cli/child.h
//
// Runs in processes of their own, forked from this one: for verbs that try things which may
// crash.  What such a run has to say comes back in pieces, each under a name:
//
//     in_child(act) ── fork ──► act(say): say("result", ...)  say("story", ...)
//          ▲                                   │
//          └─ Heard { pieces, errors, status } ┘   also when a signal has ended it
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "sim/framework/cli/result.h"
#include "sim/framework/plan.h"

namespace perdure::sim::cli {

using Say = std::function<void(std::string_view name, std::string_view text)>;

struct Heard {
  std::map<std::string, std::string, std::less<>> pieces;  // of one name the last
  std::string errors;                                      // all that it wrote to stderr
  int status = 0;                                          // of waitpid()
};
// The child is limited as a worker's seed is, to so many seconds of processor time.
Heard in_child(std::uint32_t seconds, const std::function<void(const Say&)>& act);
// The same, but each piece goes to `hear` as it arrives, and is not kept.
Heard in_child(std::uint32_t seconds, const std::function<void(const Say&)>& act, const Say& hear);
// For one that did not end by itself.
SeedResult result_of_death(std::uint64_t seed, const Heard& heard);

// In a child: `act` is done before a signal ends it.  Once in a process.
void before_death(std::function<void()> act);

// It brings back the verdict, and the plan as it was resolved; of a run that crashed at
// least the plan as it stood before the chaos.  Of the marks that some seed is to reach, the
// plan keeps those that this one did.
struct ChildRun {
  SeedResult result;
  std::optional<Plan> plan;
};
ChildRun run_in_child(const Plan& plan, Config config);

}  // namespace perdure::sim::cli

// sim/framework/cli/workers.h
//
// Seeds are run by processes, not threads: a crash costs one seed, and the parent knows
// which.  A worker is this program again ("worker SCENARIO"); it reads seeds, one a
// line, with 1 when the digests of its blocks are wanted too, and answers each with a
// line of JSON.
//
//     parent ── "77120 0\n" ──► worker ── {"seed":77120,...} ──► parent
//
// Every second worker runs perturbed (perturb.h).  A seed whose two runs there and here
// differ in their digest has found nondeterminism; then the first event in which they
// differ is looked for (divergence.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/framework/cli/result.h"

namespace perdure::sim::cli {

// A process is killed when it exceeds this much CPU time, or its memory limit. The time limit only
// ends runs that hang, so it must stay far above the cost of any healthy seed: the heaviest take
// about a minute on a slow machine. LoopLimits bounds a run in the same way on every machine.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__) || !defined(__OPTIMIZE__)
inline constexpr std::uint32_t seconds_per_seed = 4500;  // These builds are about 15 times slower.
#else
inline constexpr std::uint32_t seconds_per_seed = 300;
#endif
void limit_this_process(std::uint32_t seconds);

struct WorkOrder {
  std::string scenario;
  std::vector<std::uint64_t> seeds;
  std::uint32_t jobs = 1;
  std::uint32_t twins_one_in = 20;  // so many seeds run twice, on different workers
  std::optional<std::chrono::steady_clock::time_point> until;  // no new seed after that
  bool fail_fast = false;
  std::string program = "/proc/self/exe";  // a simulator; this one, or one with a plant
  std::map<std::string, std::string> environment = {};  // of workers, beside our own
  // The real time for one seed, which may block. Waiting for a processor does not count.
  std::chrono::seconds patience = std::chrono::seconds(2 * seconds_per_seed);
};

// Calls `done` for each seed, in the order of their finishing.
void run_seeds(const WorkOrder& order, const std::function<void(const SeedResult&)>& done);

// The other side: stdin to stdout until the end of input.
int work(const std::string& scenario);

}  // namespace perdure::sim::cli

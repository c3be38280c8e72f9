// The verbs there are.  A new one is a line here, one in verbs.h, and its file.
#include "sim/framework/cli/verbs.h"

#include <array>

namespace perdure::sim::cli {

std::span<const VerbEntry> verbs() {
  static constexpr std::array all = {
      VerbEntry{"run", "Run many seeds and print a replay command for each failure.", make_run,
                "A seed decides the workload, the faults and all timing of one run. A mark is a\n"
                "named trace event or counter, such as wal.opened; `coverage` lists them.",
                "  perdure-sim run --seeds 100 --jobs 2\n"
                "  perdure-sim run --scenario list\n"
                "  perdure-sim run --scenario log/torn_tail --seed-range 500:600 --shrink"},
      VerbEntry{"sweep", "Try each second fault at each step of a procedure, such as a failover.",
                make_sweep,
                "A step is a message or a storage operation. The run forks there, and each branch\n"
                "gets one fault. It must stay safe, and recover within the scenario's bounds.",
                "  perdure-sim sweep --branches 50 --jobs 2\n"
                "  perdure-sim sweep --scenario list\n"
                "  perdure-sim sweep --list-steps"},
      VerbEntry{
          "replay", "Run one seed again and print what failed and why.", make_replay,
          "A token names a commit and the digest of its run. Any build of that commit repeats\n"
          "the run, and confirms that it was identical.",
          "  perdure-sim replay S2-af70091c2d3e-3fa2c1d0-single_node-77\n"
          "  gdb --args perdure-sim replay TOKEN --break-at event:8123"},
      VerbEntry{"shrink", "Reduce a failing seed to a small schedule that fails the same check.",
                make_shrink,
                "Removes faults, clients and operations for as long as the failure remains. The\n"
                "other subcommands accept the resulting file in place of a replay token.",
                "  perdure-sim shrink TOKEN --budget 2m --out small.txtpb"},
      VerbEntry{"why", "Print the chain of causes that led to a failure or another event.",
                make_why,
                "An event is one step of the simulator. `replay` and `trace` print event numbers.",
                "  perdure-sim why TOKEN\n"
                "  perdure-sim why TOKEN event:8123 --all"},
      VerbEntry{
          "trace", "Print the trace of one seed, or write it as an HTML timeline.", make_trace,
          "Without --kind, --around or --follow, the output has only the main entries: faults,\n"
          "process starts and stops, server log events, client operations and failed checks.\n"
          "The host column reads HOST.INCARNATION/SHARD. Filters do not apply to files.",
          "  perdure-sim trace TOKEN --html run.html\n"
          "  perdure-sim trace TOKEN --node n1 --around event:8123"},
      VerbEntry{
          "blame", "Find the simulated time at which a failure became inevitable.", make_blame,
          "Repeats the run with new random choices from some time on, and bisects on that time.\n"
          "Once the bug has happened, new choices no longer avoid the failure. Exits with\n"
          "code 2 if the runs show no such time.",
          "  perdure-sim blame TOKEN"},
      VerbEntry{"expand", "Print the settings and faults of one seed as an editable schedule.",
                make_expand,
                "A schedule is a scenario file with a fixed seed and an explicit list of faults.",
                "  perdure-sim expand log/torn_tail --seed 7 > seven.txtpb\n"
                "  perdure-sim run --schedule seven.txtpb"},
      VerbEntry{"coverage", "List the marks (trace events and counters) that runs have reached.",
                make_coverage, "Exits with code 5 if no seed reached a required mark.",
                "  perdure-sim run --seeds 100 --json results.jsonl\n"
                "  perdure-sim coverage results.jsonl --require wal.opened"},
      VerbEntry{
          "doctor", "Check that the simulator is deterministic and finds known bugs.", make_doctor,
          "Runs each seed of every built-in scenario twice, in different process environments,\n"
          "and compares the runs. Scenarios with a deliberate bug must fail the expected check.",
          "  perdure-sim doctor --seeds 5"},
      VerbEntry{"worker", "", make_worker},
      VerbEntry{"tell", "", make_tell},
  };
  return all;
}

}  // namespace perdure::sim::cli

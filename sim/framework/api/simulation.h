// Tests a distributed system of your own by deterministic simulation (CMake target
// Perdure::framework). docs/user/simulate_your_system.md is the tutorial.
//
//     void keeps_values(framework::Simulation& simulation) {
//       simulation.add_node("n1", my_server);
//       simulation.add_client("writer", my_client);
//       if (simulation.run() && something_is_wrong) simulation.fail("keeps-values", "what is
//       wrong");
//     }
//     int main(int argc, char** argv) {
//       return framework::run_program(argc, argv, {{.name = "store", .body = keeps_values}});
//     }
//
//     run():  faults ──► no faults, until the clients finish ──► all nodes lose power ──► final
//     clients
//
// The body runs once for each seed. All hosts share one thread, so clients may record what they see
// in the body's variables without locks. Each seed runs in a process of its own, so it starts with
// the same global variables. Its hosts share them, and a simulated crash does not reset them.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/process.h"

namespace perdure::framework {

// One operation of a workload. Both numbers start at 1.
struct Step {
  std::uint32_t client = 0;
  std::uint32_t number = 0;
};

// Each seed draws how many clients a workload has, and how many operations each one runs.
struct WorkloadSize {
  std::uint32_t clients_max = 4;      // 1 to 100
  std::uint32_t operations_max = 50;  // 1 to 100,000
};

// What becomes of changes to directories when the power fails.
enum class FileSystem : std::uint8_t {
  posix,    // Each may be lost until its own directory is synced.
  ordered,  // As on ext4, they survive in their order, and any sync makes all of them durable.
};

// A wrong call, such as a host name that is used twice, fails the seed with `harness.usage`.
class Simulation {
 public:
  struct Run;
  explicit Simulation(Run& run) : run_(run) {}  // The framework constructs it.
  Simulation(const Simulation&) = delete;
  Simulation& operator=(const Simulation&) = delete;

  // --- before run() ---

  // A machine that suffers every kind of fault. Other hosts reach it at "NAME:PORT". `main` starts
  // again after each crash, and 200 ms after it has returned. A name has letters, digits, '-', '_'
  // and '.'; a simulation has at most 1,000 hosts.
  void add_node(std::string name, io::Main main);
  // A host that suffers only network faults. The run waits for `main` to return.
  void add_client(std::string name, io::Main main);
  // The clients "client1", "client2" and so on. Each calls `operation` at random times while faults
  // are injected. Shrinking removes single operations, so each should be independent of the others.
  void add_workload(std::function<void(io::Process&, Step)> operation, WorkloadSize size = {});
  // Starts without faults, after the other clients have finished and all nodes have lost power once
  // more. It therefore sees only what is durable.
  void add_final_client(std::string name, io::Main main);
  // `violation` runs after every event, and returns what is wrong, if anything. It must not wait or
  // change anything.
  void add_invariant(std::string check, std::function<std::optional<std::string>()> violation);

  // A number from `low` to `high` that the seed draws. A schedule file records it, and shrinking
  // lowers it.
  std::uint64_t setting(std::string_view name, std::uint64_t low, std::uint64_t high);
  // Lets faults wipe or corrupt the disks of up to `nodes` nodes. By default synced data is safe.
  void allow_lost_disks(std::uint32_t nodes);
  // Adds the faults that Perdure's own server must survive: long outages and freezes, wrong clocks,
  // distant nodes, disks that are small or refuse one operation, paused clients, and torn writes
  // that garble a whole sector of 4 KiB, including its synced bytes.
  void allow_all_faults();
  // Up to `nodes` nodes may stay down, frozen, isolated or without a working disk for ever. The
  // clients must finish all the same. A lost disk counts towards this number too.
  void allow_lasting_faults(std::uint32_t nodes);
  void use_file_system(FileSystem file_system);
  // For `sweep`. Once the faults of a branch have ended, `missing` may report what the system still
  // lacks, such as a leader, for at most `within` at a time. It must not wait or change anything.
  void add_sweep_goal(std::string check, Duration within,
                      std::function<std::optional<std::string>()> missing);
  // Lets `sweep` take a node down, or cut a link, until the fault phase ends. The goals must be met
  // meanwhile.
  void allow_lasting_fault_in_sweeps();
  // A call of the real clock or of real randomness fails the seed. This permits one such function,
  // by the name in the report, for code whose result cannot affect the run, such as a logger.
  void allow_real(std::string function);

  // Runs all phases, and then ends all fibers. Call it once. Returns false if a check has failed.
  // A client that does not finish fails the check `liveness.stuck`.
  bool run();

  // --- during run(), from a node or a client ---

  // Each fault begins after the caller's current step, in addition to those that the seed draws.
  // It ends after `span`, which is at most a day, or when the drawn faults stop.
  void crash(const std::string& node, Duration span);
  void cut_power(const std::string& node, Duration span);
  void pause(const std::string& host, Duration span);
  void partition(const std::vector<std::string>& hosts, Duration span);  // from all other hosts

  // --- at any time ---

  // Fails the seed, and stops the run after the current event. Only the first failure counts.
  // Shrinking keeps a change only if the same `check` fails.
  void fail(std::string check, std::string detail);

 private:
  friend class History;
  Run& run_;
};

struct Scenario {
  std::string name = {};  // letters, digits and '_'
  std::string description = "A simulation test.";
  std::function<void(Simulation&)> body = {};
  Duration faults_for = std::chrono::seconds(20);     // in simulated time
  Duration finish_within = std::chrono::seconds(60);  // for the clients, once the faults stop
  std::vector<std::string> without_faults = {};       // kinds of fault, such as "clock_step"
  // For a variant with a deliberate bug: the check that must fail, which `doctor` verifies.
  std::string must_find = {};
  std::size_t stack_bytes = std::size_t{64} << 10;  // of each fiber: 64 KiB to 64 MiB
  // Code that uses this much processor time without waiting fails the check `hang`.
  Duration hang_after = std::chrono::seconds(10);
};

// The main function of a simulation program, with the subcommands `run`, `sweep`, `replay`,
// `shrink` and others. `run` uses the first scenario by default. Its workers are further processes
// of this program, so whatever main() does before this call happens in each of them.
int run_program(int argc, char** argv, std::vector<Scenario> scenarios);

}  // namespace perdure::framework

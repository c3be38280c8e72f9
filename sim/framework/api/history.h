// Records the operations of clients, and checks that they are linearizable: that each could have
// taken effect at one instant between its start and its end, on a single machine.
//
//     const auto id = history.invoke(process, {.operation = "put", .argument = "7"});
//     if (const auto response = put(process, "7")) history.complete(id, *response);
//
// An operation that is never completed may take effect at any later time, or never. Every operation
// appears in the trace.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sim/framework/api/simulation.h"

namespace perdure::framework {

struct Call {
  std::string operation = {};
  std::string argument = {};
  std::string key = {};  // Each key has its own state, and is checked by itself.
};

// The sequential specification: applies `call` to `state`, and returns the result.
using Model = std::function<std::string(std::string& state, const Call& call)>;

class History {
 public:
  explicit History(Simulation& simulation) : run_(simulation.run_) {}

  // Call this just before the request is sent. Returns the id of the operation.
  std::size_t invoke(io::Process& client, Call call);
  void complete(std::size_t id, std::string result);
  // For an operation that certainly has no effect: a failed read, or a rejected write.
  void discard(std::size_t id);

  // Call this after Simulation::run(). It fails the check `linearizable` if there is no valid
  // order, and `unknown.linearizable` if two million steps of search for one key give no answer.
  // If no operation was completed in any of its seeds, `run` says so and exits with 5.
  void check_linearizable(const std::string& initial_state, const Model& model);

 private:
  struct Entry {
    Call call;
    std::string client;
    std::uint64_t began = 0, ended = 0;  // positions in the order of all starts and ends
    std::uint64_t ended_at = 0;          // simulated nanoseconds
    std::uint64_t end_in_trace = 0;
    std::optional<std::string> result = {};
    bool is_discarded = false;
  };

  void end(std::size_t id, std::optional<std::string> result);
  void check_key(std::span<const Entry* const> entries, const std::string& initial_state,
                 const Model& model);

  Simulation::Run& run_;
  std::vector<Entry> entries_;
  std::uint64_t position_ = 0;
};

}  // namespace perdure::framework

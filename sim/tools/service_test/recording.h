// sim/tools/service_test/recording.h
//
// One run with all of its inputs, as a JSON file. Any build of the same commit replays it exactly,
// without the endpoint. Another build replays it if its steps come in the same order, and can
// always run its schedule against a live endpoint.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/framework/cli/result.h"
#include "sim/framework/plan.h"
#include "sim/tools/service_test/responses.h"
#include "sim/tools/service_test/simulation.h"
#include "sim/tools/service_test/workload.h"

namespace perdure::sim::service_test {

struct Recording {
  std::string source;  // of the simulator, as a token names it
  Workload workload;
  Services services;
  Plan schedule;
  std::vector<faults::Mishap> point_faults;  // that happened, whether `schedule` lists them or not
  std::vector<RecordedResponse> responses;
  cli::SeedResult result;
  TerminalErrors terminal_errors;
  bool clock_moved = false;              // The service's process followed the simulated time.
  std::vector<std::string> test_inputs;  // of an external workload: each TestInput, encoded
  std::map<std::string, bool> steps;     // as in Simulated

  bool passed() const { return result.outcome == cli::Outcome::passed; }
  // Whether both runs failed the same check in the same handler.
  bool fails_like(const Recording& other) const {
    return !passed() && result.check == other.result.check &&
           result.subject == other.result.subject;
  }
};

std::string to_text(const Recording& recording);
// Error: invalid.
Result<Recording> recording_from_text(std::string_view text);

bool is_recording(const std::string& path);
// Errors: invalid, not_found, failed; each names the file.
Result<Recording> read_recording(const std::string& path);
Result<void> write_recording(const std::string& path, const Recording& recording);

// Runs in this process. `events`, if given, receives Simulated::events.
Recording record(const Endpoint& endpoint, const Workload& workload, const Plan& schedule,
                 std::string* events = nullptr, LiveHooks hooks = {});
// Puts together what a live run has produced.
Recording recording_of(const Endpoint& endpoint, const Workload& workload, const Plan& schedule,
                       const Simulated& run, LiveResponses& responses);
// Error: conflict, if the run is not the recorded one, apart from the timing of another build.
Result<Simulated> replay(const Recording& recording, trace::Story* trace = nullptr);

}  // namespace perdure::sim::service_test

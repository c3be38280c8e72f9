// sim/tools/service_test/clients.h
//
// A simulated caller of the ingress: one of the test's clients, or the caller of the setup or the
// check handler. It sends each request until the cluster has accepted it exactly once.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/io/world.h"
#include "sim/tools/service_test/invocations.h"
#include "sim/tools/service_test/timeline.h"
#include "sim/tools/service_test/workload.h"

namespace perdure::sim::service_test {

inline constexpr std::string_view terminal_error_mark = "client.terminal_errors";
inline constexpr std::string_view success_mark = "client.successes";

class Caller {
 public:
  struct Step {
    std::string token;               // "c2-5": unique in a run, and the idempotency key
    std::optional<Request> request;  // nothing: a pause
    std::chrono::milliseconds pause{0};
  };
  struct Parts {
    Universe& universe;
    const Invocations& invocations;
    Timeline& timeline;
    const std::vector<std::string>& nodes;
    // Whether the invocation's terminal error is the expected effect of --cancel.
    std::function<bool(const Invocation&)> is_excused = {};
  };
  Caller(const Parts& parts, std::string name, std::vector<Step> steps);

  // Adds its host. With `check`, a terminal error ends the run as a failure of that name.
  void start(std::string check);
  bool done() const { return done_; }
  const Invocation* awaited() const { return awaited_; }
  // The end of its pause, if that is in the future.
  std::optional<WallTime> paused_until() const;
  // Whether it is about to send something.
  bool busy() const;

 private:
  Result<void> take_step(io::World& world, const Step& step);
  Result<const Invocation*> submit(io::World& world, const Step& step);
  void see_result(const Step& step, const Invocation& invocation);

  const Parts parts_;
  const std::string name_;
  Host* host_ = nullptr;  // from start() on, because the end of the faults restarts all hosts
  const std::vector<Step> steps_;
  std::string check_;
  bool done_ = false;
  const Invocation* awaited_ = nullptr;
  WallTime paused_until_;
};

}  // namespace perdure::sim::service_test

#include "sim/perdure/workloads/scripts/expiring_promises.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <vector>

#include "sim/perdure/workloads/scripts/sdk_workload.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds retention = seconds(6);
constexpr int keys_per_client = 8;

std::vector<sdk::Service> gate_services() {
  using Shared = sdk::SharedWorkflowContext;
  return {
      sdk::workflow("Gate")
          .run("run",
               [](sdk::WorkflowContext& context) {
                 return context.promise<sdk::Bytes>("never").await();
               },
               {.workflow_retention = retention})
          .shared("open",
                  [](Shared& context) { context.promise<sdk::Bytes>("open").resolve({"open"}); })
          .shared("wait",
                  [](Shared& context) { return context.promise<sdk::Bytes>("open").await(); })
          .shared("peek", [](Shared& context) {
            return context.promise<sdk::Bytes>("open").peek().value_or(sdk::Bytes{"closed"});
          })};
}

class GateClients final : public SdkWorkload {
  void start() override {
    start_client("unused", &GateClients::open_without_a_run);
    start_client("started", &GateClients::open_and_run);
    start_client("awaited", &GateClients::open_for_a_waiter);
  }
  void start_final_reads() override {
    run_on("reader", [this](io::World& world) {
      if (!world.fibers.sleep_until(world.fibers.now() + 2 * retention)) return;
      for (const std::string& key : expiring_) expect_expiry(world, key);
      for (const std::string& key : lasting_) {
        if (call(world, key, "peek") == "closed") report("promise-lost", key, "its workflow runs");
      }
    });
  }

  void start_client(std::string name, void (GateClients::*use)(io::World&, const std::string&)) {
    run_on(name, [this, name, use](io::World& world) {
      for (int number = 1; number <= keys_per_client && pause(world, seconds(3)); ++number) {
        (this->*use)(world, fmt::format("{}{}", name, number));
      }
    });
  }

  // Retries until there is a response.  Nothing: the run is over.
  std::optional<std::string> call(io::World& world, const std::string& key,
                                  std::string_view handler) {
    io::Headers headers;
    if (handler != "peek" && handler != "run/send") headers.push_back({"idempotency-key", "once"});
    for (;;) {
      auto body = post(world, 8080, fmt::format("/Gate/{}/{}", key, handler), headers);
      if (body || !pause(world, milliseconds(200))) return body;
    }
  }

  void report(std::string check, const std::string& key, std::string_view why) {
    experiment().report({.check = std::move(check),
                         .subject = "promise",
                         .detail = fmt::format("the promise of {}: {}", key, why)});
  }

  void open_without_a_run(io::World& world, const std::string& key) {
    const Nanos begin = now();
    if (!call(world, key, "open") || !pause(world, retention / 2)) return;
    // Clocks drift, so the last quarter of the retention is not checked.
    if (call(world, key, "peek") == "closed" && now() - begin < nanos(retention * 3 / 4)) {
      report("promise-lost", key, "its retention has not passed");
    }
    if (!has_older_release()) expiring_.push_back(key);
  }

  // Faults may delay the run until the promise has expired.
  void open_and_run(io::World& world, const std::string& key) {
    if (!call(world, key, "open") || !call(world, key, "run/send")) return;
    if (call(world, key, "peek") == "open") lasting_.push_back(key);
  }

  void open_for_a_waiter(io::World& world, const std::string& key) {
    if (!call(world, key, "wait/send") || !pause(world, 2 * retention)) return;
    if (call(world, key, "open")) call(world, key, "wait");
  }

  // A leader that was just elected needs a moment to fire the timers that are due.
  void expect_expiry(io::World& world, const std::string& key) {
    const Nanos deadline = now() + nanos(seconds(60));
    while (call(world, key, "peek") == "open" && pause(world, seconds(2))) {
      if (now() > deadline) return report("promise-leaked", key, "its workflow never ran");
    }
  }

  std::vector<std::string> expiring_;
  std::vector<std::string> lasting_;
};

}  // namespace

Verdict expiring_promises(const Config& config) {
  using enum faults::Kind;
  return GateClients().run(config, gate_services, {clock_offset, clock_step, clock_wobble});
}

}  // namespace perdure::sim

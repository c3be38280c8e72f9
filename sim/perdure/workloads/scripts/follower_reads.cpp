#include "sim/perdure/workloads/scripts/follower_reads.h"

#include <fmt/format.h>

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "engine/io/random.h"
#include "engine/wire/read_mode.h"
#include "sdk/sdk.h"
#include "sim/perdure/check/read_history.h"
#include "sim/perdure/workloads/scripts/sdk_workload.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// The manual promises five seconds, which a node measures on a clock that may run slow.
constexpr Duration staleness_allowed = seconds(6);

sdk::Bytes count_of(sdk::SharedObjectContext& context) {
  return context.get<sdk::Bytes>("count").value_or(sdk::Bytes{"0"});
}

std::vector<sdk::Service> tally_services() {
  const std::string key(wire::read_mode_key);
  return {sdk::object("Tally")
              .with({.metadata = {{key, "follower"}}})
              .exclusive("add",
                         [](sdk::ObjectContext& context) {
                           sdk::Bytes count{
                               std::to_string(std::stoull(count_of(context).content) + 1)};
                           context.set("count", count);
                           return count;
                         })
              .shared("get", count_of)
              .shared("get_lazily", count_of, {.lazy_state = true})
              .shared("get_stale", count_of, {.metadata = {{key, "stale"}}})
              .shared("get_and_send", [](sdk::SharedObjectContext& context) {
                sdk::Bytes count = count_of(context);
                context.object("Tally", "sent").send("add");
                return count;
              })};
}

class ReadClients final : public SdkWorkload {
  void start() override {
    keys_ = std::max<std::uint64_t>(experiment().setting("workload.keys", 2), 1);
    operations_ = experiment().setting("workload.operations", 150);
    gap_ = experiment().setting_ms("workload.gap_ms", milliseconds(400));
    const std::uint64_t clients = experiment().setting("workload.clients", 5);
    for (std::uint64_t client = 1; client <= clients; ++client) {
      run_on(fmt::format("client{}", client), [this](io::World& world) { run_client(world); });
    }
  }
  void start_final_reads() override {
    run_on("reader", [this](io::World& world) { count_messages(world); });
  }

  std::optional<Finding> check() const override {
    for (const auto& [key, calls] : calls_) {
      if (auto finding = check_counter_reads(calls, nanos(staleness_allowed))) return finding;
    }
    return std::nullopt;
  }

  std::optional<std::uint64_t> call(io::World& world, const std::string& key,
                                    std::string_view handler, io::Headers headers = {}) {
    const auto body =
        post(world, 8080, fmt::format("/Tally/{}/{}", key, handler), std::move(headers));
    if (!body) return std::nullopt;
    const std::optional<std::uint64_t> value = number_in(*body);
    if (!value) {
      experiment().report({.check = "stable-answers",
                           .subject = std::string(handler),
                           .detail = "unexpected response '" + *body + "'"});
    }
    return value;
  }

  // Retries under one idempotency key, so that no increment stays in doubt.
  void increment(io::World& world, const std::string& key) {
    const io::Headers headers = {{"idempotency-key", std::to_string(++increments_)}};
    const Nanos begin = now();
    std::optional<std::uint64_t> value = call(world, key, "add", headers);
    for (; !value; value = call(world, key, "add", headers)) {
      if (!pause(world, milliseconds(200))) return;
    }
    calls_[key].push_back({.span = {.begin = begin, .end = now()}, .value = *value});
  }

  void read(io::World& world, const std::string& key) {
    constexpr std::array<std::string_view, 8> handlers = {
        "get", "get", "get", "get_lazily", "get_lazily", "get_stale", "get_stale", "get_and_send"};
    const std::string_view handler =
        handlers.at(world.random.below("client.verb", handlers.size()));
    const bool sends = handler == "get_and_send";
    if (sends) ++sends_requested_;
    const Nanos begin = now();
    const std::optional<std::uint64_t> value = call(world, key, handler);
    if (!value) return;
    if (sends) ++sends_acknowledged_;
    calls_[key].push_back(
        {.kind = handler == "get_stale" ? CounterCall::Kind::stale_read : CounterCall::Kind::read,
         .span = {.begin = begin, .end = now()},
         .value = *value});
  }

  // Half of the reads follow their client's last call at once, while followers are still behind.
  void run_client(io::World& world) {
    for (std::uint64_t done = 0; done < operations_;) {
      if (!pause(world, gap_ * 2)) return;
      const std::string key = fmt::format("k{}", world.random.below("client.key", keys_));
      if (world.random.below("client.verb", 2) == 0) {
        increment(world, key);
      } else {
        read(world, key);
      }
      read(world, key);
      done += 2;
    }
  }

  // A message that is missing keeps this waiting, which the scenario reports as liveness.stuck.
  void count_messages(io::World& world) {
    std::optional<std::uint64_t> arrived;
    while (!arrived || *arrived < sends_acknowledged_) {
      if (!world.fibers.sleep_until(world.fibers.now() + seconds(1))) return;
      arrived = call(world, "sent", "get");
    }
    if (*arrived <= sends_requested_) return;
    experiment().report(
        {.check = "exactly-once",
         .subject = "get_and_send",
         .detail = fmt::format("{} messages arrived from {} calls", *arrived, sends_requested_)});
  }

  std::uint64_t keys_ = 0;
  std::uint64_t operations_ = 0;  // of each client
  Duration gap_{0};
  std::map<std::string, std::vector<CounterCall>> calls_;  // by key
  std::uint64_t increments_ = 0;
  std::uint64_t sends_requested_ = 0;
  std::uint64_t sends_acknowledged_ = 0;
};

}  // namespace

Verdict follower_reads(const Config& config) { return ReadClients().run(config, tally_services); }

}  // namespace perdure::sim

#include "sim/perdure/workloads/scripts/canary.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/io/random.h"
#include "sim/perdure/fakes/handlers/serve_handlers.h"
#include "sim/perdure/workloads/requests.h"
#include "sim/perdure/workloads/scripts/sdk_workload.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// By chance, all keys are on one side of the highest share once in 10^9 runs.
constexpr int canary_keys = 32;
constexpr int canary_percent_max = 50;

// Each handler returns the release that began the invocation, and the one that ended it.
std::vector<sdk::Service> released_services(const std::string& release) {
  const auto sides = [release](sdk::Context& context) {
    const sdk::Bytes first = context.run("release", [&] { return sdk::Bytes{release}; });
    context.sleep(milliseconds(context.draws().below(4) == 0 ? 2000 : 1));
    return sdk::Bytes{first.content + release};
  };
  return {sdk::object("Cart").exclusive("sides", sides).exclusive("only" + release, sides),
          sdk::service("Price").handler("sides", sides)};
}

// The handlers report a changed deployment themselves.
class SilentWatch final : public HandlerWatch {
  void mismatched(std::string_view /*invocation*/, std::string_view /*detail*/) override {}
  void replayed(std::string_view /*invocation*/, std::string_view /*frames*/) override {}
  void ran(std::string_view /*invocation*/, std::string_view /*name*/) override {}
  void awakeable(std::string_view /*token*/, std::string_view /*id*/) override {}
  void ended(std::string_view /*invocation*/) override {}
};

class CanaryClients final : public SdkWorkload {
  using Keys = std::set<int>;

  void start() override {
    experiment()
        .universe()
        .add_host({.name = "canary", .helper = true})
        .start(serve_handlers([] { return released_services("2"); }, {}, watch_));
    run_on("releaser", [this](io::World& world) { operate(world); });
    for (const char* name : {"client1", "client2", "client3"}) {
      run_on(name, [this](io::World& world) {
        for (int round = 0; round < 20 && pause(world, seconds(1)); ++round) use(world);
      });
    }
  }

  void operate(io::World& world) {
    const std::optional<std::string> registered =
        admin(world, "POST", "/deployments", R"({"uri":"http://canary:9080","traffic_percent":0})");
    if (!registered) return;
    const std::size_t id = registered->find("dp_");
    path_ = "/deployments/" + registered->substr(id, registered->find('"', id) - id);
    for (int round = 0; round < 8 && pause(world, seconds(5)); ++round) {
      const std::uint64_t drawn = world.random.below("operator.share", 4);
      if (drawn == 3) {
        admin(world, "POST", path_ + "/rollback", "");
      } else {
        set_percent(world, static_cast<int>(drawn) * canary_percent_max / 2);
      }
    }
  }

  // A node may have any earlier schema during the faults, so this checks only what holds for all.
  void use(io::World& world) {
    const auto key = static_cast<int>(world.random.below("client.key", canary_keys));
    switch (world.random.below("client.handler", 5)) {
      case 0: side_of(world, "/Price/sides"); break;
      case 1: expect_side(world, key, '1'); break;
      case 2:  // This is refused after a rollback, but must complete if it is accepted.
        if (post(world, 8080, fmt::format("/Cart/{}/only2/send", key)))
          expect_side(world, key, '1');
        break;
      default:
        if (side_of(world, fmt::format("/Cart/{}/sides", key)) == '2') on_canary_.insert(key);
    }
  }

  void start_final_reads() override {
    if (path_.empty()) return;
    run_on("reader", [this](io::World& world) {
      if (!settle(world)) return;
      const Keys half = keys_under(world, canary_percent_max / 2);
      const Keys most = keys_under(world, canary_percent_max);
      if (!std::ranges::includes(most, half) || !std::ranges::includes(most, on_canary_) ||
          keys_on_canary(world) != most) {
        report("canary-key-moved", "a key that the canary served is served by the stable side");
      }
      if (most.empty() || most.size() == canary_keys) {
        report("canary-wrong-share", fmt::format("the canary has {} keys", most.size()));
      }
      if (!keys_under(world, 0).empty()) report("canary-wrong-share", "a share of 0 has keys");
      expect_side(world, 0, '2');
      if (keys_under(world, 100).size() != canary_keys) {
        report("canary-wrong-share", "the whole share lacks keys");
      }
      if (!admin(world, "POST", path_ + "/rollback", "") || !settle(world)) return;
      if (!keys_on_canary(world).empty()) report("canary-wrong-share", "a rollback left keys");
    });
  }

  // Waits until requests that timed out have ended, and every node has the latest schema.
  static bool settle(io::World& world) {
    return world.fibers.sleep_until(world.fibers.now() + seconds(15)).has_value();
  }

  Keys keys_under(io::World& world, int percent) {
    set_percent(world, percent);
    settle(world);
    return keys_on_canary(world);
  }

  Keys keys_on_canary(io::World& world) {
    Keys keys;
    io::Group callers(world.fibers);
    for (int key = 0; key < canary_keys; ++key) {
      callers.start("caller", [&, key] {
        if (side_of(world, fmt::format("/Cart/{}/sides", key)) == '2') keys.insert(key);
      });
    }
    callers.join();
    return keys;
  }

  void expect_side(io::World& world, int key, char release) {
    const std::optional<char> side = side_of(world, fmt::format("/Cart/{}/only{}", key, release));
    if (side && side != release) report("canary-wrong-handler", fmt::format("only{}", release));
  }

  // Retries until there is a response. Returns nothing if the run is over.
  std::optional<char> side_of(io::World& world, const std::string& path) {
    const io::Headers once = {{"idempotency-key", std::to_string(++calls_)}};
    std::optional<std::string> sides;
    while (!(sides = post(world, 8080, path, once))) {
      if (!pause(world, milliseconds(200))) return std::nullopt;
    }
    if (sides != "11" && sides != "22") report("canary-moved-invocation", path + ": " + *sides);
    return sides->front();
  }

  void set_percent(io::World& world, int percent) {
    admin(world, "PUT", path_ + "/traffic", fmt::format(R"({{"percent":{}}})", percent));
  }

  // Returns nothing if the run is over, or if a node that is not upgraded yet prevents the change.
  std::optional<std::string> admin(io::World& world, const std::string& method,
                                   const std::string& target, const std::string& body) {
    while (pause(world, milliseconds(200))) {
      const Host& node = *hosts()[world.random.below("operator.node", hosts().size())];
      const Result<Answered> answer = ask(world,
                                          {.authority = node.name() + ":9070",
                                           .method = method,
                                           .target = target,
                                           .headers = {{"content-type", "application/json"}},
                                           .body = body},
                                          world.fibers.now() + seconds(10));
      if (answer && answer->status / 100 == 2) return answer->body;
      if (answer && answer->status == 409 && has_older_release() && path_.empty()) break;
    }
    return std::nullopt;
  }

  void report(std::string check, std::string detail) {
    experiment().report(
        {.check = std::move(check), .subject = "canary", .detail = std::move(detail)});
  }

  SilentWatch watch_;
  std::string path_;  // of the canary in the admin API; empty until it is registered
  std::uint64_t calls_ = 0;
  Keys on_canary_;  // during the faults
};

}  // namespace

Verdict canary(const Config& config) {
  using enum faults::Kind;
  return CanaryClients().run(config, [] { return released_services("1"); },
                             {clock_offset, clock_step, clock_wobble});
}

}  // namespace perdure::sim

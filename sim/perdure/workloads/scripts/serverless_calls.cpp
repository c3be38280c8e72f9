#include "sim/perdure/workloads/scripts/serverless_calls.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <vector>

#include "engine/io/random.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/fakes/serverless/cloud.h"
#include "sim/perdure/workloads/scripts/sdk_workload.h"

namespace perdure::sim {
namespace {

// The handler suspends at its sleep, so each invocation replays a journal through the cloud.
std::vector<sdk::Service> basket_services() {
  return {sdk::object("Basket").exclusive("add", [](sdk::ObjectContext& context, sdk::Bytes item) {
    sdk::Bytes items = context.get<sdk::Bytes>("items").value_or(sdk::Bytes{});
    context.sleep(std::chrono::milliseconds(20));
    items.content += item.content;
    context.set("items", items);
    return items;
  })};
}

class ServerlessClients final : public SdkWorkload {
  static constexpr int client_count = 3, calls_per_client = 12, moves = 10;

  void configure(node::Options& options) override {
    Dice dice = experiment().dice("cloud.options");
    const auto setting = [&](const std::string& name, std::uint64_t drawn) {
      return experiment().setting("limit.cloud_" + name, drawn);
    };
    Cloud::Options cloud = {
        .fault_percent = setting("fault_percent", 5 * dice.below(4)),
        .has_key_file = setting("key_file", dice.below(2)) != 0,
        .compression_threshold_bytes = setting("compression_bytes", dice.below(400))};
    if (setting("long_lifetime", dice.below(2)) != 0) cloud.lifetime = std::chrono::hours(1);
    cloud_.start(experiment(), cloud);
    options.serverless = {.environment = &cloud_,
                          .external_id = std::string(Cloud::external_id),
                          .compression_threshold_bytes = cloud.compression_threshold_bytes,
                          .buffered_bytes_max = 1};
  }

  void start() override {
    run_on("mover", [this](io::World& world) {
      for (int move = 0; move < moves; ++move) {
        move_to(world, deployments_.at(world.random.below("cloud.move", deployments_.size())));
        if (world.random.below("cloud.revoke", 4) == 0) cloud_.revoke_all();
        if (!pause(world, std::chrono::seconds(5))) return;
      }
    });
    for (int client = 1; client <= client_count; ++client) {
      run_on(fmt::format("shopper{}", client), [this, client](io::World& world) {
        for (int call = 0; call < calls_per_client && pause(world, std::chrono::seconds(3));
             ++call) {
          add(world, fmt::format("basket{}", client));
        }
      });
    }
  }

  // Without faults, credentials must be renewed before they expire, and replaced when revoked.
  void start_final_reads() override {
    cloud_.stop_faults();
    run_on("reader", [this](io::World& world) {
      call_each_deployment(world);
      if (!world.fibers.sleep_until(world.fibers.now() + 2 * Cloud::short_lifetime)) return;
      cloud_.forbid_expired_credentials();
      call_each_deployment(world);
      cloud_.revoke_all();
      call_each_deployment(world);
    });
  }

  // A cluster that keeps a node of an older release refuses all four.
  void call_each_deployment(io::World& world) {
    for (const std::string& deployment : deployments_) {
      while (!move_to(world, deployment) && !has_older_release()) {
        if (!pause(world, std::chrono::seconds(1))) return;
      }
      add(world, "basket1");
    }
  }

  bool move_to(io::World& world, const std::string& deployment) {
    if (!post(world, 9070, "/deployments", {{"content-type", "application/json"}},
              "{" + deployment + R"(,"force":true})")) {
      return false;
    }
    for (Host* host : hosts()) {
      const auto shards = shards_on(*host);
      if (shards.empty() || shards.front().options().features >= wire::release_6) continue;
      report("serverless-too-early", host->name() + " runs an older release");
    }
    return true;
  }

  // Only one client at a time uses a basket, so its content is known.
  void add(io::World& world, const std::string& basket) {
    std::string& expected = baskets_[basket];
    const std::string item = fmt::format("item{};", expected.size());
    expected += item;
    const io::Headers headers = {{"idempotency-key", item},
                                 {"content-type", "application/octet-stream"}};
    std::optional<std::string> items;
    do {
      items = post(world, 8080, "/Basket/" + basket + "/add", headers, item);
    } while (!items && pause(world, std::chrono::milliseconds(200)));
    if (items && *items != expected) {
      report("serverless-exactly-once",
             fmt::format("{} holds '{}', not '{}'", basket, *items, expected));
    }
  }

  void report(std::string check, std::string detail) {
    experiment().report(
        {.check = std::move(check), .subject = "Basket", .detail = std::move(detail)});
  }

  Cloud cloud_;
  const std::array<std::string, 4> deployments_ = Cloud::deployments();
  std::map<std::string, std::string> baskets_;
};

}  // namespace

Verdict serverless_calls(const Config& config) {
  using enum faults::Kind;
  return ServerlessClients().run(config, basket_services, {clock_offset, clock_step, clock_wobble});
}

}  // namespace perdure::sim

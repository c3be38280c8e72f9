#include "sim/perdure/workloads/scripts/loaded_cluster.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/io/random.h"
#include "faults/catalogue.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/fakes/handlers/deployment.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

constexpr Duration condition_timeout = std::chrono::minutes(2);
constexpr Duration condition_poll = std::chrono::milliseconds(50);
constexpr Duration add_timeout = std::chrono::seconds(30);

node::Options server_defaults(const LoadedCluster::Shape& shape) {
  node::Options options;
  options.partitions = shape.partitions;
  options.ingress_address = "0.0.0.0:8080";
  options.admin_address = "0.0.0.0:9070";
  options.node_address = "0.0.0.0:5122";
  options.segment_bytes = shape.segment_bytes;
  options.checkpoint_log_bytes = shape.checkpoint_log_bytes;
  return options;
}

bool leads_metadata(Host* host) {
  const auto shards = shards_on(*host);
  return !shards.empty() && shards[0].metadata_member() && shards[0].metadata_member()->leads();
}

}  // namespace

LoadedCluster::LoadedCluster(const Config& config)
    : experiment_(std::in_place, config, faults::all_kinds()),
      journals_([this](Finding finding) { experiment_->report(std::move(finding)); }) {}

// The experiment's fibers use the other members.
LoadedCluster::~LoadedCluster() { experiment_.reset(); }

bool LoadedCluster::form(const Shape& shape) {
  // A fleet with split roles expects three voters. The roles themselves are assigned below.
  const FleetShape fleet_shape{.nodes = shape.nodes,
                               .copies = shape.copies,
                               .shards = std::vector(shape.nodes, shape.shards),
                               .splits_roles = !shape.all_vote && shape.nodes > 3};
  const auto assign_roles = [voters = fleet_shape.voters()](Host& host, node::Options& options) {
    options.zone.clear();
    options.roles = membership::every_role;
    if (host.number() > voters) {
      options.roles &= ~static_cast<std::uint32_t>(membership::NodeRole::metadata);
    }
    return true;
  };
  cluster_.emplace(experiment(), fleet_shape, ClusterChecks{.invocations = false},
                   server_defaults(shape), assign_roles);
  universe().add_host({.name = "handlers", .helper = true}).start(deployment({}, journals_));
  if (!wait_until("liveness.forming", [this] { return is_healthy(); })) return false;
  universe()
      .add_host({.name = "operator", .helper = true})
      .start(on_shard_0([this](io::World& world) { register_handlers(world); }));
  return wait_until("liveness.forming", [this] { return registered_ && is_healthy(); });
}

void LoadedCluster::register_handlers(io::World& world) {
  while (world.fibers.sleep_until(world.fibers.now() + condition_poll) && !registered_) {
    const auto response = ask(world,
                              {.authority = fleet().names().front() + ":9070",
                               .method = "POST",
                               .target = "/deployments",
                               .headers = {{"content-type", "application/json"}},
                               .body = R"({"uri":"http://handlers:9080"})"},
                              world.fibers.now() + add_timeout);
    registered_ = response && response->status / 100 == 2;
  }
}

bool LoadedCluster::run_for(Duration span) {
  universe().loop.run(universe().loop.now() + nanos(span));
  return !universe().loop.stopped();
}

bool LoadedCluster::wait_until(const std::string& check, const std::function<bool()>& is_true) {
  // The controller moves two leaders at a time, so a large cluster takes longer to come to rest.
  const Duration timeout =
      condition_timeout * std::max<Duration::rep>(1, std::ssize(fleet().hosts()) / 25);
  const Nanos deadline = universe().loop.now() + nanos(timeout);
  while (!universe().loop.stopped() && !is_true()) {
    if (universe().loop.now() >= deadline) {
      experiment_->report({.check = check,
                           .subject = "cluster",
                           .detail = fmt::format("still waiting after {}: {}",
                                                 faults::show(timeout), fleet().unformed())});
    }
    run_for(condition_poll);
  }
  return !universe().loop.stopped();
}

bool LoadedCluster::is_healthy() const {
  if (!fleet().unformed().empty()) return false;
  for (Host* const host : fleet().hosts()) {
    const membership::Opinion opinion = shards_on(*host).front().gossip();
    if (opinion.alive.size() < fleet().hosts().size()) return false;
  }
  return std::ranges::count_if(fleet().hosts(), leads_metadata) == 1;
}

Host& LoadedCluster::metadata_leader() const {
  const auto leader = std::ranges::find_if(fleet().hosts(), leads_metadata);
  CHECK(leader != fleet().hosts().end());
  return **leader;
}

void LoadedCluster::start_clients(std::uint32_t clients, const Host* avoided) {
  CHECK(running_ == 0);
  std::vector<std::string> nodes = fleet().names();
  if (avoided != nullptr) std::erase(nodes, avoided->name());
  counts_.resize(std::max<std::size_t>(counts_.size(), clients));
  running_ = clients;
  stopping_ = false;
  think_time_ = longest_wait_ = Duration(0);
  const auto run_all = [this, clients, nodes](io::World& world) {
    io::Group group(world.fibers);
    for (std::uint32_t client = 0; client < clients; ++client) {
      const auto run_one = [&, client] {
        run_client(world, client, nodes);
        --running_;
      };
      group.start("load.client", run_one, io::Stack::large);
    }
    group.join();
  };
  universe()
      .add_host({.name = fmt::format("clients{}", ++client_hosts_), .helper = true})
      .start(on_shard_0(run_all));
}

bool LoadedCluster::stop_clients() {
  stopping_ = true;
  return wait_until("liveness.stuck", [this] { return running_ == 0; });
}

void LoadedCluster::run_client(io::World& world, std::uint32_t client,
                               const std::vector<std::string>& nodes) {
  while (!stopping_) {
    const std::string& node = nodes[world.random.below("client.ingress", nodes.size())];
    const std::string count = std::to_string(++counts_[client]);
    const std::string token = fmt::format("c{}-{}", client, count);
    const Instant began = world.fibers.now();
    const auto response =
        ask(world,
            {.authority = node + ":8080",
             .method = "POST",
             .target = fmt::format("/Counter/c{}/add", client),
             .headers = {{"content-type", "text/plain"}, {"idempotency-key", token}},
             .body = token},
            began + add_timeout);
    if (!response && response.error().code == Code::cancelled) return;
    const bool succeeded = response && response->status == 200;
    if (!succeeded || response->body != count) {
      return experiment_->report(
          {.check = succeeded ? "exactly-once" : "liveness.failover",
           .subject = "add",
           .detail = fmt::format("{} responded to {} with '{}' instead of {}", node, token,
                                 response ? response->body : response.error().detail, count)});
    }
    ++responses_;
    longest_wait_ = std::max(longest_wait_, world.fibers.now() - began);
    if (think_time_ == Duration(0)) continue;
    const Duration pause(
        world.random.below("client.gap", static_cast<std::uint64_t>(think_time_.count())));
    if (!world.fibers.sleep_until(world.fibers.now() + pause)) return;
  }
}

}  // namespace perdure::sim

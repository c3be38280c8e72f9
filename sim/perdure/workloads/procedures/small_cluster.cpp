#include "sim/perdure/workloads/procedures/small_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/wal/frame.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/at_rest.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/fakes/handlers/deployment.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration setup_timeout = seconds(60);
constexpr Duration usual_think_time = milliseconds(600);

// Simulated HTTP over byte streams allows few streams, so the clients would wait for each other.
Config with_whole_messages(Config config) {
  config.plan.framed_http = config.plan.framed_http.value_or(false);
  return config;
}

}  // namespace

SmallCluster::SmallCluster(Config config, const std::set<faults::Kind>& forbidden)
    : config_(with_whole_messages(std::move(config))),
      experiment_(std::in_place, config_, forbidden),
      journals_([this](Finding finding) { experiment_->report(std::move(finding)); }) {}

// The experiment's fibers use the other members.
SmallCluster::~SmallCluster() { experiment_.reset(); }

node::Options SmallCluster::draw_options(const Shape& shape) {
  Dice dice = experiment_->dice("small_cluster.options");
  const auto limit = [&](const std::string& name, std::uint64_t drawn) {
    return experiment_->setting("limit." + name, drawn);
  };
  node::Options options;
  options.partitions = partitions_;
  options.ingress_address = "0.0.0.0:8080";
  options.admin_address = "0.0.0.0:9070";
  options.node_address = "0.0.0.0:5122";
  options.physical_sector_bytes = wal::sector_bytes;
  options.segment_bytes = limit("segment_bytes", 64 << 10);
  options.checkpoint_log_bytes = limit("checkpoint_log_bytes", dice.between(6 << 10, 16 << 10));
  options.snapshot_piece_bytes = limit("snapshot_piece_bytes", 2048U << dice.below(4));
  const bool compacts_metadata = dice.below(2) == 0;
  options.metadata_log_bytes =
      limit("metadata_log_bytes", compacts_metadata ? 1024 : options.metadata_log_bytes);
  options.metadata_entries_kept =
      limit("metadata_entries_kept", compacts_metadata ? 2 : options.metadata_entries_kept);
  options.checkpoint_every =
      experiment_->setting_ms("limit.checkpoint_every_ms", shape.checkpoint_every);
  options.replace_after = experiment_->setting_ms("limit.replace_after_ms", shape.replace_after);
  options.rejoin = true;
  return options;
}

bool SmallCluster::form(const Shape& shape, const std::function<bool(const Host&)>& is_usable) {
  Dice dice = experiment_->dice("small_cluster.shape");
  // Only five nodes with three copies tolerate two lasting faults.
  const bool is_large = dice.below(3) == 0;
  const std::uint32_t usual = shape.nodes_min == 1 && dice.below(2) == 0 ? 3 : shape.nodes_min;
  const std::uint32_t nodes =
      experiment_->setting_within("cluster.nodes", is_large ? 5 : usual, shape.nodes_min, 9);
  const std::uint32_t copies = experiment_->setting_within("cluster.replication", is_large ? 3 : 2,
                                                           std::min(nodes, 2U), (nodes + 1) / 2);
  partitions_ = experiment_->setting_within("cluster.partitions", dice.between(2, 3), 1, 64);
  const std::uint32_t shards =
      experiment_->setting_within("cluster.shards", 1 + dice.below(4) / 3, 1, 4);
  const node::Options options = draw_options(shape);

  experiment_->have_fair_weather(true);
  if (shape.has_backup) backup_.emplace(*experiment_);
  trims_.emplace(
      universe(), [this](Finding finding) { universe().loop.report(std::move(finding)); }, copies);
  if (backup_)
    trims_->count_bucket([this](PartitionId id) { return backup_->bucket().newest_snapshot(id); });
  cluster_.emplace(
      *experiment_,
      FleetShape{.nodes = nodes, .copies = copies, .shards = std::vector(nodes, shards)},
      ClusterChecks{}, options, [this](Host& host, node::Options& own) {
        own.zone.clear();
        if (backup_) backup_->configure_original(host, own);
        return true;
      });
  journals_.set_clock([this] { return universe().loop.now(); });
  journals_.forward_to(cluster_->timeline());
  universe().add_host({.name = "handlers", .helper = true}).start(deployment({}, journals_));
  operator_.emplace(*experiment_, fleet().hosts(), cluster_->shape().replication(), is_usable);
  clients_.emplace(*experiment_,
                   SteadyClients::Options{.nodes = fleet().hosts(),
                                          .partitions = partitions_,
                                          .timeout = shape.request_timeout,
                                          .is_usable = [this, is_usable](const Host& node) {
                                            return is_usable(node) && !is_leaving(node);
                                          }});
  for (Host* host : fleet().hosts())
    host->on_death([this, host](Death) { clients_->disconnect(*host); });

  if (!wait_until(setup_timeout, "liveness.forming", [this] { return fleet().unrest(); }))
    return false;
  universe()
      .add_host({.name = "deployer", .helper = true})
      .start(on_shard_0([this](io::World& world) { register_handlers(world); }));
  if (!wait_until(setup_timeout, "liveness.forming",
                  [this] { return is_registered_ ? "" : "the deployment is not registered"; }))
    return false;
  clients_->set_think_time(usual_think_time);
  clients_->start();
  // Few requests are needed if they are in flight whenever something changes.
  universe().recorder.observe([this](const TraceEvent& event) {
    if (event.name == "node.state.changed") {
      universe().loop.after(0, Life(), Kind::workload, 0, [this] {
        for (Host* host : fleet().hosts()) {
          if (is_leaving(*host)) clients_->disconnect(*host);
        }
      });
    }
    if (event.name == "node.plan.changed" || event.name == "node.state.changed") clients_->hurry();
  });
  return wait_until(setup_timeout, "liveness.forming",
                    [this, began = universe().loop.now()] { return unserved(began); });
}

// Such a node is not ready, and the manual says to send it no clients.
bool SmallCluster::is_leaving(const Host& host) const {
  const std::vector<ShardView> shards = shards_on(*fleet().hosts()[shape().index_of(host.name())]);
  const cluster::ClusterState* const state = latest_cluster_state(fleet().hosts());
  if (shards.empty() || state == nullptr) return false;
  const membership::NodeEntry* const entry = state->nodes().find(shards[0].layout().node);
  return entry != nullptr && entry->state != membership::NodeState::active;
}

void SmallCluster::register_handlers(io::World& world) {
  do {
    const auto response = ask(world,
                              {.authority = fleet().names().front() + ":9070",
                               .method = "POST",
                               .target = "/deployments",
                               .headers = {{"content-type", "application/json"}},
                               .body = R"({"uri":"http://handlers:9080"})"},
                              world.fibers.now() + seconds(10));
    is_registered_ = response && response->status / 100 == 2;
  } while (!is_registered_ && world.fibers.sleep_until(world.fibers.now() + milliseconds(100)));
}

bool SmallCluster::wait_until(Duration within, std::string_view check,
                              const std::function<std::string()>& missing) {
  return comes_to_be(*experiment_, within, check, missing);
}

bool SmallCluster::trims_every_log() {
  clients_->set_think_time(milliseconds(10));
  const bool is_trimmed =
      wait_until(setup_timeout, "liveness.trim",
                 [this, lsns = cluster_->replicas().last_applied()] { return untrimmed(lsns); });
  clients_->set_think_time(usual_think_time);
  return is_trimmed;
}

bool SmallCluster::serves_after_blackout() {
  for (Host* host : fleet().hosts()) host->crash(Death::power_loss);
  for (Host* host : fleet().hosts()) host->restart();
  return wait_until(seconds(30), "liveness.restart",
                    [this, began = universe().loop.now()] { return unserved(began); });
}

std::string SmallCluster::unserved(Nanos since) {
  for (std::uint32_t partition = 0; partition < partitions_; ++partition) {
    if (std::string missing = clients_->missing(partition, since); !missing.empty()) return missing;
  }
  return "";
}

std::string SmallCluster::unsettled() {
  if (std::string missing = operator_->missing(); !missing.empty()) return missing;
  if (std::string missing = fleet().unformed(); !missing.empty()) return missing;
  const std::map<PartitionId, Lsn> latest = cluster_->replicas().last_applied();
  for (Host* host : fleet().hosts()) {
    for (const ShardView& shard : shards_on(*host)) {
      for (const auto& [id, replica] : shard.replicas()->all()) {
        if (replica->partition() != nullptr && replica->partition()->applied() >= latest.at(id))
          continue;
        return fmt::format("the replica of partition {} on {} is behind", id.raw(), host->name());
      }
    }
  }
  return missing_copies(fleet().hosts());
}

std::string SmallCluster::untrimmed(const std::map<PartitionId, Lsn>& lsns) const {
  std::map<PartitionId, Lsn> trim_points;
  for (Host* host : fleet().hosts()) {
    for (const ShardView& shard : shards_on(*host)) {
      if (shard.replicas() == nullptr) continue;
      for (const auto& [id, replica] : shard.replicas()->all()) {
        if (replica->log())
          trim_points[id] = std::max(trim_points[id], replica->log()->trim_point());
      }
    }
  }
  for (const auto& [id, lsn] : lsns) {
    if (trim_points[id] < lsn)
      return fmt::format("the log of partition {} is not trimmed up to LSN {}", id.raw(),
                         lsn.raw());
  }
  return "";
}

Verdict SmallCluster::verdict() const {
  Verdict verdict = experiment_->verdict();
  if (!cluster_) return verdict;
  verdict.drawn += fmt::format("; {} nodes, replication {}, {} partitions", shape().nodes,
                               shape().copies, partitions_);
  verdict.marks["check.leaders.moved"] = cluster_->epochs().moves();
  return verdict;
}

}  // namespace perdure::sim

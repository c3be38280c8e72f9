// A cluster that is cheap to run: a few partitions, a light load, and the timeouts of a real
// server. Its logs are checkpointed and trimmed early, so that a new replica needs a snapshot.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "sim/framework/scenario.h"
#include "sim/perdure/check/observers.h"
#include "sim/perdure/check/trims.h"
#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/perdure/workloads/backup/cluster_backup.h"
#include "sim/perdure/workloads/procedures/cluster_operator.h"
#include "sim/perdure/workloads/procedures/steady_clients.h"

namespace perdure::sim {

class SmallCluster {
 public:
  struct Shape {
    std::uint32_t nodes_min = 3;
    bool has_backup = false;
    Duration checkpoint_every = node::Options().checkpoint_every;
    Duration replace_after = node::Options().replace_after;
    Duration request_timeout = std::chrono::seconds(30);
  };

  SmallCluster(Config config, const std::set<faults::Kind>& forbidden);
  ~SmallCluster();

  Experiment& experiment() { return *experiment_; }
  Universe& universe() { return experiment_->universe(); }

  // The functions that return a bool run the simulation, and return false after a finding.
  // Starts the nodes and the clients, which send writes only to the nodes that are usable.
  bool form(const Shape& shape, const std::function<bool(const Host&)>& is_usable);
  bool wait_until(Duration within, std::string_view check,
                  const std::function<std::string()>& missing);
  bool trims_every_log();
  // All nodes lose power, so each client's next response shows what was durable.
  bool serves_after_blackout();

  // These need form(). Each of the first three says what is missing, or returns nothing.
  std::string unserved(Nanos since);
  std::string unsettled();  // The operator is done, and all replicas and copies are complete.
  std::string untrimmed(const std::map<PartitionId, Lsn>& lsns) const;
  const FleetShape& shape() const { return cluster_->shape(); }
  const Fleet& fleet() const { return cluster_->fleet(); }
  CheckedCluster& checked() { return *cluster_; }
  std::uint32_t partitions() const { return partitions_; }
  SteadyClients& clients() { return *clients_; }
  ClusterOperator& cluster_operator() { return *operator_; }
  ClusterBackup& backup() { return backup_.value(); }
  Verdict verdict() const;

 private:
  node::Options draw_options(const Shape& shape);
  bool is_leaving(const Host& host) const;
  void register_handlers(io::World& world);

  const Config config_;
  std::optional<Experiment> experiment_;
  Journals journals_;
  std::optional<ClusterBackup> backup_;
  std::optional<CheckedCluster> cluster_;
  std::optional<Trims> trims_;
  std::optional<SteadyClients> clients_;
  std::optional<ClusterOperator> operator_;
  std::uint32_t partitions_ = 0;
  bool is_registered_ = false;
};

}  // namespace perdure::sim

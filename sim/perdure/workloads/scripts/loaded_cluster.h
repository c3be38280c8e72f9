// sim/perdure/workloads/scripts/loaded_cluster.h
//
// A cluster with the default settings of a real server, and clients that each add to a counter of
// their own, one request at a time. No fault occurs unless the caller injects it, so waits and
// message counts can be held to bounds. The clients never retry: a failed request is a finding.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/check/observers.h"
#include "sim/perdure/cluster/checked_cluster.h"

namespace perdure::sim {

class LoadedCluster {
 public:
  struct Shape {
    std::uint32_t nodes = 3;
    bool all_vote = true;  // false: only the first three nodes have the metadata role
    std::uint32_t shards = 1;
    std::uint32_t partitions = 4;
    std::uint32_t copies = 2;
    std::uint64_t checkpoint_log_bytes = node::Options().checkpoint_log_bytes;
    std::uint64_t segment_bytes = 1 << 20;  // Simulated disks are in memory.
  };

  explicit LoadedCluster(const Config& config);
  ~LoadedCluster();

  Experiment& experiment() { return *experiment_; }
  Universe& universe() { return experiment_->universe(); }
  const Fleet& fleet() const { return cluster_->fleet(); }
  CheckedCluster& checked() { return cluster_.value(); }  // after form()

  // The functions that return a bool run the simulation, and return false after a finding.
  // Starts the nodes and waits until each can serve and has its replicas. Call this once.
  bool form(const Shape& shape);
  bool run_for(Duration span);
  // Reports `check` if `is_true` does not hold within two simulated minutes.
  bool wait_until(const std::string& check, const std::function<bool()>& is_true);
  // Every node takes every other for alive, and every replica is open.
  bool is_healthy() const;
  Host& metadata_leader() const;  // requires is_healthy()

  // The clients use every node except `avoided`, which may be null.
  void start_clients(std::uint32_t clients, const Host* avoided);
  void set_think_time(Duration longest) { think_time_ = longest; }
  bool stop_clients();  // waits for the requests in flight
  std::uint64_t responses() const { return responses_; }
  Duration longest_wait() const { return longest_wait_; }  // since start_clients()

 private:
  void register_handlers(io::World& world);
  void run_client(io::World& world, std::uint32_t client, const std::vector<std::string>& nodes);

  std::optional<Experiment> experiment_;
  Journals journals_;
  std::optional<CheckedCluster> cluster_;
  bool registered_ = false;
  std::vector<std::uint64_t> counts_;  // of each client's counter
  std::uint32_t client_hosts_ = 0;
  std::uint32_t running_ = 0;  // clients
  bool stopping_ = false;
  Duration think_time_{0};
  Duration longest_wait_{0};
  std::uint64_t responses_ = 0;
};

}  // namespace perdure::sim

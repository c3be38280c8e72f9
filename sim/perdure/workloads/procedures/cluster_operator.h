// Changes a cluster by the requests that `perdure cluster` sends, and then changes it back.
//
// It compares the cluster with what is wanted, and repeats a request until they agree. A request
// that takes effect late is thus undone too.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "engine/cluster/cluster_state.h"
#include "sim/framework/scenario.h"

namespace perdure::sim {

class ClusterOperator {
 public:
  enum class Change {
    drain,              // until the node has no replica
    remove,             // The node then joins again with an empty disk.
    raise_replication,  // until each partition has one more replica
  };

  ClusterOperator(Experiment& experiment, std::vector<Host*> nodes, log::Replication replication,
                  std::function<bool(const Host&)> is_usable);

  // Call these between events. The operator gives up on a change after `timeout`.
  void begin(Change change, const std::string& node, Duration timeout);
  void send_once(std::string path);  // below /cluster/
  void move_leaders_to(const std::string& node);
  void activate(const std::string& node);  // as a second operator would, who knows of no change
  void give_up(const std::string& node);   // on its changes, which are undone at once
  std::string missing() const;             // empty once all changes have been made and undone

 private:
  struct Wanted {
    Change change = Change::drain;
    NodeId node;
    Nanos until = 0;
  };
  struct Request {
    std::string path, body = {};
  };

  void start();
  void run(io::World& world);
  void send(io::World& world, const Request& request);
  std::vector<Request> next_requests(const cluster::ClusterState& state) const;
  bool is_done(const Wanted& wanted, const cluster::ClusterState& state) const;
  NodeId id_of(const std::string& node) const;  // 0 if it is no member
  void tell(const std::string& what);

  Universe& universe_;
  const std::vector<Host*> nodes_;
  const log::Replication replication_;
  const std::function<bool(const Host&)> is_usable_;
  std::vector<Wanted> wanted_;
  std::vector<Request> single_requests_;
  std::set<std::string> in_flight_;  // paths
  std::string last_refusal_;
  Host* host_ = nullptr;
};

}  // namespace perdure::sim

// Hosts that run the metadata group alone (raft_guest.h), with clients whose history is checked.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/workloads/components/raft_guest.h"

namespace perdure::sim {

struct RaftPlan {
  std::uint32_t voters = 3, spares = 1, clients = 3;
  Duration between_calls = std::chrono::milliseconds(100);
  Duration election_timeout = std::chrono::milliseconds(1000);
  std::optional<Duration> call_timeout_max;           // Otherwise calls wait for up to 10 s.
  std::optional<std::uint64_t> snapshot_after_bytes;  // Otherwise it is drawn.
  std::vector<NodeId> members;                        // hosts of the group, spares at the end
  std::vector<NodeId> in;                             // those that the operators want
  bool chaos_over = false;
  std::uint32_t clients_done = 0;
};

class RaftHosts {
 public:
  explicit RaftHosts(const Config& config, const std::set<faults::Kind>& forbidden = {});
  ~RaftHosts();

  Experiment& experiment() { return *experiment_; }
  RaftPlan& plan() { return plan_; }  // Fill it in before start().
  void start();
  const std::vector<Host*>& hosts() const { return hosts_; }
  const std::vector<std::string>& names() const { return names_; }
  const std::vector<std::string>& client_names() const { return client_names_; }
  const RaftRules& rules() const { return witnesses_.rules; }
  RaftPost& post() { return post_; }

  // Ends the faults, lets each client write and read every register, and checks the history.
  // Returns false after a finding.
  bool finish(Duration within);
  Verdict verdict() const;

 private:
  RaftPlan plan_;
  std::optional<Experiment> experiment_;
  const History::Report report_;
  RegisterHistory history_;
  RaftWitnesses witnesses_;
  RaftPost post_;
  std::vector<Host*> hosts_;
  std::vector<std::string> names_, client_names_;
};

}  // namespace perdure::sim

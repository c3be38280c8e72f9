// Finds out whether this node can reach the deployments that it or another node has had no
// response from. cluster/node_health.h compares the results. It runs on shard 0, and sends nothing
// while all deployments respond promptly.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "engine/io/fibers.h"
#include "engine/io/world.h"
#include "engine/membership/health_report.h"
#include "engine/node/probe_history.h"
#include "engine/wire/schema.h"

namespace perdure::node {

class DeploymentProbe {
 public:
  explicit DeploymentProbe(io::World& world) : world_(world) {}

  // Deployments are named by the text of their ids.
  void note_failed_attempt(const std::string& deployment);
  void note_report_of_peer(const membership::HealthReport& report);
  // Starts the probes that are due in `group`. Never parks.
  void poll(const wire::Schema& schema, io::Group& group);
  void add_results(membership::HealthReport& report) const;

 private:
  struct Suspect {
    Instant own_until, peer_until;  // This node, or another, has reason to suspect it until then.
    Instant next_probe;
    int probes = 0;  // in flight
    ProbeHistory history;
    bool is_suspected(Instant now) const { return now < std::max(own_until, peer_until); }
  };

  Suspect* find_or_add(const std::string& deployment);

  io::World& world_;
  std::map<std::string, Suspect> suspects_;
};

}  // namespace perdure::node

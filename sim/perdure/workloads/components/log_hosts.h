// Hosts that run the replicated log alone (log_node.h), with the checks of its history.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/perdure/cluster/diagnosis.h"
#include "sim/perdure/workloads/components/log_node.h"

namespace perdure::sim {

wal::Options draw_wal_options(Dice dice);

class LogHosts {
 public:
  explicit LogHosts(const Config& config, const std::set<faults::Kind>& forbidden = {});
  ~LogHosts();

  Experiment& experiment() { return *experiment_; }
  LogArena& arena() { return arena_; }  // Fill it in before start().
  void start(std::uint64_t count, std::uint64_t zones);
  const std::vector<Host*>& hosts() const { return hosts_; }
  const std::vector<std::string>& names() const { return names_; }

 private:
  struct Found {
    std::string path;
    std::size_t at = 0;
  };

  const DiskStore& disk_of(NodeId node) const { return hosts_.at(node.raw() - 1)->disk(); }
  bool seems_alive(NodeId node);
  bool is_durable_on(NodeId node, std::string_view bytes);
  void diagnose(Finding& finding) const;

  std::optional<Experiment> experiment_;
  const LogHistory::Report report_;
  std::map<NodeId, Found> last_found_;
  std::map<std::pair<NodeId, std::uint32_t>, Nanos> suspected_;  // since when, by incarnation
  LogHistory history_;
  DiskMemory memory_;
  CopyWords words_;
  LogRegisters registers_;
  LogArena arena_;
  PartitionEvents events_;
  std::vector<Host*> hosts_;
  std::vector<std::string> names_;
};

}  // namespace perdure::sim

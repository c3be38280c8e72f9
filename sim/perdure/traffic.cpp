// perdure-sim traffic: messages and bytes between nodes, for clusters of several sizes.
#include "sim/perdure/workloads/scripts/traffic.h"

#include <CLI/CLI.hpp>
#include <functional>
#include <iostream>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "sim/framework/cli/report.h"
#include "sim/perdure/traffic.h"

namespace perdure::sim::cli {
namespace {

class MeasureTraffic final : public Verb {
 public:
  explicit MeasureTraffic(CLI::App& command) {
    command.add_option("--nodes", sizes_, "Cluster sizes from 3 to 128 (default: 3,9,27)")
        ->type_name("N,N")
        ->delimiter(',')
        ->check(CLI::Range(3, 128).description(""));
    command.add_flag("--all-vote", options_.all_vote,
                     "Give every node the metadata role, instead of three nodes");
    command.add_option("--seed", options_.seed, "The seed of each run (default: 1)")
        ->type_name("N");
  }

  int run() override {
    for (const std::uint32_t nodes : sizes_) {
      options_.nodes = nodes;
      const Result<TrafficReport> report = measure_traffic(options_);
      if (!report) {
        std::cerr << fmt::format("the run with {} nodes failed: {}\n", nodes,
                                 report.error().detail);
        return check_failed;
      }
      reports_.push_back(*report);
    }
    const double idle_seconds = std::chrono::duration<double>(options_.idle).count();
    print("Per invocation", &TrafficReport::load,
          [](const TrafficReport& report) { return static_cast<double>(report.invocations); });
    print("Idle, per second", &TrafficReport::idle,
          [idle_seconds](const TrafficReport&) { return idle_seconds; });
    print(fmt::format("Failover, in {} s", failover_window / std::chrono::seconds(1)),
          &TrafficReport::failover, [](const TrafficReport&) { return 1.0; });
    return all_passed;
  }

 private:
  void print(const std::string& title, Traffic TrafficReport::* phase,
             const std::function<double(const TrafficReport&)>& divisor) const {
    std::cout << fmt::format("{:<18}", title);
    for (const std::uint32_t nodes : sizes_) std::cout << fmt::format("{:>16} nodes", nodes);
    std::cout << fmt::format("\n{:<18}", "");
    for (std::size_t i = 0; i < sizes_.size(); ++i) std::cout << "    messages     bytes";
    std::cout << "\n";
    for (std::size_t row = 0; row <= purposes; ++row) {
      const bool is_total = row == purposes;
      std::string cells;
      std::uint64_t messages = 0;
      for (const TrafficReport& report : reports_) {
        const Traffic& traffic = report.*phase;
        const Traffic::Count count = is_total ? traffic.total() : traffic.counts.at(row);
        messages += count.messages;
        cells +=
            fmt::format("{:>12.2f}{:>10.0f}", static_cast<double>(count.messages) / divisor(report),
                        static_cast<double>(count.bytes) / divisor(report));
      }
      if (messages == 0) continue;
      std::cout << fmt::format("  {:<16}{}\n",
                               is_total ? "total" : name_of(static_cast<Purpose>(row)), cells);
    }
    std::cout << "\n";
  }

  std::vector<std::uint32_t> sizes_ = {3, 9, 27};
  TrafficOptions options_;
  std::vector<TrafficReport> reports_;  // in the order of sizes_
};

}  // namespace

std::unique_ptr<Verb> make_traffic(CLI::App& command) {
  return std::make_unique<MeasureTraffic>(command);
}

VerbEntry traffic_subcommand() {
  return {"traffic", "Count the messages and bytes between the nodes of simulated clusters.",
          make_traffic,
          "Each cluster has replication 2, and one shard and two partitions per node. First 64\n"
          "clients each add to an object of their own. Then the cluster is idle for a minute,\n"
          "and then its metadata leader freezes. The figures are sums over all nodes.",
          "  perdure-sim traffic\n"
          "  perdure-sim traffic --nodes 5,15 --all-vote"};
}

}  // namespace perdure::sim::cli

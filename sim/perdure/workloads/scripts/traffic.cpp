#include "sim/perdure/workloads/scripts/traffic.h"

#include <map>
#include <utility>
#include <variant>

#include "engine/base/bytes.h"
#include "engine/log/messages.h"
#include "engine/metadata/metadata_words.h"
#include "engine/rpc/rpc.h"
#include "sim/framework/network/network.h"
#include "sim/framework/network/peer_links.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/scripts/loaded_cluster.h"

namespace perdure::sim {
namespace {

Purpose purpose_of_log_request(std::string_view request) {
  const auto question = wire::decode<log::Question>(request);
  CHECK(question.has_value());
  if (std::holds_alternative<log::TrimAsk>(question->what)) return Purpose::trimming;
  const bool reads = std::holds_alternative<log::TailAsk>(question->what) ||
                     std::holds_alternative<log::ReadAsk>(question->what);
  return reads ? Purpose::log_reads : Purpose::sealing;
}

Purpose purpose_of_metadata_request(std::string_view request) {
  const auto question = wire::decode<metadata::MetadataQuestion>(request);
  CHECK(question.has_value());
  return std::holds_alternative<metadata::WatchWords>(question->is) ? Purpose::watches
                                                                    : Purpose::metadata;
}

Purpose purpose_of(rpc::Verb verb, std::string_view body) {
  static const std::map<rpc::Verb, Purpose> by_verb = {
      {rpc::Verb::submit, Purpose::requests},   {rpc::Verb::await, Purpose::requests},
      {rpc::Verb::gossip, Purpose::gossip},     {rpc::Verb::log_frame, Purpose::log_writes},
      {rpc::Verb::progress, Purpose::progress}, {rpc::Verb::group, Purpose::raft}};
  if (verb == rpc::Verb::log_ask) return purpose_of_log_request(body);
  if (verb == rpc::Verb::group_ask) return purpose_of_metadata_request(body);
  const auto found = by_verb.find(verb);
  return found == by_verb.end() ? Purpose::other : found->second;
}

class TrafficMeter {
 public:
  // The layout of a frame is that of engine/rpc/rpc.cpp: kind, request number, verb, body.
  void count(std::string_view frame) {
    enum FrameKind : char { request = 1, response = 2, one_way = 3 };
    const char kind = frame.at(0);
    const auto number = get_be<std::uint64_t>(frame.substr(1));
    Purpose purpose = Purpose::other;
    if (kind == request || kind == one_way) {
      purpose = purpose_of(static_cast<rpc::Verb>(frame.at(9)), frame.substr(10));
      if (kind == request) pending_[number] = purpose;
    } else if (const auto found = pending_.find(number); found != pending_.end()) {
      purpose = found->second;
      if (kind == response) pending_.erase(found);
    }
    Traffic::Count& count = traffic_.counts.at(static_cast<std::size_t>(purpose));
    ++count.messages;
    count.bytes += frame.size();
  }
  Traffic take() { return std::exchange(traffic_, {}); }

 private:
  std::map<std::uint64_t, Purpose> pending_;  // request numbers are random, so they do not collide
  Traffic traffic_;
};

// The controller moves one replica at a time, with a pause of less than this.
bool wait_for_stable_placement(LoadedCluster& cluster) {
  constexpr Nanos stable_for = 3 * second;
  std::uint64_t version = 0;
  Nanos since = 0;
  return cluster.wait_until("liveness.at-rest", [&] {
    const Nanos now = cluster.universe().loop.now();
    const std::uint64_t seen = shards_on(*cluster.fleet().hosts()[0]).at(0).state()->plan_version();
    if (std::exchange(version, seen) != seen) since = now;
    return now - since >= stable_for && cluster.is_healthy();
  });
}

bool run_phases(LoadedCluster& cluster, const TrafficOptions& options, TrafficMeter& meter,
                TrafficReport& report) {
  if (!cluster.form({.nodes = options.nodes,
                     .all_vote = options.all_vote,
                     .partitions = options.nodes * options.partitions_per_node}) ||
      !wait_for_stable_placement(cluster)) {
    return false;
  }
  // The log is trimmed up to the older of two checkpoints, so each partition takes its first here.
  if (!cluster.run_for(options.idle)) return false;
  meter.take();
  cluster.start_clients(options.clients, nullptr);
  const auto has_run_enough = [&] { return cluster.responses() >= options.invocations; };
  if (!cluster.wait_until("liveness.stuck", has_run_enough) || !cluster.stop_clients())
    return false;
  // Followers learn of the last records a little later.
  if (!cluster.wait_until("liveness.at-rest", [&] { return cluster.fleet().unrest().empty(); })) {
    return false;
  }
  report.invocations = cluster.responses();
  report.load = meter.take();

  if (!cluster.run_for(options.idle)) return false;
  report.idle = meter.take();

  cluster.metadata_leader().pause(nanos(2 * failover_window));
  if (!cluster.run_for(failover_window)) return false;
  report.failover = meter.take();
  return true;
}

}  // namespace

std::string_view name_of(Purpose purpose) {
  constexpr std::array<std::string_view, purposes> names = {
      "requests", "log writes", "log reads", "gossip",  "Raft", "metadata",
      "watches",  "progress",   "trimming",  "sealing", "other"};
  return names.at(static_cast<std::size_t>(purpose));
}

Traffic::Count Traffic::total() const {
  Count sum;
  for (const Count& count : counts) {
    sum.messages += count.messages;
    sum.bytes += count.bytes;
  }
  return sum;
}

Result<TrafficReport> measure_traffic(const TrafficOptions& options) {
  CHECK(options.nodes >= 3);
  Config config{.seed = options.seed};
  config.plan.no_chance = true;
  config.plan.pick = Pick::first;
  config.plan.framed_http = false;
  config.plan.settings["limit.rocksdb"] = 0;
  TrafficMeter meter;
  LoadedCluster cluster(config);
  cluster.universe().network().peer_links().observe(
      [&meter](std::string_view frame) { meter.count(frame); });
  TrafficReport report;
  if (run_phases(cluster, options, meter, report)) return report;
  const Finding finding = cluster.experiment().verdict().finding.value_or(Finding());
  return fail(Code::failed, finding.check + ": " + finding.detail);
}

}  // namespace perdure::sim

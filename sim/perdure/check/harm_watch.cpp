#include "sim/perdure/check/harm_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/wire/ids.h"

namespace perdure::sim {

HarmWatch::HarmWatch(const nlohmann::json& status, Obligations owed, bool moves_replicas)
    : owed_(std::move(owed)), moves_replicas_(moves_replicas) {
  for (const nlohmann::json& node : status.at("nodes"))
    names_[node.at("id").get<std::uint64_t>()] = node.at("name").get<std::string>();
  for (const nlohmann::json& replica : status.at("partitions")) {
    if (replica.at("mode") == "leader")
      leaders_[replica.at("id").get<std::uint64_t>()] =
          names_[replica.at("node").get<std::uint64_t>()];
  }
}

std::string HarmWatch::see(const TraceEvent& event) {
  const std::string host(event.host);
  if (event.name == "drill.step.began") return see_closure(std::string(event.text("invocation")));
  if (std::ranges::none_of(names_, [&host](const auto& node) { return node.second == host; }))
    return "";  // It is of another cluster.
  is_upgrading_ = is_upgrading_ || event.name == "node.features.in_use";
  if (event.name == "processor.leader.announced")
    return see_takeover(event.number("partition"), host);
  const bool is_verdict =
      event.name == "node.sick" || (event.name == "node.health" && event.text("is") != "alive");
  const bool is_harm =
      (is_verdict && owed_.owes_progress(host) && !owed_.concerns(names_[event.number("node")])) ||
      (event.name == "process.exits" && !owed_.may_exit(host)) ||
      (event.name == "raft.leads" && owed_.impaired.empty() && owed_.broken_links.empty());
  return is_harm ? fmt::format("{} logged {} {}", host, event.name, show_fields(event)) : "";
}

std::string HarmWatch::see_takeover(std::uint64_t partition, const std::string& leader) {
  const std::string before = std::exchange(leaders_[partition], leader);
  closures_.erase(partition);
  // The other leaders are balanced again when a node loses its partitions. A leader announces a new
  // feature level by taking over from itself.
  const bool has_cause = before != leader ? owed_.named_max() > 0 || moves_replicas_
                                          : owed_.concerns(leader) || is_upgrading_;
  return has_cause ? ""
                   : fmt::format("{} took over partition {} from {}", leader, partition, before);
}

std::string HarmWatch::see_closure(const std::string& invocation) {
  const std::uint64_t key = wire::InvocationId::from_text(invocation).value().partition_key;
  const std::uint64_t partition = wire::partition_of(key, leaders_.size()).raw();
  const std::string& leader = leaders_.at(partition);
  if (closures_[partition].insert(invocation).second || owed_.concerns(leader)) return "";
  return fmt::format("the closure of {} began again, although {} still leads partition {}",
                     invocation, leader, partition);
}

}  // namespace perdure::sim

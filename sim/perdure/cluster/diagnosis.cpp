#include "sim/perdure/cluster/diagnosis.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>

#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

constexpr std::size_t events_max = 3, invocations_max = 3, partitions_max = 3;

double in_seconds(Nanos time) { return static_cast<double>(time) / 1e9; }

struct Holder {
  Host* host = nullptr;
  ShardView shard;
  const replica::Replica* replica = nullptr;

  const processor::Partition* partition() const { return replica->partition(); }
  bool leads() const { return partition() != nullptr && partition()->leads(); }
};

class Diagnosis {
 public:
  Diagnosis(const std::vector<Host*>& hosts, const PartitionEvents& events)
      : hosts_(hosts), events_(events), state_(latest_cluster_state(hosts)) {
    for (Host* host : hosts) {
      for (const ShardView& shard : shards_on(*host)) {
        if (shard.replicas() == nullptr) continue;
        for (const auto& [id, replica] : shard.replicas()->all())
          holders_[id].push_back({host, shard, replica.get()});
      }
    }
  }

  void find_stuck_partitions() {
    if (state_ == nullptr) return;
    for (const cluster::PlanLine& line : state_->plan().lines) {
      const auto [what, host] = trouble_of(line);
      if (what.empty()) continue;
      const std::uint64_t id = line.partition.raw();
      add_stuck(line.partition, fmt::format("partition {} {}", id, what),
                fmt::format("{} partition={}", host, id));
    }
  }

  void find_stuck_invocations(Timeline& timeline) {
    // What runs should end soonest, and what is paused or scheduled may wait for long.
    constexpr std::array order = {Stage::running, Stage::queued, Stage::suspended, Stage::scheduled,
                                  Stage::paused};
    std::set<std::tuple<std::ptrdiff_t, Nanos, wire::InvocationId, PartitionId>> live;
    for (const auto& [partition, holders] : holders_) {
      for (const wire::InvocationId& id : timeline.live_in(partition)) {
        const InvocationState& state = timeline.states_since(id, UINT64_MAX).back();
        live.emplace(std::ranges::find(order, state.stage) - order.begin(), state.since, id,
                     partition);
      }
    }
    std::size_t shown = 0;
    for (const auto& [rank, since, id, partition] : live) {
      if (shown++ == invocations_max) break;
      const InvocationState& state = timeline.states_since(id, UINT64_MAX).back();
      add_stuck(
          partition,
          fmt::format("invocation {} of {} in partition {} is {}, unchanged since {:.3f} s "
                      "(LSN {}); {}",
                      id.text(), timeline.service_of(id), partition.raw(), name_of(state.stage),
                      in_seconds(since), state.lsn.raw(), wait_of(id, state, partition)),
          id.text());
    }
    if (live.size() > invocations_max)
      stuck_lines_ += fmt::format("  and {} more invocations\n", live.size() - invocations_max);
  }

  void add_to(Finding& finding) {
    if (!stuck_lines_.empty()) finding.context += "unfinished:\n" + stuck_lines_;
    if (finding.stuck.empty()) finding.stuck = stuck_;
    finding.context += "nodes:\n";
    for (Host* host : hosts_) finding.context += describe_node(*host);
    // Without a suspect, the partition that the finding names comes first.
    for (const auto& [id, holders] : holders_) {
      if ((finding.detail + " ").contains(fmt::format("partition {} ", id.raw())))
        add_concerned(id);
    }
    if (finding.stuck.empty() && !concerned_.empty())
      finding.stuck = fmt::format("partition={}", concerned_.front().raw());
    if (concerned_.empty() && holders_.size() <= partitions_max) {
      for (const auto& [id, holders] : holders_) add_concerned(id);
    }
    concerned_.resize(std::min(concerned_.size(), partitions_max));
    for (const PartitionId id : concerned_) finding.context += describe_partition(id);
  }

 private:
  void add_concerned(PartitionId id) {
    if (std::ranges::count(concerned_, id) == 0) concerned_.push_back(id);
  }

  void add_stuck(PartitionId partition, const std::string& line, std::string words) {
    add_concerned(partition);
    stuck_lines_ += fmt::format("  {}\n", line);
    if (stuck_.empty()) stuck_ = std::move(words);
  }

  // A host that has lost its disk has a new number.
  std::string name_of_node(NodeId node) const {
    const membership::NodeEntry* const entry = state_ ? state_->nodes().find(node) : nullptr;
    if (entry == nullptr) return fmt::format("N{}", node.raw());
    return entry->state == membership::NodeState::gone ? entry->name + "(removed)" : entry->name;
  }

  const Holder* leader_of(PartitionId id) {
    const Holder* latest = nullptr;
    for (const Holder& each : holders_[id]) {
      if (each.leads() && (!latest || each.partition()->epoch() > latest->partition()->epoch()))
        latest = &each;
    }
    return latest;
  }

  // What is wrong, and on which host. Empty if nothing is.
  std::pair<std::string, std::string> trouble_of(const cluster::PlanLine& line) {
    const std::string placed = line.leader ? name_of_node(*line.leader) : "";
    const Holder* const leader = leader_of(line.partition);
    if (!line.leader) return {"has no leader in the placement", ""};
    if (leader == nullptr || leader->host->name() != placed) {
      const auto host = std::ranges::find(hosts_, placed, &Host::name);
      const bool is_up = host != hosts_.end() && (*host)->up();
      return {is_up
                  ? fmt::format("waits for {} to take over", placed)
                  : fmt::format("waits for the controller to replace its leader {}, which is down",
                                placed),
              is_up ? placed : ""};
    }
    if (const auto log = leader->replica->log(); log && log->committed().next() < log->tail())
      return {fmt::format("waits for LSN {} to be committed", log->committed().next().raw()),
              placed};
    for (const Holder& each : holders_[line.partition]) {
      if (each.partition() && each.partition()->applied() >= leader->partition()->applied())
        continue;
      return {fmt::format("waits for its replica on {} to catch up", each.host->name()),
              each.host->name()};
    }
    return {};
  }

  std::string wait_of(const wire::InvocationId& id, const InvocationState& state,
                      PartitionId partition) {
    if (state.waits_for_slot) return "it waits for a slot of flow control";
    if (state.stage == Stage::queued) return "it waits for its object's lock";
    if (state.stage == Stage::suspended) return "it waits for a callee, a timer or a signal";
    if (state.stage == Stage::scheduled) return "it waits for its timer";
    if (state.stage == Stage::paused) return "it waits for an operator";
    const Holder* const leader = leader_of(partition);
    if (leader == nullptr || leader->shard.invoker() == nullptr) return "it waits for a leader";
    const std::string& host = leader->host->name();
    const auto attempt = leader->shard.invoker()->find(id);
    if (!attempt) return fmt::format("the invoker of its leader {} does not know it", host);
    return fmt::format(
        "on {}, {}{}", host,
        attempt->in_flight    ? fmt::format("attempt {} is in flight", attempt->attempts)
        : attempt->next_retry ? fmt::format("it waits for attempt {}", attempt->attempts + 1)
                              : std::string("it waits in the invoker's queue"),
        attempt->last_failure
            ? "; the last failure: " + attempt->last_failure->message.substr(0, 120)
            : "");
  }

  std::string describe_node(Host& host) const {
    const std::vector<ShardView> shards = shards_on(host);
    std::vector<std::string> facts;
    if (!host.up()) facts.emplace_back("down");
    if (host.up() && (shards.empty() || !shards[0].is_serving()))
      facts.emplace_back("still starting");
    if (!shards.empty() && shards[0].is_stopping()) facts.emplace_back("stopping");
    if (host.lost_data()) facts.emplace_back("has lost a disk or a part of it");
    if (const auto* const member = shards.empty() ? nullptr : shards[0].metadata_member()) {
      const raft::Raft& raft = member->raft();
      facts.push_back(fmt::format("metadata {} in term {} with {} voters, commit {} of {}",
                                  name_of(raft.role()), raft.term().raw(),
                                  raft.configuration().voters.size(), raft.commit().raw(),
                                  raft.last().raw()));
    }
    if (!shards.empty() && shards[0].is_serving() && shards[0].state()) {
      const cluster::ClusterState& state = *shards[0].state();
      facts.push_back(fmt::format("placement version {}", state.plan_version()));
      const membership::NodeEntry* const self = state.nodes().find(shards[0].layout().node);
      if (self != nullptr && self->state != membership::NodeState::active)
        facts.emplace_back(name_of(self->state));
      for (const membership::NodeEntry& other : state.nodes().nodes) {
        if (other.state != membership::NodeState::gone && !state.is_usable(other.id))
          facts.push_back("does not use " + other.name);
      }
    }
    return fmt::format("  {}: {}\n", host.name(), fmt::join(facts, "; "));
  }

  std::string describe_replica(const Holder& holder) const {
    const processor::Partition* const partition = holder.partition();
    if (partition == nullptr) return "opening its tables";
    std::string text = fmt::format(
        "{}, epoch {}, applied {}, checkpointed {}", holder.leads() ? "leader" : "not leading",
        partition->epoch().raw(), partition->applied().raw(), partition->laid_down().raw());
    if (const auto log = holder.replica->log()) {
      const log::Loglet& open = log->chain().loglets.back();
      std::vector<std::string> nodeset;
      nodeset.reserve(open.nodeset.size());
      for (const log::Member& member : open.nodeset) nodeset.push_back(name_of_node(member.node));
      text += fmt::format("; log trimmed to {}, committed {}, appended {}, loglet {} on {}",
                          log->trim_point().raw(), log->committed().raw(), log->tail().prev().raw(),
                          open.id.raw(), fmt::join(nodeset, " "));
      if (log->ended()) text += "; the log has ended: " + log->ended()->detail;
    }
    return partition->broken() ? text + "; failed: " + partition->broken()->detail : text;
  }

  std::string describe_partition(PartitionId id) {
    std::string text = fmt::format("partition {}", id.raw());
    if (const cluster::PlanLine* const line = state_ ? state_->line_of(id) : nullptr) {
      text += ", placed on";
      for (const NodeId node : line->replicas)
        text += " " + name_of_node(node) + (node == line->leader ? " (to lead)" : "");
    }
    text += ":\n";
    for (const Holder& each : holders_[id]) {
      text += fmt::format("  {}: {}\n{}", each.host->name(), describe_replica(each),
                          events_.lines(each.host->name(), id));
    }
    return text;
  }

  const std::vector<Host*>& hosts_;
  const PartitionEvents& events_;
  const cluster::ClusterState* const state_;
  std::map<PartitionId, std::vector<Holder>> holders_;
  std::vector<PartitionId> concerned_;
  std::string stuck_lines_, stuck_;
};

}  // namespace

PartitionEvents::PartitionEvents(Recorder& recorder) {
  const auto observer = [this](const TraceEvent& event) { keep(event); };
  recorder.observe(observer);
  for (const char* name : {"node.replica.takeover_started", "log.seal.started", "log.seal.done"})
    recorder.observe_debug(name, observer);
}

void PartitionEvents::keep(const TraceEvent& event) {
  constexpr std::uint64_t none = UINT64_MAX;
  const std::uint64_t loglet = event.number("loglet", none);
  const std::uint64_t partition =
      event.number("partition", loglet == none ? none : log::partition_of(LogletId(loglet)).raw());
  if (partition == none) return;
  std::vector<std::string>& lines = lines_[{std::string(event.host), PartitionId(partition)}];
  if (lines.size() == events_max) lines.erase(lines.begin());
  lines.push_back(
      fmt::format("{:>14.6f}  {}  {}\n", in_seconds(event.at), event.name, show_fields(event)));
}

std::string PartitionEvents::lines(const std::string& host, PartitionId partition) const {
  const auto found = lines_.find({host, partition});
  return found == lines_.end() ? "" : fmt::format("{}", fmt::join(found->second, ""));
}

void diagnose_cluster(Finding& finding, const std::vector<Host*>& hosts, Timeline* timeline,
                      const PartitionEvents& events) {
  Diagnosis diagnosis(hosts, events);
  if (finding.check.starts_with("liveness.")) {
    diagnosis.find_stuck_partitions();
    if (timeline != nullptr) diagnosis.find_stuck_invocations(*timeline);
  }
  diagnosis.add_to(finding);
}

}  // namespace perdure::sim

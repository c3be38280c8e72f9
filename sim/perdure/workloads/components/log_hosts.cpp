#include "sim/perdure/workloads/components/log_hosts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "sim/framework/disk/disk_store.h"
#include "sim/perdure/cluster/frame_names.h"

namespace perdure::sim {

using std::chrono::milliseconds;

wal::Options draw_wal_options(Dice dice) {
  wal::Options options;
  // Not smaller: a segment begins with a line for each loglet, and nothing may be trimmed.
  options.segment_bytes = (64u << 10) << dice.below(3);
  options.first_segment_bytes = options.segment_bytes / 2;
  options.bytes_max = 16 << 20;
  options.batch_bytes_max = (2u << 10) << dice.below(4);
  // Often less than what a turn brings: then records are refused in the middle of it.
  options.unsynced_bytes_max = (4u << 10) << dice.below(5);
  options.memory_bytes = (8u << 10) << dice.below(4);
  options.read_window_bytes = 4 << 10;
  options.read_windows = 2;
  options.retry_prepare = milliseconds(50);
  // Within the workload's range of rates, so that small and whole segments alternate.
  options.whole_segments_from_rate = dice.below(4) == 0 ? 0 : (2u << 10) << dice.below(8);
  options.burst_memory = milliseconds(50 << dice.below(8));
  return options;
}

LogHosts::LogHosts(const Config& config, const std::set<faults::Kind>& forbidden)
    : experiment_(std::in_place, config, forbidden),
      report_([this](Finding finding) { experiment_->report(std::move(finding)); }),
      history_(report_,
               [this](NodeId node, std::string_view bytes) { return is_durable_on(node, bytes); }),
      memory_(report_),
      words_(
          report_, [this](NodeId node) -> const DiskStore& { return disk_of(node); },
          [this](LogletId loglet) { return history_.settled_in(loglet); }),
      registers_{.history = history_},
      arena_{.history = history_, .disks = memory_, .words = words_, .registers = registers_},
      events_(experiment_->universe().recorder) {
  experiment_->universe().name_frame = log_frame_namer();
  experiment_->add_diagnosis([this](Finding& finding) { diagnose(finding); });
}

// The experiment's fibers use the other members.
LogHosts::~LogHosts() { experiment_.reset(); }

void LogHosts::start(std::uint64_t count, std::uint64_t zones) {
  for (std::uint64_t i = 1; i <= count; ++i) {
    names_.push_back(fmt::format("n{}", i));
    hosts_.push_back(&experiment_->universe().add_host({.name = names_.back()}));
    const NodeId node = hosts_.back()->node();
    registers_.nodes[node] = {
        .member = {.node = node, .zone = fmt::format("z{}", i % zones), .region = {}}};
  }
  registers_.seems_alive = [this](NodeId node) { return seems_alive(node); };
  registers_.dead_nodes = [this] {
    DeadNodes dead;
    for (const Host* host : hosts_) {
      if (!host->up()) dead[host->node()] = host->incarnation();
    }
    return dead;
  };
  for (Host* host : hosts_) host->start(log_node(*host, arena_));
}

// As with gossip, a death goes unnoticed for a while.
bool LogHosts::seems_alive(NodeId node) {
  constexpr Nanos detection_time = 200 * millisecond;
  const Host& host = *hosts_.at(node.raw() - 1);
  if (host.up()) return true;
  const Nanos now = experiment_->universe().loop.now();
  return now <
         suspected_.try_emplace({node, host.incarnation()}, now).first->second + detection_time;
}

// A record is mostly a little behind the one that was found last, so the search begins there.
bool LogHosts::is_durable_on(NodeId node, std::string_view bytes) {
  constexpr std::string_view folder = "wal/0";
  const DiskStore& disk = disk_of(node);
  Found& last = last_found_[node];
  const auto is_in = [&](std::string path, std::size_t from) {
    const std::string* const content = disk.durable(path);
    const std::size_t at = content == nullptr ? std::string::npos : content->find(bytes, from);
    if (at != std::string::npos) last = {.path = std::move(path), .at = at};
    return at != std::string::npos;
  };
  return is_in(last.path, last.at) ||
         std::ranges::any_of(
             disk.list(folder).value_or(std::vector<std::string>()),
             [&](const std::string& name) { return is_in(fmt::format("{}/{}", folder, name), 0); });
}

void LogHosts::diagnose(Finding& finding) const {
  for (const auto& [partition, versioned] : registers_.chains) {
    const log::Chain& chain = versioned.chain;
    if (chain.loglets.empty()) continue;
    const log::Loglet& last = chain.loglets.back();
    std::vector<std::string> nodeset;
    nodeset.reserve(last.nodeset.size());
    for (const log::Member& member : last.nodeset)
      nodeset.push_back(names_.at(member.node.raw() - 1));
    finding.context += fmt::format(
        "log {}: acknowledged up to LSN {}; its last loglet {} begins at LSN {}, has the sequencer "
        "n{} and {} copies on {}, and is {}\n",
        partition.raw(), history_.highest_acknowledged(partition).raw(), last.id.raw(),
        last.base.raw(), last.sequencer.raw(), last.replication.copies, fmt::join(nodeset, " "),
        chain.sealed_tail == Lsn(0) ? "open" : "sealed");
    for (const Host* host : hosts_) {
      const auto stream = arena_.streams.find(host->node());
      const auto copy =
          stream == arena_.streams.end() ? std::nullopt : stream->second->find(last.id);
      const auto read = arena_.read_up_to.find({host->node(), partition});
      finding.context +=
          fmt::format("  {}{}: {}; its reader waits for LSN {}\n{}", host->name(),
                      host->node() == arena_.heir ? " (to write)" : "",
                      !host->up() ? "down"
                      : !copy     ? "no copy of that loglet"
                                  : fmt::format("{} copy up to offset {}",
                                            copy->sealed ? "sealed" : "open", copy->last.raw()),
                      read == arena_.read_up_to.end() ? 1 : read->second.raw(),
                      events_.lines(host->name(), partition));
    }
    if (finding.stuck.empty() && !arena_.probes.contains(partition))
      finding.stuck = fmt::format("n{} partition={}", arena_.heir.raw(), partition.raw());
  }
}

}  // namespace perdure::sim

#include "sim/perdure/workloads/components/raft_hosts.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "engine/metadata/group_members.h"
#include "engine/metadata/metadata_client.h"
#include "engine/rpc/rpc.h"
#include "sim/framework/world/guests.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint32_t registers = 3;

// The limits are tiny, so that every run reaches boundaries that are rare in production.
RaftGuestOptions draw_options(const Experiment& experiment, const RaftPlan& plan, NodeId self) {
  Dice dice = experiment.dice("raft.options");  // the same on every member
  RaftGuestOptions options;
  options.segment_bytes = (32u << 10) << dice.below(4);
  metadata::RaftMetadataOptions& metadata = options.metadata;
  metadata.self = self;
  metadata.group = 0xC1;
  metadata.snapshot_after_bytes = plan.snapshot_after_bytes.value_or(64U << dice.below(8));
  metadata.raft.election_timeout = plan.election_timeout;
  metadata.raft.heartbeat_every = metadata.raft.election_timeout / 5;
  metadata.raft.batch_bytes = 64u << dice.below(8);
  metadata.raft.window_messages = static_cast<std::uint32_t>(1 + dice.below(16));
  metadata.raft.entries_kept = dice.log_between(1, 50) - 1;
  metadata.raft.snapshot_part_bytes = 16u << dice.below(10);
  if (self <= plan.members.at(plan.voters - 1)) {
    for (std::uint32_t i = 0; i < plan.voters; ++i) {
      metadata.first_members.voters.push_back(plan.members[i]);
    }
  }
  return options;
}

// Reads and writes registers, one request at a time, while the faults last. Afterwards it must
// succeed in writing and reading each register once more.
class RegisterClient {
 public:
  RegisterClient(Universe& universe, io::World& world, RaftPlan& plan, RegisterHistory& history,
                 std::uint32_t number)
      : universe_(universe),
        world_(world),
        plan_(plan),
        history_(history),
        number_(number),
        rpc_(world),
        members_(rpc_),
        client_(world.fibers, members_, [&plan] { return plan.members; }) {}

  void run() {
    while (!plan_.chaos_over) {
      const std::string key = "r" + std::to_string(below("key", registers));
      const Duration patience = limited(milliseconds(500 + below("patience", 3000)));
      const std::uint64_t verb = below("verb", 8);
      if (verb == 0) {
        watch(key, patience);
      } else if (verb < 4) {
        (void)read(key, patience);
      } else {
        (void)write(key, patience);
      }
      const auto pause = static_cast<std::uint64_t>(plan_.between_calls.count());
      if (!world_.fibers.sleep_until(world_.fibers.now() + Duration(below("pause", 2 * pause)))) {
        return;
      }
    }
    for (std::uint32_t n = 0; n < registers; ++n) {
      const std::string key = "r" + std::to_string(n);
      while (!write(key, limited(seconds(10)))) {
        if (!world_.fibers.sleep_until(world_.fibers.now() + milliseconds(50))) return;
      }
      while (!read(key, limited(seconds(10)))) {
        if (!world_.fibers.sleep_until(world_.fibers.now() + milliseconds(50))) return;
      }
    }
    ++plan_.clients_done;
  }

 private:
  Duration limited(Duration timeout) const {
    return std::min(timeout, plan_.call_timeout_max.value_or(timeout));
  }
  std::uint64_t below(std::string_view what, std::uint64_t n) {
    return world_.random.below(what, n);
  }

  bool read(const std::string& key, Duration patience) {
    const std::size_t call =
        history_.begin({.span = {}, .key = key, .is_read = true, .value = {}}, now());
    const auto found = client_.get(key, world_.fibers.now() + patience);
    if (found) {
      seen_[key] = found->version;
      history_.call(call).version = found->version;
      history_.call(call).value = found->value;
    }
    history_.end(call, now(), found ? RegisterCall::End::done : RegisterCall::End::unknown);
    return found.has_value();
  }

  // Any member answers, with what it has: that may be old, but no other than what was written.
  void watch(const std::string& key, Duration patience) {
    const std::uint64_t known = seen_[key];
    const auto found = client_.wait_newer(key, known, world_.fibers.now() + patience);
    if (!found) return;
    history_.watched(key, known, found->version, found->value);
    seen_[key] = found->version;
  }

  bool write(const std::string& key, Duration patience) {
    const std::string value = fmt::format("c{}-{}", number_, ++written_);
    const std::uint64_t expected = seen_[key];
    const std::size_t call =
        history_.begin({.span = {}, .key = key, .version = expected, .value = value}, now());
    metadata::Proposal proposal{
        .id = {.high = world_.random.draw("id"), .low = world_.random.draw("id")}};
    proposal.writes.push_back({.key = key, .expected = expected, .value = value});
    const auto done = client_.compare_and_set(std::move(proposal), world_.fibers.now() + patience);
    if (done) {
      seen_[key] = expected + 1;
      history_.end(call, now(), RegisterCall::End::done);
      return true;
    }
    const bool conflict = done.error().code == Code::conflict;
    history_.end(call, now(), conflict ? RegisterCall::End::conflict : RegisterCall::End::unknown);
    // After a conflict or an unknown outcome, the next write needs the current version.
    (void)read(key, patience);
    return false;
  }

  Nanos now() const { return universe_.loop.now(); }

  Universe& universe_;
  io::World& world_;
  RaftPlan& plan_;
  RegisterHistory& history_;
  const std::uint32_t number_;
  rpc::Rpc rpc_;
  metadata::GroupMembers members_;
  metadata::MetadataClient client_;
  std::map<std::string, std::uint64_t> seen_;
  std::uint64_t written_ = 0;
};

}  // namespace

RaftHosts::RaftHosts(const Config& config, const std::set<faults::Kind>& forbidden)
    : experiment_(std::in_place, config, forbidden),
      report_([this](Finding finding) { experiment_->report(std::move(finding)); }),
      history_(report_),
      witnesses_{.group = RaftGroup(report_), .rules = RaftRules(report_)},
      post_(experiment_->universe()) {
  experiment_->add_diagnosis([this](Finding& finding) {
    const std::string members = witnesses_.rules.show();
    if (!finding.detail.contains(members))
      finding.context += "members that are up:" + members + "\n";
    const auto leader = witnesses_.rules.leading();
    if (leader && experiment_->first_node_in(finding).empty())
      finding.stuck = fmt::format("n{}", leader->raw());
  });
}

// The experiment's fibers use the other members.
RaftHosts::~RaftHosts() { experiment_.reset(); }

void RaftHosts::start() {
  Universe& universe = experiment_->universe();
  for (std::uint32_t i = 1; i <= plan_.voters + plan_.spares; ++i) {
    names_.push_back(fmt::format("n{}", i));
    hosts_.push_back(&universe.add_host({.name = names_.back()}));
    plan_.members.push_back(hosts_.back()->node());
    if (i <= plan_.voters) plan_.in.push_back(hosts_.back()->node());
  }
  for (Host* host : hosts_) {
    host->start(raft_guest(universe, *host, witnesses_, post_,
                           draw_options(*experiment_, plan_, host->node())));
  }
  for (std::uint32_t i = 1; i <= plan_.clients; ++i) {
    client_names_.push_back(fmt::format("client{}", i));
    universe.add_host({.name = client_names_.back(), .helper = true})
        .start(on_shard_0([this, &universe, i](io::World& world) {
          RegisterClient(universe, world, plan_, history_, i).run();
        }));
  }
}

bool RaftHosts::finish(Duration within) {
  plan_.chaos_over = true;
  if (!experiment_->heal(within, [this] { return plan_.clients_done == plan_.clients; }))
    return false;
  history_.judge();
  return !experiment_->universe().loop.stopped();
}

Verdict RaftHosts::verdict() const {
  Verdict verdict = experiment_->verdict();
  verdict.drawn +=
      fmt::format("; {} voters, {} spares; {} terms, {} entries, {} calls, {} with unknown outcome",
                  plan_.voters, plan_.spares, witnesses_.group.elections(),
                  witnesses_.group.committed(), history_.size(), history_.in_doubt());
  if (history_.undecided() > 0) verdict.marks["metadata-register.undecided"] = history_.undecided();
  return verdict;
}

}  // namespace perdure::sim

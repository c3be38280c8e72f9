#include "sim/perdure/cluster/backlog_drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <string>

#include "engine/io/fibers.h"
#include "engine/wire/features.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/drill_deployments.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint64_t drilled_backlog_max = 160;  // A larger one takes too long to fill.
constexpr std::uint64_t senders = 8;
constexpr Duration served_within = seconds(20);
constexpr Duration filled_or_drained_within = seconds(240);

enum class Cause : std::uint8_t { dead, failing, hanging, paused };
constexpr std::array cause_names = {"dead", "failing", "hanging", "paused"};

// The hosts outlive the drill.
struct BacklogState {
  Cause cause = Cause::dead;
  bool is_delayed = false;  // The sends are due together.
  std::uint64_t sends = 0;
  bool is_healed = false, has_client_failed = false;
  std::set<std::string> completed;
  std::string awaited;  // by the client; empty when it is done
};

StubOptions backlogged_service(const std::shared_ptr<BacklogState>& state) {
  const auto invoke = [state](io::World& world, io::Exchange& exchange) {
    while (!state->is_healed && state->cause == Cause::hanging) {
      if (!world.fibers.sleep_until(world.fibers.now() + milliseconds(500))) return;
    }
    if (!state->is_healed) return exchange.respond({.status = 500}, "");
    const std::string* id = io::find_header(exchange.request().headers, "x-restate-invocation-id");
    state->completed.insert(*id);
    complete_invocation(exchange);
  };
  return {.service = "Backlog",
          .max_attempts = 1'000'000,
          .retry_interval = seconds(1),
          .invoke = invoke};
}

class BacklogClient {
 public:
  BacklogClient(io::World& world, const Fleet& fleet, BacklogState& state)
      : world_(world), nodes_(fleet.names()), state_(state) {}

  void fill() {
    if (state_.cause == Cause::paused && !succeeds(":9070", "/services/Backlog/pause")) return;
    std::uint64_t next = 0, accepted = 0;
    const Instant due = world_.fibers.now() + seconds(10);
    io::Group group(world_.fibers);
    for (std::uint64_t i = 0; i < senders; ++i) {
      group.start("sender", [&] {
        while (next < state_.sends) {
          const auto delay = std::chrono::ceil<milliseconds>(due - world_.fibers.now()).count();
          const std::string query =
              state_.is_delayed && delay > 0 ? fmt::format("?delay={}ms", delay) : "";
          if (!succeeds(":8080", "/Backlog/call/send" + query, fmt::format("b{}", next++))) return;
          ++accepted;
        }
      });
    }
    group.join();
    if (accepted == state_.sends && world_.fibers.sleep_until(due + seconds(2)))
      state_.awaited.clear();
  }

  void use_neighbour() {
    for (std::size_t i = 0; i < 2 * nodes_.size(); ++i) {
      const std::string key = fmt::format("n{}", i);
      if (!succeeds(":8080", "/Neighbour/call/send", key) ||
          !succeeds(":8080", "/Neighbour/call", key))
        return;
    }
    if (state_.cause == Cause::paused || status_names_service()) state_.awaited.clear();
  }

  void end_cause() {
    if (state_.cause != Cause::paused || succeeds(":9070", "/services/Backlog/resume"))
      state_.awaited.clear();
  }

 private:
  bool succeeds(const std::string& port, const std::string& target, const std::string& key = "") {
    Asked asked{
        .authority = nodes_[turn_++ % nodes_.size()] + port, .method = "POST", .target = target};
    if (!key.empty()) asked.headers.push_back({"idempotency-key", key});
    const auto response = ask_until_answered(world_, asked, world_.fibers.now() + served_within);
    if (response && response->status / 100 == 2) return true;
    state_.has_client_failed = true;
    state_.awaited = target + " fails: " + (response ? response->body : "it is not served");
    return false;
  }

  // A new leader has nothing in memory at first, and a hanging service needs no more than its
  // slots.
  bool status_names_service() {
    if (state_.cause == Cause::hanging) return true;
    state_.awaited = "the status does not name the service";
    const Asked asked{
        .authority = nodes_.front() + ":5122", .method = "GET", .target = "/cluster/status"};
    while (world_.fibers.sleep_until(world_.fibers.now() + milliseconds(200))) {
      const auto status = ask_until_answered(world_, asked, world_.fibers.now() + served_within);
      if (status && status->body.contains("service Backlog has a backlog")) return true;
    }
    return false;
  }

  io::World& world_;
  const std::vector<std::string> nodes_;
  BacklogState& state_;
  std::size_t turn_ = 0;
};

class BacklogDrill {
 public:
  BacklogDrill(Experiment& experiment, const Fleet& fleet, std::uint64_t backlog_max)
      : experiment_(experiment), fleet_(fleet), backlog_max_(backlog_max) {}

  bool run() {
    Dice dice = experiment_.dice("cluster.backlog_cause");
    state_->cause = static_cast<Cause>(dice.below(cause_names.size()));
    state_->is_delayed = dice.below(3) == 0;
    state_->sends = 2 * backlog_max_ * shards_on(*fleet_.hosts().front())[0].layout().partitions;
    Host* const host = deploy_stub(experiment_, fleet_, "backlog", backlogged_service(state_));
    const auto complete = [](io::World&, io::Exchange& exchange) { complete_invocation(exchange); };
    if (host == nullptr || deploy_stub(experiment_, fleet_, "neighbour",
                                       {.service = "Neighbour",
                                        .max_attempts = 1'000'000,
                                        .retry_interval = milliseconds(100),
                                        .invoke = complete}) == nullptr)
      return false;
    if (state_->cause == Cause::dead) host->crash(Death::process_crash);
    if (!client_finishes(&BacklogClient::fill)) return false;
    if (dice.below(2) == 0) {
      Host& node = *fleet_.hosts()[dice.below(fleet_.hosts().size())];
      node.crash(Death::process_crash);
      node.restart_after(0);
      if (!holds("backlog-drains", [this] { return fleet_.unformed(); })) return false;
    }
    if (!client_finishes(&BacklogClient::use_neighbour)) return false;
    state_->is_healed = true;
    if (state_->cause == Cause::dead) host->restart_after(0);
    return client_finishes(&BacklogClient::end_cause) &&
           holds("backlog-drains", [this] { return undrained(); }) &&
           comes_to_rest(experiment_, fleet_);
  }

 private:
  bool client_finishes(void (BacklogClient::*part)()) {
    state_->awaited = "the client has not finished";
    Universe& universe = experiment_.universe();
    universe.add_host({.name = fmt::format("sender{}", universe.hosts().size()), .helper = true})
        .start(on_shard_0([&fleet = fleet_, state = state_, part](io::World& world) {
          (BacklogClient(world, fleet, *state).*part)();
        }));
    return holds("backlog-isolated", [this] { return state_->awaited; });
  }

  bool holds(std::string_view check, const std::function<std::string()>& still_wrong) {
    return comes_to_be(experiment_, filled_or_drained_within, check, [&] {
      check_memory();
      std::string wrong = still_wrong();
      if (wrong.empty()) return wrong;
      wrong = fmt::format("beside a {} service, {}",
                          cause_names.at(static_cast<std::size_t>(state_->cause)), wrong);
      // The retries would use up the seed's CPU time before the timeout.
      if (state_->has_client_failed)
        experiment_.report({.check = std::string(check), .subject = "cluster", .detail = wrong});
      return wrong;
    });
  }

  // Each partition may dispatch its part of the attempts before it sees that they have to wait.
  void check_memory() {
    for (Host* node : fleet_.hosts()) {
      for (const ShardView& shard : shards_on(*node)) {
        if (shard.invoker() == nullptr) continue;
        const std::size_t limit =
            backlog_max_ + shard.invoker()->attempts_max() * (1 + shard.layout().partitions);
        if (shard.invoker()->backlog() <= limit) continue;
        return experiment_.report(
            {.check = "backlog-isolated",
             .subject = "memory",
             .detail = fmt::format("{} has {} invocations in memory", node->name(),
                                   shard.invoker()->backlog())});
      }
    }
  }

  std::string undrained() const {
    if (state_->completed.size() < state_->sends)
      return fmt::format("{} of {} sends have run", state_->completed.size(), state_->sends);
    const bool is_in_memory = std::ranges::any_of(fleet_.hosts(), [](Host* node) {
      return std::ranges::any_of(shards_on(*node), [](const ShardView& shard) {
        return shard.invoker() != nullptr && !shard.invoker()->backlogs().services().empty();
      });
    });
    return is_in_memory ? "invocations still wait" : "";
  }

  Experiment& experiment_;
  const Fleet& fleet_;
  const std::uint64_t backlog_max_;
  const std::shared_ptr<BacklogState> state_ = std::make_shared<BacklogState>();
};

}  // namespace

bool has_backlog_drill(Experiment& experiment, const node::Budgets& budgets) {
  const bool is_drawn = experiment.dice("cluster.backlog").below(2) == 0 &&
                        budgets.backlog_max.value_or(UINT64_MAX) <= drilled_backlog_max;
  return experiment.extra("limit.backlog_drill", is_drawn ? 1 : 0) != 0;
}

bool isolates_backlog(Experiment& experiment, const Fleet& fleet) {
  const ShardView first = shards_on(*fleet.hosts().front()).front();
  const std::optional<std::uint64_t> backlog_max = first.options().budgets.backlog_max;
  if (!backlog_max || first.state()->nodes().features < wire::release_6) return true;
  experiment.universe().recorder.count("check.backlogs", 1);
  return BacklogDrill(experiment, fleet, *backlog_max).run();
}

}  // namespace perdure::sim

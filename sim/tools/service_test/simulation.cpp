#include "sim/tools/service_test/simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "sim/tools/service_test/clients.h"
#include "sim/tools/service_test/simulated_cluster.h"
#include "sim/tools/service_test/stuck.h"

namespace perdure::sim::service_test {
namespace {

std::string step_token(std::uint32_t client, std::size_t step) {
  return fmt::format("c{}-{}", client, step + 1);
}

class Simulation {
 public:
  Simulation(const Services& services, const Workload& workload, const Config& config,
             Responses& responses)
      : services_(services), workload_(workload), cluster_(services, workload, config, responses) {}

  Simulated run();

 private:
  using Callers = std::vector<Caller*>;

  Caller& add_caller(const std::string& name, std::vector<Caller::Step> steps);
  Caller& add_handler_caller(const std::string& name, const std::string& path);
  void add_clients();
  bool run_handler(Caller& caller, std::string check);
  bool run_clients();

  // Returns when `callers` are done and, with `background`, so is the work that they left behind.
  // False: the run has failed.
  bool run_until_done(const Callers& callers, bool background);
  const Invocation* owner_of_recurring_timer();

  const Services& services_;
  const Workload& workload_;
  SimulatedCluster cluster_;
  std::deque<Caller> callers_;
  Callers clients_;
  std::string still_running_;  // when the check began
};

Simulated Simulation::run() {
  add_clients();
  Caller& setup = add_handler_caller("setup", workload_.setup);
  Caller& check = add_handler_caller("check", workload_.check);
  if (cluster_.form() && run_handler(setup, "harness.setup") && cluster_.configure() &&
      run_clients()) {
    run_handler(check, "check-threw");
  }
  Simulated result = cluster_.finish();
  std::optional<Finding>& finding = result.verdict.finding;
  if (finding && finding->check == "check-threw") finding->detail += still_running_;
  return result;
}

Caller& Simulation::add_caller(const std::string& name, std::vector<Caller::Step> steps) {
  const auto was_cancelled = [this](const Invocation& failed) {
    constexpr std::uint32_t cancelled = 409;
    return std::get<wire::Failure>(failed.outcome).code == cancelled &&
           cluster_.admin().has_affected(failed);
  };
  const Caller::Parts parts = {cluster_.universe(), cluster_.invocations(), cluster_.timeline(),
                               cluster_.nodes(), was_cancelled};
  return callers_.emplace_back(parts, name, std::move(steps));
}

Caller& Simulation::add_handler_caller(const std::string& name, const std::string& path) {
  std::vector<Caller::Step> steps;
  if (!path.empty()) {
    steps.push_back(
        {.token = name, .request = request_for_handler(services_, workload_, path).value()});
  }
  return add_caller(name, std::move(steps));
}

void Simulation::add_clients() {
  for (std::uint32_t client = 0; client < workload_.clients; ++client) {
    std::vector<Caller::Step> steps;
    for (std::size_t i = 0; i < std::max<std::size_t>(workload_.calls.size(), 1); ++i) {
      Caller::Step step{.token = step_token(client, i)};
      if (workload_.calls.empty()) {
        step.request = request_for_client(services_, workload_, client).value();
      } else if (const Call& call = workload_.calls[i]; call.path.empty()) {
        step.pause = std::min<std::chrono::milliseconds>(call.pause, horizon / 2);
      } else {
        step.request = request_for_call(services_, call, client).value();
      }
      if (!cluster_.experiment().skipped(step.token)) steps.push_back(std::move(step));
    }
    clients_.push_back(&add_caller(fmt::format("client{}", client), std::move(steps)));
  }
}

bool Simulation::run_handler(Caller& caller, std::string check) {
  caller.start(std::move(check));
  return run_until_done({&caller}, false) && !cluster_.proxy().report_upgrade_mismatches();
}

bool Simulation::run_clients() {
  const std::uint64_t attempts_before = cluster_.proxy().attempts();
  cluster_.start_faults();
  // The response to a plain call is the service's business, whatever it is.
  for (Caller* client : clients_) client->start(workload_.client.empty() ? "" : "client-threw");
  if (!run_until_done(clients_, true)) return false;
  cluster_.universe().recorder.count(workload_attempts_mark,
                                     cluster_.proxy().attempts() - attempts_before);
  cluster_.stop_faults();
  if (!workload_.check.empty() && !cluster_.await_recovery()) return false;
  cluster_.proxy().upgrade_if_due(true);
  return !cluster_.proxy().report_upgrade_mismatches();
}

bool Simulation::run_until_done(const Callers& callers, bool background) {
  std::uint64_t ticks_before_done = cluster_.ticks_reached();
  while (cluster_.tick()) {
    const bool done = std::ranges::all_of(callers, &Caller::done);
    if (done && !background) return true;
    if (done) cluster_.invocations().count_timers();
    if (!done) ticks_before_done = cluster_.ticks_reached();
    const Waits waits(cluster_.invocations(), cluster_.proxy());
    const auto waiting = std::ranges::find_if(callers, &Caller::awaited);
    const Invocation* const awaited = waiting == callers.end() ? nullptr : (*waiting)->awaited();
    if (cluster_.proxy().over_limit()) report_step_limit(cluster_, waits, awaited);
    if (std::ranges::any_of(callers, &Caller::busy) || !cluster_.is_idle(waits)) continue;
    if (cluster_.proxy().has_slow_closures()) continue;

    WallTime wake_up = cluster_.next_wake_up(waits);
    for (const Caller* caller : callers) {
      wake_up = std::min(wake_up, caller->paused_until().value_or(WallTime::max()));
    }
    // A schedule never ends, so its ticks count only while something else is left.
    const bool has_work =
        !done || wake_up <= cluster_.end_of_time() || !cluster_.invocations().unfinished().empty();
    if (has_work) wake_up = std::min(wake_up, cluster_.next_tick());
    if (wake_up > cluster_.end_of_time()) return !report_unfinished(cluster_, waits, awaited);
    const Invocation* const recurring = owner_of_recurring_timer();
    const bool ticked_enough =
        cluster_.ticks_reached() - ticks_before_done > workload_.background_timers;
    if (done && !waits.next_retry() && (recurring != nullptr || ticked_enough)) {
      still_running_ = fmt::format(
          "\nThe check ran while {} was still setting new timers (--background-timers).",
          recurring ? recurring->name() : "a schedule");
      return !report_deadlock(cluster_, waits);
    }
    cluster_.skip_to(wake_up);
  }
  return false;
}

// A handler that schedules itself again and again never ends, and is not meant to.
const Invocation* Simulation::owner_of_recurring_timer() {
  const auto timer = cluster_.invocations().next_timer();
  const Invocation* const owner = timer ? cluster_.invocations().find(timer->id) : nullptr;
  return owner != nullptr && owner->timers_fired >= workload_.background_timers ? owner : nullptr;
}

}  // namespace

Simulated simulate(const Services& services, const Workload& workload, const Plan& schedule,
                   Responses& responses, trace::Story* trace) {
  const Config config{
      .seed = schedule.seed.value(), .story = trace, .plan = schedule, .keep_plan = true};
  return Simulation(services, workload, config, responses).run();
}

std::vector<std::string> step_tokens(const Workload& workload) {
  std::vector<std::string> tokens;
  for (std::uint32_t client = 0; client < workload.clients; ++client) {
    for (std::size_t i = 0; i < std::max<std::size_t>(workload.calls.size(), 1); ++i) {
      tokens.push_back(step_token(client, i));
    }
  }
  return tokens;
}

}  // namespace perdure::sim::service_test

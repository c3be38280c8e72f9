#include "sim/framework/api/simulation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "faults/catalogue.h"
#include "sim/framework/api/death_watch.h"
#include "sim/framework/api/run.h"
#include "sim/framework/cli/self.h"
#include "sim/framework/world/guests.h"

namespace perdure::framework {
namespace {

using Role = Simulation::Run::Role;

constexpr sim::Nanos restart_after_exit = 200 * sim::millisecond;
constexpr std::size_t hosts_max = 1000;

Simulation::Run* current_run = nullptr;

std::set<faults::Kind> forbidden_faults(const Scenario& scenario) {
  std::set<faults::Kind> kinds;
  for (const std::string& name : scenario.without_faults) {
    const faults::Entry* const entry = faults::find(name);
    CHECK(entry != nullptr);  // The program has refused an unknown name.
    kinds.insert(entry->kind);
  }
  return kinds;
}

bool is_host_name(std::string_view name) {
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
  return !name.empty() && name.find_first_not_of(allowed) == std::string_view::npos;
}

void report_to_parent(Simulation::Run& run, Death& death) {
  const std::size_t room = death.who.size() - 1;
  if (sim::Host* const host = run.running_host()) {
    const host::Scheduler& scheduler = host->shard(0).scheduler();
    fmt::format_to_n(death.who.data(), room, "{}.{}, fiber '{}'", host->name(), host->incarnation(),
                     scheduler.name_of(scheduler.self()));
  } else {
    fmt::format_to_n(death.who.data(), room, "the scenario");
  }
  if (!sim::cli::self().is_debugged) print_death(death);
}

}  // namespace

Simulation::Run::Run(const Scenario& of, const sim::Config& config)
    : scenario(of),
      plan(config.plan),
      experiment(config, forbidden_faults(of)),
      guard([this](sim::Finding finding) { experiment.report(std::move(finding)); }) {
  experiment.explore_races(sim::Trigger::Where::any_server);
  // A client may share code, and so probes, with the nodes.
  universe().helpers_trigger_faults = false;
  universe().stacks.set_stack_bytes(of.stack_bytes);
  current_run = this;
}

Simulation::Run::~Run() { current_run = nullptr; }

Simulation::Run* Simulation::Run::current() { return current_run; }

sim::Host* Simulation::Run::running_host() {
  if (!has_run) return nullptr;
  for (const Member& member : members) {
    if (member.host != nullptr && member.host->guest() != nullptr &&
        member.host->shard(0).fibers().self() != io::FiberId())
      return member.host;
  }
  return nullptr;
}

void Simulation::Run::misuse(std::string detail) {
  sim::refuse_in_guest_process();
  experiment.report({.check = "harness.usage", .subject = "scenario", .detail = std::move(detail)});
}

bool Simulation::Run::is_setting_up(std::string_view function) {
  if (has_run) misuse(fmt::format("{}() was called after run() had begun", function));
  return !has_run;
}

void Simulation::Run::add(std::string name, Role role, io::Main main) {
  if (!is_host_name(name)) {
    return misuse(
        fmt::format("invalid host name '{}'; use letters, digits, '-', '_' and '.'", name));
  }
  if (std::ranges::count(members, name, &Member::name) > 0) {
    return misuse(fmt::format("there are two hosts named '{}'", name));
  }
  if (members.size() == hosts_max) {
    return misuse(fmt::format("a simulation has at most {} hosts", hosts_max));
  }
  if (!main) return misuse(fmt::format("the host '{}' has no function to run", name));
  members.push_back({.name = std::move(name), .role = role, .main = std::move(main)});
}

void Simulation::Run::start(Role role) {
  for (Member& member : members) {
    if (member.role != role) continue;
    member.host = &universe().add_host({.name = member.name, .helper = role != Role::node});
    if (role != Role::node) unfinished.insert(member.host);
    const sim::Factory factory = sim::on_shard_0([this, &member](io::World& world) {
      host_of_fibers[&world.fibers] = member.host;
      if (member.role == Role::node) prepare_disk(*member.host);
      io::Process process = {.clock = world.clock,
                             .disk = world.disk,
                             .fibers = world.fibers,
                             .names = world.names,
                             .random = world.random,
                             .streams = world.streams,
                             .trace = world.trace};
      member.main(process);
      if (member.role == Role::node) {
        world.trace.event(io::Level::warn, "process.exits");
        member.host->exit_with_turn(restart_after_exit);
      }
      unfinished.erase(member.host);
    });
    member.host->start([factory](std::span<const io::World> worlds) {
      static_cast<host::Scheduler&>(worlds.front().fibers).terminate_at_throw();
      return factory(worlds);
    });
  }
}

bool Simulation::Run::run_phases() {
  faults::Victims victims;
  for (const Member& member : members) {
    if (member.role == Role::node) victims.nodes.push_back(member.name);
    if (member.role == Role::client) victims.helpers.push_back(member.name);
  }
  if (victims.nodes.empty()) misuse("the simulation has no node; call add_node() before run()");
  if (universe().loop.stopped()) return false;
  if (disks_to_lose > 0) {
    experiment.budget().add_set("the system", {victims.nodes.begin(), victims.nodes.end()},
                                disks_to_lose);
  }
  plan_faults(victims);
  universe().loop.after_each_event([this] {
    for (const Invariant& invariant : invariants) {
      if (std::optional<std::string> wrong = invariant.violation()) {
        return experiment.report(
            {.check = invariant.check, .subject = "invariant", .detail = std::move(*wrong)});
      }
    }
  });

  start(Role::node);
  start(Role::client);
  if (!experiment.chaos(victims, scenario.faults_for)) return false;
  const auto finished = [this] { return unfinished.empty(); };
  const Duration workload_left(last_operation_at -
                               std::min(last_operation_at, universe().loop.now()));
  if (!experiment.heal(workload_left + scenario.finish_within, finished)) return false;

  if (std::ranges::count(members, Role::final_client, &Member::role) == 0) return true;
  for (const Member& member : members) {
    if (member.role != Role::node) continue;
    member.host->crash(sim::Death::power_loss);
    member.host->restart();
  }
  start(Role::final_client);
  return experiment.heal(scenario.finish_within, finished);
}

void Simulation::Run::diagnose_clients() {
  const std::optional<sim::Finding>& finding = universe().loop.finding();
  if (!finding || !finding->check.starts_with("liveness.") || finding->subject == "bound") return;
  std::vector<std::string> names;
  for (const Member& member : members) {
    if (unfinished.contains(member.host)) names.push_back(member.name);
  }
  if (names.empty()) return;
  std::string waits;
  for (const auto& explain : explainers) waits += explain();
  experiment.add_diagnosis([names, waits](sim::Finding& stuck) {
    stuck.context += fmt::format("stuck: {}\n{}", fmt::join(names, ", "), waits);
    stuck.stuck = names.front();
  });
}

void Simulation::add_node(std::string name, io::Main main) {
  if (run_.is_setting_up("add_node")) run_.add(std::move(name), Role::node, std::move(main));
}

void Simulation::add_client(std::string name, io::Main main) {
  if (run_.is_setting_up("add_client")) run_.add(std::move(name), Role::client, std::move(main));
}

void Simulation::add_final_client(std::string name, io::Main main) {
  if (!run_.is_setting_up("add_final_client")) return;
  run_.add(std::move(name), Role::final_client, std::move(main));
}

void Simulation::add_invariant(std::string check,
                               std::function<std::optional<std::string>()> violation) {
  if (!run_.is_setting_up("add_invariant")) return;
  run_.invariants.push_back({.check = std::move(check), .violation = std::move(violation)});
}

std::uint64_t Simulation::setting(std::string_view name, std::uint64_t low, std::uint64_t high) {
  if (!run_.is_setting_up("setting")) return low;
  const std::string key = fmt::format("limit.{}", name);
  const std::uint64_t drawn = low <= high ? run_.experiment.dice(key).between(low, high) : low;
  const std::uint64_t value = run_.experiment.setting(key, drawn);
  if (low <= value && value <= high) return value;
  run_.misuse(
      fmt::format("the setting '{}' is {}, but must be from {} to {}", name, value, low, high));
  return low;
}

void Simulation::allow_lost_disks(std::uint32_t nodes) {
  if (run_.is_setting_up("allow_lost_disks")) run_.disks_to_lose = nodes;
}

void Simulation::add_sweep_goal(std::string check, Duration within,
                                std::function<std::optional<std::string>()> missing) {
  if (!run_.is_setting_up("add_sweep_goal")) return;
  const auto& goals = run_.experiment.sweep_rules().goals;
  if (check.empty() || std::ranges::count(goals, check, &sim::SweepRules::Goal::check) > 0)
    return run_.misuse(fmt::format("the goal '{}' needs a name of its own", check));
  if (!missing || within <= Duration())
    return run_.misuse(fmt::format("the goal '{}' needs a function and a positive bound", check));
  run_.experiment.sweep_rules().goals.push_back(
      {.check = std::move(check), .within = within, .missing = [missing = std::move(missing)] {
         const std::optional<std::string> text = missing();
         return text && text->empty() ? "the goal is not met" : text.value_or("");
       }});
}

void Simulation::allow_lasting_fault_in_sweeps() {
  if (run_.is_setting_up("allow_lasting_fault_in_sweeps"))
    run_.experiment.sweep_rules().tolerates_lasting_fault = true;
}

void Simulation::allow_real(std::string function) { run_.guard.allow(std::move(function)); }

bool Simulation::run() {
  if (!run_.is_setting_up("run")) return false;
  run_.has_run = true;
  const bool passed = run_.run_phases();
  run_.has_ended = true;
  if (!passed) run_.diagnose_clients();
  // The fibers may use variables of the caller.
  for (const auto& host : std::views::reverse(run_.universe().hosts())) host->shut_down();
  return passed && !run_.universe().loop.stopped();
}

void Simulation::fail(std::string check, std::string detail) {
  sim::refuse_in_guest_process();
  run_.experiment.report(
      {.check = std::move(check), .subject = "scenario", .detail = std::move(detail)});
}

sim::Verdict run_seed(const Scenario& scenario, const sim::Config& config) {
  sim::Config exempted = config;
  if (config.at_step) {  // A sweep forks and times its branches there.
    exempted.at_step = [&config](const sim::SweptStep& step) {
      const RealWorldGuard::Exemption exemption;
      std::string fault = config.at_step(step);
      DeathWatch::restart_timers();
      return fault;
    };
  }
  Simulation::Run run(scenario, exempted);
  const DeathWatch watch(
      {.progress =
           [&run] { return run.running_host() != nullptr ? run.universe().loop.event() : 0; },
       .hang_after = scenario.hang_after,
       .report = [&run](Death& death) { report_to_parent(run, death); }});
  Simulation simulation(run);
  scenario.body(simulation);
  if (!run.has_run) run.misuse("the scenario returned without calling run()");
  return run.experiment.verdict();
}

}  // namespace perdure::framework

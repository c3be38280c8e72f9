// The faults that a scenario asks for, beyond those that every simulation gets.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "sim/framework/api/run.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/world/random.h"

namespace perdure::framework {
namespace {

constexpr std::uint64_t further_faults_entity = 0xFA19;
constexpr std::size_t large_sector_bytes = 4096;
constexpr std::uint64_t pauses_per_client_max = 6;
constexpr Duration injected_span_max = std::chrono::hours(24);

Duration whole_microseconds(sim::Nanos time) {
  return std::chrono::floor<std::chrono::microseconds>(Duration(time));
}

void add_opt_in_faults(Simulation::Run& run, const faults::Victims& victims) {
  using enum faults::Kind;
  sim::AddressedRandom random(run.universe().seed(), further_faults_entity);
  const faults::Swarm swarm =
      faults::draw_swarm(random, {.profile = run.experiment.swarm().profile,
                                  .only = std::set{host_down, freeze, flapping_host, disk_refusal,
                                                   distant_host, wrong_clock, small_disk}});
  for (faults::Misfortune& each : draw_schedule(random, swarm, victims, run.scenario.faults_for))
    run.experiment.add_fault(std::move(each));
}

// A pause matters most within an operation, when the client may hold a lease or a lock.
void add_client_pauses(Simulation::Run& run) {
  sim::Dice dice = run.universe().dice("client_pauses");
  if (dice.chance(0.5)) return;
  for (const Simulation::Run::Member& member : run.members) {
    if (member.role != Simulation::Run::Role::client) continue;
    const std::vector<sim::Nanos>& starts = member.operations_at;
    for (std::uint64_t count = dice.below(pauses_per_client_max + 1); count > 0; --count) {
      const sim::Nanos at =
          starts.empty() ? dice.below(sim::nanos(run.scenario.faults_for))
                         : starts[dice.below(starts.size())] +
                               dice.log_between(sim::millisecond / 10, 200 * sim::millisecond);
      const sim::Nanos span = dice.log_between(100 * sim::millisecond, 15 * sim::second);
      run.experiment.add_fault(
          {.at = whole_microseconds(at),
           .fault = faults::Pause{.host = member.name, .lasts = whole_microseconds(span)}});
    }
  }
}

faults::Fault draw_lasting_fault(sim::Dice& dice, const std::string& node) {
  const auto& operations = faults::DiskRefusal::operations;
  switch (dice.below(5)) {
    case 0: return faults::HostDown{.host = node, .lasts = faults::for_ever};
    case 1: return faults::Freeze{.host = node, .lasts = faults::for_ever};
    case 2: return faults::Partition{.side = node, .lasts = faults::for_ever};
    case 3: return faults::DiskStall{.host = node, .lasts = faults::for_ever};
    default:
      return faults::DiskRefusal{
          .host = node,
          .operation = std::string(operations.at(dice.below(operations.size()))),
          .lasts = faults::for_ever};
  }
}

void add_lasting_faults(Simulation::Run& run, std::vector<std::string> nodes) {
  sim::Dice dice = run.universe().dice("lasting_faults");
  if (dice.chance(0.5)) return;
  for (std::uint64_t count = dice.between(1, run.lasting_faults_max); count > 0; --count) {
    std::swap(nodes[dice.below(nodes.size())], nodes.back());
    faults::Fault fault = draw_lasting_fault(dice, nodes.back());
    nodes.pop_back();
    const Duration at = whole_microseconds(dice.below(sim::nanos(run.scenario.faults_for)));
    if (!run.experiment.forbids(kind_of(fault)))
      run.experiment.add_fault({.at = at, .fault = std::move(fault)});
  }
}

std::set<std::string> hosts_with_lasting_faults(const faults::Schedule& schedule) {
  std::set<std::string> hosts;
  for (const faults::Misfortune& each : schedule) {
    if (!lasts_for_ever(each.fault)) continue;
    if (const auto* const partition = std::get_if<faults::Partition>(&each.fault)) {
      for (std::string& name : faults::names_in(partition->side)) hosts.insert(std::move(name));
    } else {  // A fault of a link counts as one host.
      hosts.insert(host_of(each.fault).empty() ? show(each.fault) : host_of(each.fault));
    }
  }
  return hosts;
}

}  // namespace

void Simulation::Run::plan_faults(const faults::Victims& victims) {
  if (has_all_faults) {
    has_large_sectors =
        experiment.extra("limit.large_sectors", experiment.dice("sectors").below(2)) != 0;
    if (experiment.explores()) {
      add_opt_in_faults(*this, victims);
      add_client_pauses(*this);
    }
  }
  if (lasting_faults_max == 0) return;
  if (lasting_faults_max >= victims.nodes.size()) {
    return misuse(fmt::format("allow_lasting_faults({}) would leave none of the {} nodes",
                              lasting_faults_max, victims.nodes.size()));
  }
  if (experiment.explores()) add_lasting_faults(*this, victims.nodes);
  experiment.budget().allow_lasting([faulty = hosts_with_lasting_faults(experiment.named_faults()),
                                     most = lasting_faults_max](std::set<std::string> hosts) {
    hosts.insert(faulty.begin(), faulty.end());
    return hosts.size() <= most;
  });
}

// A wipe replaces the disk, so each start of the node does this.
void Simulation::Run::prepare_disk(sim::Host& host) const {
  if (has_large_sectors) host.disk().set_physical_sector(large_sector_bytes);
  if (file_system == FileSystem::ordered) host.disk().order_names();
}

void Simulation::Run::inject(std::string_view function, const std::vector<std::string>& hosts,
                             bool needs_node, Duration span, faults::Fault fault) {
  if (!has_run || has_ended)
    return misuse(fmt::format("{}() must be called during run(), by a node or a client", function));
  if (span < Duration() || span > injected_span_max)
    return misuse(fmt::format("{}() needs a span from 0 to 24 hours", function));
  if (hosts.empty()) return misuse(fmt::format("{}() needs a host", function));
  for (const std::string& name : hosts) {
    const auto member = std::ranges::find(members, name, &Member::name);
    if (member == members.end() || (needs_node && member->role != Role::node)) {
      return misuse(
          fmt::format("{}(): there is no {} '{}'", function, needs_node ? "node" : "host", name));
    }
  }
  universe().loop.after(0, sim::Life(), sim::Kind::nemesis, 0,
                        [this, fault = std::move(fault)] { experiment.inject(fault); });
}

void Simulation::allow_all_faults() {
  if (run_.is_setting_up("allow_all_faults")) run_.has_all_faults = true;
}

void Simulation::allow_lasting_faults(std::uint32_t nodes) {
  if (run_.is_setting_up("allow_lasting_faults")) run_.lasting_faults_max = nodes;
}

void Simulation::use_file_system(FileSystem file_system) {
  if (run_.is_setting_up("use_file_system")) run_.file_system = file_system;
}

void Simulation::crash(const std::string& node, Duration span) {
  run_.inject("crash", {node}, true, span,
              faults::ProcessCrash{.host = node, .restart_after = span});
}

void Simulation::cut_power(const std::string& node, Duration span) {
  run_.inject("cut_power", {node}, true, span,
              faults::PowerLoss{.host = node, .restart_after = span});
}

void Simulation::pause(const std::string& host, Duration span) {
  run_.inject("pause", {host}, false, span, faults::Pause{.host = host, .lasts = span});
}

void Simulation::partition(const std::vector<std::string>& hosts, Duration span) {
  run_.inject("partition", hosts, false, span,
              faults::Partition{.side = fmt::format("{}", fmt::join(hosts, " ")), .lasts = span});
}

}  // namespace perdure::framework

#include "sim/framework/sweep/sweep.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace perdure::sim {
namespace {

constexpr Nanos poll_interval = 20 * millisecond;
// For so long a procedure may go on beside a lasting fault although it need not finish.
constexpr Nanos time_before_repair = 2 * second;

bool is_permanent(const SecondFault& fault) { return fault.is_lasting() || fault.loses_disk; }

std::vector<std::string> names_of(const std::vector<SecondFault>& faults) {
  std::vector<std::string> names;
  std::ranges::transform(faults, std::back_inserter(names), &SecondFault::name);
  return names;
}

}  // namespace

Sweep::Sweep(Experiment& experiment, const Config& config, std::function<void()> on_branch)
    : experiment_(experiment),
      universe_(experiment.universe()),
      config_(config),
      on_branch_(std::move(on_branch)),
      branch_(config.plan.branch) {
  if (!branch_) return;
  universe_.step_watcher = this;
  universe_.recorder.observe([this](const TraceEvent& event) { names_.logged(event); });
}

void Sweep::begin(Procedure procedure) {
  procedure_ = std::move(procedure);
  // The procedure decides which lasting faults it tolerates.
  experiment_.budget().allow_lasting([](const auto& /*lost_disks*/) { return true; });
  names_.begin_procedure(universe_.loop.now());
  takes_steps_ = true;
  faults_end_at_ = universe_.loop.now();
  ends_from_ = faults_end_at_ + nanos(procedure_.lasts_min);
}

void Sweep::inject(const SecondFault& fault) {
  for (const faults::Fault& each : fault.faults) experiment_.inject(each);
  if (fault.action) fault.action();
  injected_.push_back(fault);
  expect_faults_for(fault.is_lasting() ? Duration() : fault.lasts);
  Nanos& affected_until = affected_until_[fault.host()];
  affected_until = std::max(
      affected_until, fault.is_lasting() ? UINT64_MAX : universe_.loop.now() + nanos(fault.lasts));
  if (procedure_.on_fault) procedure_.on_fault(fault);
}

void Sweep::expect_faults_for(Duration span) {
  faults_end_at_ = std::max(faults_end_at_, universe_.loop.now() + nanos(span));
}

Duration Sweep::repair_time() const { return is_repaired_ ? Duration() : std::chrono::hours(24); }

bool Sweep::is_affected(const std::string& node) const {
  const auto found = affected_until_.find(node);
  return found != affected_until_.end() && universe_.loop.now() < found->second;
}

bool Sweep::has_lasting_fault() const {
  return !is_repaired_ && std::ranges::any_of(injected_, &SecondFault::is_lasting);
}

void Sweep::expect(Nanos at, IoStep step) {
  const bool involves_node = !step.host->helper() || (step.sender && !step.sender->helper());
  if (!involves_node || has_second_fault_) return;
  StepNames::Name name = names_.describe(step, universe_.loop.now());
  if (!takes_steps_) return;
  // A message outlives its sender, and an operation ends with its process.
  const Life owner = step.type == IoStep::Type::message ? Life() : step.host->life();
  universe_.loop.at(at, owner, Kind::nemesis, 0,
                    [this, step = std::move(step), name = std::move(name)] { reach(step, name); });
}

void Sweep::reach(const IoStep& step, const StepNames::Name& name) {
  if (!takes_steps_ || has_second_fault_ || !step.host->up()) return;
  if (step.type == IoStep::Type::message) names_.received(step);
  Plan::Branch here{.step = name.text, .nth = ++occurrences_[name.text]};
  ++steps_;
  if (config_.at_step) {
    here.fault = config_.at_step({.number = steps_,
                                  .at = universe_.loop.now(),
                                  .description = name.text,
                                  .is_routine = name.is_routine,
                                  .faults = [&] { return names_of(faults_at(step)); }});
  } else if (branch_->step.empty() ? branch_->nth == steps_
                                   : branch_->step == here.step && branch_->nth == here.nth) {
    here.fault = branch_->fault;
  }
  if (here.fault.empty()) return;
  // After a reseed, the second fault is as uncertain as the scheduled faults that have not begun.
  if (universe_.salt() != 0 && universe_.dice("reseed.second_fault").chance(0.5)) return;
  take_branch(step, std::move(here));
}

std::vector<SecondFault> Sweep::faults_at(const IoStep& step) const {
  std::vector<SecondFault> all = second_faults_at(universe_, step, procedure_.nodes);
  if (procedure_.adjust_faults) procedure_.adjust_faults(step, all);
  std::vector<SecondFault> earlier;
  std::ranges::copy_if(injected_, std::back_inserter(earlier), is_permanent);
  const auto is_forbidden = [this](const faults::Fault& fault) {
    return config_.plan.rules.forbid.contains(kind_of(fault));
  };
  std::erase_if(all, [&](const SecondFault& fault) {
    if (std::ranges::any_of(fault.faults, is_forbidden)) return true;
    if (!is_permanent(fault)) return false;
    std::vector<SecondFault> permanent = earlier;
    permanent.push_back(fault);
    return !procedure_.tolerates || !procedure_.tolerates(permanent);
  });
  return all;
}

void Sweep::take_branch(const IoStep& step, Plan::Branch branch) {
  const std::vector<SecondFault> possible = faults_at(step);
  const auto fault = std::ranges::find(possible, branch.fault, &SecondFault::name);
  if (fault == possible.end()) {
    return experiment_.report(
        {.check = "harness.plan",
         .subject = "branch",
         .detail = fmt::format("the step '{}' has no fault '{}'; use one of: {}", branch.step,
                               branch.fault, fmt::join(names_of(possible), " "))});
  }
  has_second_fault_ = true;
  branch_ = std::move(branch);
  on_branch_();
  universe_.recorder.tell_fault(
      step.host->life(), "second fault",
      fmt::format("second fault {} at the step '{}'", branch_->fault, branch_->step), 0);
  inject(*fault);
}

bool Sweep::run() {
  bool passed = meets_goals();
  takes_steps_ = false;
  if (passed && branch_ && !branch_->fault.empty() && !has_second_fault_ && universe_.salt() == 0) {
    const std::string step =
        branch_->step.empty() ? fmt::format("step {}", branch_->nth)
                              : fmt::format("occurrence {} of '{}'", branch_->nth, branch_->step);
    experiment_.report({.check = "harness.plan",
                        .subject = "branch",
                        .detail = fmt::format("the run has {} steps, and {} is not among them; "
                                              "`sweep --list-steps` prints them",
                                              steps_, step)});
    return false;
  }
  if (passed && has_lasting_fault()) {
    is_repaired_ = true;
    affected_until_.clear();
    experiment_.end_faults();
    expect_faults_for(Duration());
    passed = meets_goals();
  }
  for (const auto& [check, wait] : longest_waits_)
    universe_.recorder.count("sweep.wait_ms." + check, wait / millisecond);
  return passed;
}

// A second fault may come during any interval, and moves `faults_end_at_`.
bool Sweep::meets_goals() {
  Loop& loop = universe_.loop;
  std::vector<Nanos> last_met(procedure_.goals.size());
  for (bool are_met = false; !are_met || loop.now() < ends_from_;) {
    loop.run(loop.now() + poll_interval);
    if (loop.stopped()) return false;
    are_met = loop.now() >= faults_end_at_;
    if (!are_met) continue;
    for (std::size_t i = 0; i < last_met.size(); ++i) {
      const Goal& goal = procedure_.goals[i];
      const std::string missing = goal.missing(faults_end_at_);
      if (missing.empty()) last_met[i] = loop.now();
      const Nanos waited = loop.now() - std::max(last_met[i], faults_end_at_);
      if (goal.waits_for_repair && has_lasting_fault()) {
        are_met = are_met && (missing.empty() || loop.now() - faults_end_at_ > time_before_repair);
        continue;
      }
      are_met = are_met && missing.empty();
      longest_waits_[goal.check] = std::max(longest_waits_[goal.check], waited);
      if (waited > nanos(goal.bound())) fail_goal(goal, missing, waited);
    }
  }
  return !loop.stopped();
}

void Sweep::fail_goal(const Goal& goal, const std::string& missing, Nanos waited) {
  std::vector<SecondFault> lasting;
  if (!is_repaired_)
    std::ranges::copy_if(injected_, std::back_inserter(lasting), &SecondFault::is_lasting);
  experiment_.report(
      {.check = goal.check,
       .subject = "bound",
       .detail = fmt::format(
           "{}, and that has been so for {} ms; the bound is {}\n{}", missing, waited / millisecond,
           faults::show(goal.bound()),
           lasting.empty() ? std::string("no fault is active")
                           : fmt::format("the system should tolerate what is still active: {}",
                                         fmt::join(names_of(lasting), ", ")))});
}

}  // namespace perdure::sim

#include "sim/tools/service_test/triage.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/framework/shrink/shrink.h"
#include "sim/tools/service_test/operator.h"
#include "sim/tools/service_test/schedule.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

// Campaigns do not use these seeds, so their own ctx.rand values are new to the endpoint.
constexpr std::uint64_t first_calibration_seed = 0, second_calibration_seed = 1'000'000'000;

// Such a failure is a bug whatever happened before, and whichever calls led to it.
bool is_self_evident(const Recording& failure) {
  const std::string& check = failure.result.check;
  return check == "journal-mismatch" || check == "upgrade-mismatch" || check == "deadlock";
}

// Every run that is accepted is a real one, so the result replays even if the handler is random.
class Reduction {
 public:
  Reduction(Runner& runner, Recording failure, const ShrinkBudget& budget)
      : runner_(runner),
        best_(std::move(failure)),
        deadline_(std::chrono::steady_clock::now() + budget.time),
        runs_left_(budget.runs) {}

  Recording run() {
    if (Plan plan = current(); plan.settings.erase(std::string(restart_setting)) > 0)
      still_fails(plan);
    Plan bare = current();
    bare.misfortunes.clear();
    bare.mishaps->clear();
    if (faults_text(best_) != "no faults" && !still_fails(bare)) {
      reduce<faults::Misfortune>(current().misfortunes,
                                 [](Plan& plan, const auto& kept) { plan.misfortunes = kept; });
      reduce<faults::Mishap>(best_.point_faults,
                             [](Plan& plan, const auto& kept) { plan.mishaps = kept; });
    }
    // A check counts on the calls, and an upgrade is meant to report all that it breaks.
    if (is_self_evident(best_) && best_.result.check != "upgrade-mismatch") drop_calls();
    return std::move(best_);
  }

 private:
  Plan current() const {
    Plan plan = best_.schedule;
    plan.mishaps = best_.point_faults;
    return plan;
  }

  bool still_fails(const Plan& candidate) {
    if (runs_left_ == 0 || std::chrono::steady_clock::now() > deadline_) return false;
    --runs_left_;
    auto attempt = runner_.run(candidate);
    if (!attempt) runs_left_ = 0;  // the endpoint broke; the failure so far still stands
    if (!attempt || !attempt->fails_like(best_)) return false;
    best_ = std::move(*attempt);
    return true;
  }

  template <class Item>
  void reduce(std::vector<Item> items,
              const std::function<void(Plan&, const std::vector<Item>&)>& keep_only) {
    minimal<Item>(std::move(items), [&](const std::vector<Item>& kept) {
      Plan candidate = current();
      keep_only(candidate, kept);
      return still_fails(candidate);
    });
  }

  void drop_calls() {
    const std::vector<std::string> all = step_tokens(best_.workload);
    const auto all_but = [&all](const std::vector<std::string>& some) {
      std::vector<std::string> rest = all;
      std::erase_if(rest,
                    [&](const std::string& each) { return std::ranges::count(some, each) > 0; });
      return rest;
    };
    reduce<std::string>(all_but(best_.schedule.skipped),
                        [&](Plan& plan, const auto& kept) { plan.skipped = all_but(kept); });
  }

  Runner& runner_;
  Recording best_;
  const std::chrono::steady_clock::time_point deadline_;
  std::uint64_t runs_left_;
};

}  // namespace

Result<Recording> Triage::calibrate() {
  TRY(first, runner_.run(schedule_without_faults(first_calibration_seed)));
  if (!first.passed()) return std::move(first);
  control_ = first.schedule;
  TRY(second, runner_.run(schedule_without_faults(second_calibration_seed)));
  if (!second.passed()) {
    TRY(confirmed, confirm(std::move(second)));
    second = std::move(confirmed);
  }
  if (second.passed()) return std::move(first);
  TRY(clean, endpoint_is_clean(second));
  if (clean) return std::move(second);
  return fail(Code::failed,
              fmt::format("the endpoint keeps state from one run to the next: a run without faults "
                          "passed at first, and now fails with\n  {}\n"
                          "Reset that state in a handler given as --setup{}.",
                          second.result.detail.substr(0, second.result.detail.find('\n')),
                          runner_.endpoint().can_restart()
                              ? ""
                              : ", or use --run, which can restart the endpoint"));
}

Result<Recording> Triage::discount_restart(Recording failure) {
  Plan schedule = failure.schedule;
  if (is_self_evident(failure) || schedule.settings.erase(std::string(restart_setting)) == 0)
    return failure;
  TRY(again, runner_.run(schedule));
  if (again.passed() && !std::exchange(has_discounted_, true)) {
    notify_(fmt::format(
        "Seed {} fails ({}) only if the service restarts, which also empties its fakes. "
        "To count such seeds as failures, pass --restarts strict.",
        failure.result.seed, failure.result.check));
  }
  return std::move(again);
}

Result<Recording> Triage::confirm(Recording failure) {
  if (is_self_evident(failure) || runner_.isolated() || !runner_.endpoint().can_restart()) {
    return failure;
  }
  runner_.isolate(true);
  TRY(fresh, runner_.run(failure.schedule));
  if (fresh.passed()) {
    always_isolated_ = true;
    notify_(
        "A run failed only after earlier ones, so the endpoint now restarts before each run. "
        "Resetting its state with --setup is faster.");
  }
  return std::move(fresh);
}

Result<void> Triage::resume() {
  if (always_isolated_ || !runner_.isolated()) return {};
  runner_.isolate(false);
  return runner_.restart();
}

Result<bool> Triage::control_passes() {
  TRY(control, runner_.run(control_.value()));
  return control.passed();
}

Result<bool> Triage::endpoint_is_clean(const Recording& failure) {
  if (is_self_evident(failure) || !control_) return true;
  return control_passes();
}

Result<Recording> Triage::shrink(Recording failure, const ShrinkBudget& budget) {
  const bool may_isolate = !is_self_evident(failure) && runner_.endpoint().can_restart();
  // Restarts are slow, and needless if the setup handler resets all state.
  if (may_isolate && !always_isolated_ && !runner_.workload().setup.empty()) {
    runner_.isolate(false);
    Recording small = Reduction(runner_, failure, budget).run();
    TRY(clean, endpoint_is_clean(small));
    runner_.isolate(true);
    if (clean) return small;
  }
  if (may_isolate) runner_.isolate(true);
  Recording small = Reduction(runner_, failure, budget).run();
  // A candidate that failed may have left state behind, and made the later ones fail.
  TRY(clean, endpoint_is_clean(small));
  return clean ? std::move(small) : std::move(failure);
}

std::string faults_text(const Recording& recording) {
  const auto cancellations = static_cast<std::size_t>(
      std::ranges::count(recording.point_faults, cancel_fault, &faults::Mishap::kind));
  std::vector<std::string> parts;
  const auto add = [&parts](std::size_t count, std::string_view noun) {
    if (count > 0) parts.push_back(counted(count, noun));
  };
  add(recording.schedule.misfortunes.size(), "cluster fault");
  add(recording.point_faults.size() - cancellations, "cut or delayed response");
  add(cancellations, "cancellation");
  add(recording.result.marks.count(std::string(restart_mark)), "service restart");
  return parts.empty() ? "no faults" : fmt::format("{}", fmt::join(parts, " and "));
}

}  // namespace perdure::sim::service_test

// sim/framework/scenario.h
//
// What a seed runs.  A scenario is a pure function from a seed (and a Config, which
// says how closely to look) to a Verdict; the same seed gives the same verdict and the
// same digest, whoever runs it.
//
//     draw ──► build ──► chaos, judged on-line ──► heal ──► must finish ──► judge the end
//
// What is drawn, and what a file says instead, is a Plan (plan.h).
//
// Safety is checked all the time, liveness only after the heal, with a deadline.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "faults/swarm.h"
#include "sim/framework/budget.h"
#include "sim/framework/nemesis.h"
#include "sim/framework/plan.h"
#include "sim/framework/triggers.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

class Choices;
class Sweep;
struct SweptStep;

struct Config {
  std::uint64_t seed = 0;
  trace::Story* story = nullptr;     // everything that happens is written down here
  std::uint64_t break_at_event = 0;  // 0: nowhere
  std::function<void(const Loop&)> break_reached;
  std::string* history = nullptr;        // what clients did, as JSON lines (check/history_export.h)
  std::uint64_t folds_max = UINT64_MAX;  // of the digest; the run stops there
  std::optional<faults::Schedule> schedule;  // instead of the one the seed draws
  std::set<faults::Kind> forbidden;          // on top of the scenario's own
  Plan plan;                                 // what a file says; empty: all by chance
  bool keep_plan = false;                    // Verdict::plan is wanted
  std::function<void(const Plan&)> planned;  // told once, before the chaos
  std::optional<Nanos> reseed_at;            // from then on all is drawn anew, from ...
  std::uint64_t reseed_salt = 0;             // ... this
  std::optional<Variant> variant;            // of `seed`; run() sets it
  // Chooses the branch instead of the plan: it returns a second fault for that step, or nothing.
  std::function<std::string(const SweptStep&)> at_step = {};
};

// What a sweep checks in a scenario that has no procedure of its own.
struct SweepRules {
  struct Goal {
    std::string check;
    Duration within = {};
    std::function<std::string()> missing;  // empty: the goal is met
  };
  std::vector<Goal> goals;
  bool tolerates_lasting_fault = false;  // one dead node, or one broken link
};

struct Verdict {
  std::optional<Finding> finding;  // none: passed
  std::string digest;
  std::vector<Digest::Value> digest_blocks;
  std::uint64_t events = 0;
  Nanos time = 0;
  std::string drawn;  // profile, faults, weather: one line
  Recorder::Marks marks;
  std::optional<Plan> plan;                      // as it was run, with nothing left to chance
  std::map<std::string, std::uint64_t> choices;  // that were left to chance: world/choices.h
  bool passed() const { return !finding; }
  bool harness() const { return finding && finding->check.starts_with("harness."); }
};

struct Scenario {
  std::string_view name;   // letters, digits, '_'
  std::string_view story;  // one sentence
  Verdict (*run)(const Config&);
  // Has a bug on purpose, which `check` must find: an exam of this simulator, run by
  // doctor and by tests, never by default.
  std::string_view must_find = {};
};

std::span<const Scenario> scenarios();  // system.h
// Puts a program's own in front of them; before anything else is asked.
void add_scenarios(std::vector<Scenario> own);
const Scenario* find_scenario(std::string_view name);

// Stands for servers of every kind.  Which one a seed runs follows from its number alone, so
// that a range of seeds may be split over machines.
inline constexpr std::string_view every_server = "servers";
std::string scenario_of_seed(const std::string& name, std::uint64_t seed);  // others stay
// How many seeds of every_server run this scenario, in each period of the sum of all shares.
std::uint64_t share_of_seeds(std::string_view scenario);
// When nobody names one: the first of a program's own, else every_server.
std::string_view default_scenario();

// Runs what a plan says, of which config.seed decides the rest.
Verdict run(const Plan& plan, Config config);

// The frame of a scenario: draws its faults, keeps its universe, times its phases.
class Experiment {
 public:
  explicit Experiment(const Config& config, const std::set<faults::Kind>& forbidden = {});

  Universe& universe() { return *universe_; }
  const faults::Swarm& swarm() const { return swarm_; }
  // Draws for the scenario itself: sizes, rates, how many.
  Dice dice(std::string_view stream) const;
  Choices& choices() const { return *choices_; }  // The first draws of each dice() are among them.
  // What the plan says of this, or else what was drawn.  Every number that a scenario
  // chooses goes through here, so that a file can choose it.
  std::uint64_t setting(std::string_view name, std::uint64_t drawn);
  // As setting(). A drawn value is moved into the range, and a given one outside it is an error.
  std::uint32_t setting_within(std::string_view name, std::uint64_t drawn, std::uint32_t least,
                               std::uint32_t most);
  std::chrono::milliseconds setting_ms(std::string_view name,
                                       Duration drawn);  // the name ends in _ms
  bool skipped(std::string_view token) const;            // an operation that the plan leaves out
  // As setting(), for Plan::application.
  const std::string& application(std::string drawn);
  // True if a built-in scenario searches for bugs.  A scenario file describes one situation, so it
  // gets none of the extra faults and workloads unless it asks for them.
  bool explores() const;
  // A setting that is 0 unless the run explores or the plan names it.
  std::uint64_t extra(std::string_view name, std::uint64_t drawn) {
    return setting(name, explores() ? drawn : 0);
  }
  // The same for a setting that stands for faults. A schedule lists those instead of it.
  std::uint64_t alias(std::string_view name, std::uint64_t drawn);
  // Adds to what chaos() draws, unless the run explores and that kind is forbidden.
  void add_fault(faults::Misfortune fault);
  faults::Schedule named_faults() const;        // those, and then the plan's
  FaultHooks& fault_hooks() { return hooks_; }  // until chaos()
  // For servers, before they start: if the run explores, it may hold calls, and chaos() adds
  // faults at the triggers up to that kind.
  void explore_races(Trigger::Where servers);
  // What may be lost for good; a scenario with copies of something says so here.
  Budget& budget() { return budget_; }

  // Before the chaos: nothing small goes wrong, so that what is awaited can be promised; or
  // everything again as it was drawn.
  void have_fair_weather(bool fair);
  // Everything that happens to these, in the next `lasts`.  False: something was found.
  bool chaos(const faults::Victims& victims, Duration lasts);
  // Instead of chaos(), for a scenario that runs a procedure through sweep(). Returns at once.
  bool begin_faults(const faults::Victims& victims, Duration lasts = {});
  Sweep& sweep();
  SweepRules& sweep_rules() { return sweep_rules_; }
  bool forbids(faults::Kind kind) const { return forbidden_.contains(kind); }
  // Ends all faults that do not last for ever, as heal() does first. An event may call it while
  // chaos() runs.
  void end_faults();
  // Adds a fault now, which end_faults() ends at the latest. Between events, once chaos() has
  // begun.
  void inject(const faults::Fault& fault);
  // Fair weather; runs until done(), for `within` and as long again as the most that a clock was
  // ever ahead.  Else a finding: liveness.stuck.
  bool heal(Duration within, const std::function<bool()>& done);
  void report(Finding finding) { universe_->loop.report(std::move(finding)); }
  // verdict() calls it for a finding, to which it adds Finding::context and Finding::stuck.
  void add_diagnosis(std::function<void(Finding&)> diagnose) {
    diagnoses_.push_back(std::move(diagnose));
  }
  // The first node that the finding's first line names, or nothing. It is the default for `stuck`.
  std::string first_node_in(const Finding& finding) const;
  Verdict verdict() const;

 private:
  void diagnose(Finding& finding) const;
  Plan resolved(bool with_mishaps) const;
  faults::Schedule draw_triggered(const faults::Victims& victims) const;

  const Config& config_;
  const std::shared_ptr<Choices> choices_;
  faults::Swarm swarm_;
  std::optional<Error> mistake_;  // in the plan
  Settings asked_;                // every setting that somebody asked for
  std::optional<std::string> application_;
  Budget budget_;
  // These two outlive the fibers, whose last calls they may see.
  std::shared_ptr<Sweep> sweep_;
  std::vector<std::function<void(Finding&)>> diagnoses_;
  std::unique_ptr<Universe> universe_;
  std::unique_ptr<Nemesis> nemesis_;
  faults::Weather weather_;  // at the beginning
  std::set<faults::Kind> forbidden_;
  std::optional<Trigger::Where> triggers_;
  std::set<std::string, std::less<>> aliases_;
  faults::Schedule added_;
  FaultHooks hooks_;
  SweepRules sweep_rules_;
};

}  // namespace perdure::sim

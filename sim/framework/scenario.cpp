#include "sim/framework/scenario.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <sstream>
#include <utility>

#include "engine/base/check.h"
#include "sim/framework/focus.h"
#include "sim/framework/old_names.h"
#include "sim/framework/sweep/fault_phase.h"
#include "sim/framework/sweep/sweep.h"
#include "sim/framework/system.h"
#include "sim/framework/world/choices.h"
#include "sim/framework/world/knobs.h"
#include "sim/framework/world/random.h"

namespace perdure::sim {

namespace {

constexpr std::uint64_t faults_entity = 0xFA17;
constexpr std::size_t mishaps_kept = 100'000;
constexpr std::string_view choice_prefix = "choice.";  // of a setting that forces a choice

// The first draw of each stream is a choice: whether a fault is in, and how strong or frequent.
class FaultRandom final : public io::Random {
 public:
  FaultRandom(std::uint64_t seed, std::uint64_t entity, Choices& choices, std::string_view prefix)
      : random_(seed, entity), choices_(choices), prefix_(prefix) {}

  std::uint64_t draw(std::string_view stream) override {
    const std::uint64_t drawn = random_.draw(stream);
    if (!begun_.emplace(stream).second) return drawn;
    if (!stream.starts_with("swarm."))
      return choices_.stream(fmt::format("{}.{}", prefix_, stream)).decide(0, drawn);
    return decide_low_bits(choices_.stream(stream), drawn, stream == "swarm.profile" ? 0 : 1);
  }

 private:
  AddressedRandom random_;
  Choices& choices_;
  const std::string_view prefix_;
  std::set<std::string> begun_;
};

const std::vector<FocusTarget>& focus_targets() {
  static const auto targets = parse_focus_table(system_under_test().focus_table).value();
  return targets;
}

faults::SwarmRules rules_of(const Config& config, const std::set<faults::Kind>& forbidden) {
  faults::SwarmRules rules = config.plan.rules;
  rules.forbid.insert(forbidden.begin(), forbidden.end());
  rules.forbid.insert(config.forbidden.begin(), config.forbidden.end());
  return rules;
}

// As "triggers.MARK": how often each was reached since `before`, so that a fault could strike
// there.
void count_triggers(Recorder& recorder, const Recorder::Marks& before) {
  for (const Trigger& trigger : triggers()) {
    const auto earlier = before.find(trigger.mark);
    const std::uint64_t hits =
        recorder.hits(trigger.mark) - (earlier == before.end() ? 0 : earlier->second);
    if (hits > 0) recorder.count(fmt::format("triggers.{}", trigger.mark), hits);
  }
}

bool is_built_in(const Plan& plan) {
  return !plan.no_chance &&
         (plan.name.empty() || plan.name == plan.kind || plan.name == every_server);
}

}  // namespace

const Scenario* find_scenario(std::string_view name) {
  for (const Scenario& scenario : scenarios()) {
    if (scenario.name == name) return &scenario;
  }
  return nullptr;
}

Verdict run(const Plan& plan, Config config) {
  if (plan.seed) config.seed = *plan.seed;
  if (is_built_in(plan)) config.variant = Variant::of_seed(config.seed);
  if (config.variant) config.seed = config.variant->base;
  config.plan = settle(plan, config.seed);
  config.plan.kind = scenario_of_seed(plan.kind, config.seed);
  const Scenario* scenario = find_scenario(config.plan.kind);
  CHECK(scenario != nullptr);
  const Focus focus =
      is_built_in(plan) ? draw_focus(focus_targets(), scenario->name, config.seed) : Focus();
  for (const auto& [choice, position] : focus.choices)
    config.plan.settings.try_emplace(std::string(choice_prefix) + choice, position);
  Verdict verdict = scenario->run(config);
  for (const std::string& mark : focus.marks) verdict.marks["focus." + mark] = 1;
  if (!focus.marks.empty())
    verdict.drawn = fmt::format("focus on {}; {}", fmt::join(focus.marks, " "), verdict.drawn);
  return verdict;
}

Experiment::Experiment(const Config& config, const std::set<faults::Kind>& forbidden)
    : config_(config),
      choices_(std::make_shared<Choices>()),
      forbidden_(rules_of(config, forbidden).forbid) {
  for (const auto& [name, position] : config.plan.settings) {
    if (!name.starts_with(choice_prefix)) continue;
    asked_.emplace(name, position);
    if (auto forced = choices_->force(name.substr(choice_prefix.size()), position); !forced)
      mistake_ = forced.error();
  }
  FaultRandom random(config.seed, faults_entity, *choices_, "rate");
  if (!config.plan.no_chance) {
    swarm_ = faults::draw_swarm(random, rules_of(config, forbidden));
    weather_ = faults::draw_weather(random, swarm_);
  }
  if (auto applied = apply(config.plan, weather_); !applied) mistake_ = applied.error();
  // What the plan brings is in as well, for whoever asks what to expect.
  for (const auto& each : config.plan.misfortunes) swarm_.kinds.insert(kind_of(each.fault));
  if (weather_.wall_offset.count() > 0) swarm_.kinds.insert(faults::Kind::clock_offset);
  const SystemUnderTest& system = system_under_test();
  const std::uint64_t tables =
      decide_low_bits(choices_->stream("tables"), draw(config.seed, "tables", 0, 0), 2);
  universe_ = std::make_unique<Universe>(UniverseOptions{
      .seed = config.seed,
      .weather = weather_,
      .limits = {},
      .http_over_streams = system.http != nullptr ? config.plan.framed_http : false,
      .pick = config.plan.pick,
      .rocks = system.table_engine != nullptr && setting("limit.rocksdb", tables % 4 == 0) != 0});
  universe_->choices = choices_.get();
  if (config.plan.mishaps) universe_->mishaps.only(*config.plan.mishaps);
  if (config.keep_plan) universe_->mishaps.keep(mishaps_kept);
  universe_->loop.stop_after(config.folds_max);
  if (config.story != nullptr) {
    universe_->recorder.tell_into(config.story);
    universe_->mishaps.on_listed([this](const faults::Mishap& fault) {
      universe_->recorder.tell_fault(Life(), faults::entry(fault.kind).name, show(fault), 0);
    });
  }
  if (system.frame_namer != nullptr) universe_->name_frame = system.frame_namer();
  if (config.plan.branch) (void)sweep();  // It learns the routine steps from the start.
  if (config.reseed_at) {
    universe_->loop.at(*config.reseed_at, Life(), Kind::nemesis, 0,
                       [this] { universe_->reseed(config_.reseed_salt); });
  }
  if (config.break_at_event > 0) {
    const Loop& loop = universe_->loop;
    universe_->loop.break_at(config.break_at_event,
                             [&loop, told = config.break_reached] { told(loop); });
  }
}

Dice Experiment::dice(std::string_view stream) const {
  return universe_->dice(stream).chosen_by(choices_->stream(stream), choices_per_stream);
}

std::uint64_t Experiment::setting(std::string_view name, std::uint64_t drawn) {
  const auto found = config_.plan.settings.find(name);
  const std::uint64_t value = found == config_.plan.settings.end() ? drawn : found->second;
  asked_.insert_or_assign(std::string(name), value);
  return value;
}

std::uint32_t Experiment::setting_within(std::string_view name, std::uint64_t drawn,
                                         std::uint32_t least, std::uint32_t most) {
  const std::uint64_t value = setting(name, std::clamp<std::uint64_t>(drawn, least, most));
  if ((value < least || value > most) && !mistake_) {
    mistake_ = Error{Code::invalid, fmt::format("{} is {}, but scenario {} needs {} to {} here",
                                                name, value, config_.plan.kind, least, most)};
  }
  return static_cast<std::uint32_t>(std::clamp<std::uint64_t>(value, least, most));
}

std::chrono::milliseconds Experiment::setting_ms(std::string_view name, Duration drawn) {
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(drawn).count();
  return std::chrono::milliseconds(setting(name, static_cast<std::uint64_t>(ms)));
}

std::uint64_t Experiment::alias(std::string_view name, std::uint64_t drawn) {
  aliases_.emplace(name);
  return extra(name, drawn);
}

void Experiment::add_fault(faults::Misfortune fault) {
  CHECK(nemesis_ == nullptr);
  // A given schedule replaces the drawn faults, but not those around which a scenario has phases.
  const bool is_replaced =
      config_.schedule && fault.on_mark != faults::at_rest && !lasts_for_ever(fault.fault);
  if (explores() && (is_replaced || forbidden_.contains(kind_of(fault.fault)))) return;
  added_.push_back(std::move(fault));
}

faults::Schedule Experiment::named_faults() const {
  faults::Schedule named = added_;
  std::ranges::copy(config_.plan.misfortunes, std::back_inserter(named));
  return named;
}

bool Experiment::skipped(std::string_view token) const {
  return std::ranges::find(config_.plan.skipped, token) != config_.plan.skipped.end();
}

const std::string& Experiment::application(std::string drawn) {
  return application_.emplace(config_.plan.application.value_or(std::move(drawn)));
}

bool Experiment::explores() const { return is_built_in(config_.plan); }

void Experiment::explore_races(Trigger::Where servers) {
  Dice drawn = dice("races");
  if (system_under_test().http != nullptr) {
    universe_->narrow_connections = extra("limit.narrow_connections", drawn.below(3)) != 0;
  }
  draw_knobs(config_.seed, extra("limit.small_knobs_percent", 30 * dice("knobs").below(3)),
             choices_.get());
  universe_->held_fibers_percent = extra("limit.held_fibers_percent", 25 * dice("fibers").below(2));
  const std::uint64_t failing = dice("failing_sites").below(3);
  universe_->failing_sites_percent = extra("limit.failing_sites_percent", 5 * failing * failing);
  if (!explores()) return;
  triggers_ = servers;
  if (forbidden_.contains(faults::Kind::code_sites) || drawn.below(3) == 0) return;
  weather_.held_calls = universe_->weather.held_calls = drawn.below(2) == 0 ? 0.1 : 0.3;
}

faults::Schedule Experiment::draw_triggered(const faults::Victims& victims) const {
  faults::Schedule schedule;
  if (!triggers_) return schedule;
  const auto add = [&](Dice& from, const Trigger& trigger, std::uint64_t nth) {
    std::ranges::move(draw_fault_at(from, trigger.mark, nth, victims.nodes, forbidden_),
                      std::back_inserter(schedule));
  };
  // One run in four has none, because a failover also repairs what a bug has left undone.
  Dice drawn = dice("triggers");
  const double chance = 0.08 * static_cast<double>(drawn.below(4));
  for (const Trigger& trigger : triggers()) {
    // Each probe has its own draws, so that a new one leaves the faults at the others unchanged.
    const bool is_probe = trigger.mark.starts_with("probe.");
    Dice own = universe_->dice(trigger.mark);
    Dice& from = is_probe ? own : drawn;
    from.chosen_by(choices_->stream(fmt::format("trigger.{}", trigger.mark)), 1);
    if (trigger.where > *triggers_ || !from.chance(is_probe ? chance / 2 : chance)) continue;
    add(from, trigger, from.between(1, trigger.nth_max));
  }
  if (const std::optional<Variant>& variant = config_.variant) {
    const Trigger& trigger = triggers()[variant->trigger];
    Dice own = universe_->dice("triggers.variant", variant->seed());
    add(own, trigger, 1);
    add(own, trigger, own.between(2, trigger.nth_max + 1));
  }
  return schedule;
}

Sweep& Experiment::sweep() {
  if (sweep_) return *sweep_;
  sweep_ = std::make_shared<Sweep>(*this, config_, [this] {
    if (config_.planned) config_.planned(resolved(/*with_mishaps=*/false));
  });
  return *sweep_;
}

bool Experiment::chaos(const faults::Victims& victims, Duration lasts) {
  if (universe_->loop.stopped()) return false;
  lasts = setting_ms("time.chaos_ms", lasts);
  if (config_.plan.branch && !config_.plan.seed && named_faults().empty()) {
    added_ = draw_first_fault(universe_->dice("sweep.first_fault"), victims.nodes, lasts);
    std::erase_if(added_, [this](const auto& each) { return forbids(kind_of(each.fault)); });
  }
  if (!begin_faults(victims, lasts)) return false;
  if (config_.plan.branch)
    return sweep_fault_phase(*this, victims.nodes, nemesis_->schedule(), lasts);
  const Recorder::Marks before = universe_->recorder.marks();
  universe_->loop.run(universe_->loop.now() + nanos(lasts));
  if (triggers_) count_triggers(universe_->recorder, before);
  return !universe_->loop.stopped();
}

bool Experiment::begin_faults(const faults::Victims& victims, Duration lasts) {
  CHECK(nemesis_ == nullptr);
  if (universe_->loop.stopped()) return false;
  for (const auto& [name, value] : config_.plan.settings) {
    const bool asked = asked_.contains(name);
    if (!asked)
      mistake_ = Error{
          Code::invalid,
          fmt::format(
              "scenario {0} has no setting '{1}'; `expand {0}` prints the settings that it has",
              config_.plan.kind, current_setting_name(name))};
  }
  if (mistake_) {
    report({.check = "harness.plan", .subject = "file", .detail = mistake_->detail});
    return false;
  }
  FaultRandom random(config_.seed, faults_entity + 1, *choices_, "schedule");
  faults::Schedule schedule;
  if (config_.schedule) {
    schedule = *config_.schedule;
  } else if (!config_.plan.no_chance) {
    schedule = faults::draw_schedule(random, swarm_, victims, lasts);
    std::ranges::move(draw_triggered(victims), std::back_inserter(schedule));
  }
  std::ranges::move(named_faults(), std::back_inserter(schedule));
  if (sweep_ && !hooks_.repaired_after)
    hooks_.repaired_after = [this](const faults::Fault&) { return sweep_->repair_time(); };
  nemesis_ = std::make_unique<Nemesis>(*universe_, budget_, std::move(schedule));
  if (const Result<void> prepared = nemesis_->prepare(hooks_); !prepared) {
    report({.check = "harness.plan", .subject = "file", .detail = prepared.error().detail});
    return false;
  }
  if (config_.planned) config_.planned(resolved(/*with_mishaps=*/false));
  for (const faults::Misfortune& misfortune : nemesis_->schedule()) {
    if (config_.story != nullptr) universe_->recorder.tell_schedule(show(misfortune));
  }
  universe_->recorder.forget_warnings();  // Those of the start explain nothing that follows.
  nemesis_->begin();
  return true;
}

void Experiment::have_fair_weather(bool fair) {
  if (fair) return universe_->calm();
  universe_->weather = weather_;
}

void Experiment::end_faults() {
  if (nemesis_) nemesis_->heal();
}

void Experiment::inject(const faults::Fault& fault) {
  CHECK(nemesis_ != nullptr);
  nemesis_->inject(fault);
}

bool Experiment::heal(Duration within, const std::function<bool()>& done) {
  if (universe_->loop.stopped()) return false;
  end_faults();
  // A clock that was ahead has made timers that are due so much later.
  Duration ahead = {};
  for (const auto& host : universe_->hosts()) ahead = std::max(ahead, host->clocks().most_ahead());
  within += ahead;
  if (universe_->run_until(universe_->loop.now() + nanos(within), done)) return true;
  // Before chaos(), background faults are still on.  Progress is owed only without them.
  if (!nemesis_ && !universe_->loop.stopped() && !what_is_unfair(universe_->weather).empty()) {
    universe_->recorder.count("probe.harness.waited_without_faults", 1);
    const faults::Weather faulty = std::exchange(universe_->weather, {});
    const bool finished = universe_->run_until(universe_->loop.now() + nanos(within), done);
    universe_->weather = faulty;
    if (finished) return true;
  }
  if (!universe_->loop.stopped()) {
    report({.check = "liveness.stuck",
            .subject = "heal",
            .detail = fmt::format("the workload had not finished {:g} s after the faults stopped\n"
                                  "{}{}",
                                  std::chrono::duration<double>(within).count(), budget_.explain(),
                                  universe_->waiting())});
  }
  return false;
}

Plan Experiment::resolved(bool with_mishaps) const {
  Plan plan = config_.plan;
  plan.seed = config_.seed;
  plan.settings = asked_;
  for (const std::string& name : aliases_) plan.settings.erase(name);
  plan.application = application_;
  plan.pick = universe_->pick();
  if (system_under_test().http != nullptr) plan.framed_http = universe_->http_over_streams();
  plan.no_chance = true;
  plan.rules = {};
  if (sweep_) plan.branch = sweep_->branch();
  plan.weather = what_is_unfair(weather_);
  plan.misfortunes = nemesis_ != nullptr ? nemesis_->schedule() : named_faults();
  if (with_mishaps && universe_->mishaps.happened().size() < mishaps_kept) {
    plan.mishaps = universe_->mishaps.happened();
  }
  return plan;
}

std::string Experiment::first_node_in(const Finding& finding) const {
  std::istringstream words(finding.detail.substr(0, finding.detail.find('\n')));
  for (std::string word; words >> word;) {
    word.erase(word.find_last_not_of(",.:;") + 1);
    const Host* const host = universe_->find_host(word);
    if (host != nullptr && !host->helper()) return word;
  }
  return "";
}

void Experiment::diagnose(Finding& finding) const {
  for (const auto& add : diagnoses_) add(finding);
  if (finding.stuck.empty()) finding.stuck = first_node_in(finding);
  if (const std::string warnings = universe_->recorder.last_warnings(); !warnings.empty())
    finding.context += "last warnings:\n" + warnings;
}

Verdict Experiment::verdict() const {
  const Loop& loop = universe_->loop;
  Verdict verdict = {.finding = loop.finding(),
                     .digest = loop.digest().hex(),
                     .digest_blocks = loop.digest().blocks(),
                     .events = loop.event(),
                     .time = loop.now(),
                     .drawn = fmt::format(
                         "fault profile {}; fiber order: {}; {} scheduled faults{}{}", show(swarm_),
                         name_of(universe_->pick()), nemesis_ ? nemesis_->inflicted() : 0,
                         universe_->http_over_streams() ? "; HTTP over byte streams" : "",
                         universe_->rocks() ? "; RocksDB" : ""),
                     .marks = universe_->recorder.marks()};
  // What was counted is a mark as well: "fault.pause", "client.add.answered", "wal.syncs".
  for (const auto& [name, hits] : universe_->recorder.counters()) verdict.marks[name] += hits;
  if (nemesis_ && !explores()) {
    for (const std::string& mark : nemesis_->fired_marks()) ++verdict.marks["fired." + mark];
  }
  verdict.choices = choices_->made_by_chance();
  if (verdict.finding) diagnose(*verdict.finding);
  if (config_.keep_plan) verdict.plan = resolved(/*with_mishaps=*/true);
  return verdict;
}

}  // namespace perdure::sim

// sim/framework/nemesis.h
//
// Inflicts a schedule of misfortunes on a universe, each at its time or trigger, and
// heals the world afterwards: links whole, disks with room and speed, clocks right, fair
// weather, and every host that is down started again.
//
//     at 12 s ──────────────────┐
//     on event 812345 ──────────┼──► budget: may it? ──► inflict ──► (lasts) ──► undo
//     on a mark, the n-th time ─┘
//
// A crash of "$self" at a mark cuts the very turn in which the mark was reached.
//
// Who it may hurt was decided when the schedule was drawn; a misfortune of a host that
// is down, or unknown, passes by.  The heal ends all faults but those that last for ever.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "faults/fault.h"
#include "sim/framework/budget.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

// What the system under test adds to the framework's faults.
struct FaultHooks {
  // For the kinds that need one, or instead of the framework's own way. They are called between
  // events, and the system ends those faults itself.
  std::map<faults::Kind, std::function<void(const faults::Fault&)>> injectors;
  // When an operator repairs a fault that lasts for ever, counted from the start of the faults.
  // Without it, that never happens.
  std::function<Duration(const faults::Fault&)> repaired_after;
  bool injects_at_rest = false;
};

class Nemesis {
 public:
  // Budget and universe outlive it, and it outlives the universe's run.
  Nemesis(Universe& universe, Budget& budget, faults::Schedule schedule);
  // Call it before begin(). Faults that last for ever then have the first claim on the budget.
  // Error: invalid, if the schedule has a fault that this system cannot get.
  Result<void> prepare(FaultHooks hooks);
  void begin();  // times count from now
  void heal();
  // Adds a fault outside the schedule, also after heal(). The next heal() ends it. Between events.
  void inject(const faults::Fault& fault);

  std::uint64_t inflicted() const { return inflicted_; }
  const std::vector<std::string>& fired_marks() const { return fired_marks_; }  // of triggers
  const faults::Schedule& schedule() const { return schedule_; }

 private:
  void marked(std::string_view host, std::string_view mark);
  void happen_as_scheduled(const faults::Fault& fault);
  bool is_left_out_after_reseed();
  void happen(const faults::Fault& fault);
  void tell(const faults::Fault& fault);
  void inflict(const faults::Fault& fault);
  std::vector<faults::Fault> lasting_faults() const;  // that have begun, and are not repaired
  void inflict_until_repaired(faults::Fault fault);
  Duration time_to_repair(const faults::Fault& fault) const;
  bool has_lasting(faults::Kind kind, const std::string& host) const;
  void shrink_disk(Host& host, const faults::SmallDisk& fault);
  void restore_capacity(Host& host);
  // Later, unless the world was healed by then.
  void after(Duration lasts, Loop::Action action);
  void crash(Host& host, Death death, const std::optional<std::uint64_t>& effects,
             Duration restart_after);
  void crash_again(const std::string& host, std::uint32_t times, Duration within);
  void cut_off(const std::vector<std::string>& side, const std::vector<std::string>& others,
               bool both_ways, bool breaking, Duration lasts);
  void flap(const faults::Flap& fault, Nanos until);
  void hold_down(Host& host, Nanos until);
  void hold_frozen(Host& host, Nanos until, std::optional<std::uint32_t> frozen_incarnation);
  void fail_repeatedly(Host& host, Nanos until, Dice dice);
  void wobble(const faults::ClockWobble& fault, Nanos until, bool back);
  std::vector<std::string> all_but(const std::vector<std::string>& side) const;

  Universe& universe_;
  Budget& budget_;
  const faults::Schedule schedule_;
  struct Waiting {
    const faults::Misfortune* misfortune;
    std::uint64_t hits_left;
  };
  std::vector<Waiting> on_marks_;
  std::vector<std::string> fired_marks_;
  std::shared_ptr<bool> healed_ = std::make_shared<bool>(false);
  std::uint64_t inflicted_ = 0, varied_ = 0;
  FaultHooks hooks_;
  Nanos begun_at_ = 0;
  std::vector<faults::Fault> lasting_;
  std::vector<Host*> small_disks_;
};

}  // namespace perdure::sim

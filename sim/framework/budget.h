// Decides whether a fault may happen, so that a run never asks more of a system than it promises.
// Any fault may meet any other within this budget. A fault that heals is free, and these are not:
//
//     loses_data      Each set of disks with copies of the same data may lose some of them. A disk
//                     in no set has the only copy. A rotation needs the whole allowance.
//     risks_data      It counts as a lost disk once another is lost, or beside a lasting fault.
//     lasts for ever  The system says which it tolerates, together with the lost disks.
//     wrong_clock     Only some hosts may get one.
//
// If a run is stuck or has lost data, explain() shows that it had all it needed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/result.h"
#include "faults/fault.h"

namespace perdure::sim {

class Budget {
 public:
  // Of these hosts' disks so many may be lost over the whole run.
  void add_set(std::string name, std::set<std::string> hosts, std::uint32_t disks_to_lose);
  // Whether the system goes on under all of the run's lasting faults, if it also loses those disks.
  // Without this, no fault may last for ever.
  using Tolerates = std::function<bool(const std::set<std::string>& lost_disks)>;
  void allow_lasting(Tolerates tolerates) { tolerates_ = std::move(tolerates); }
  void limit_wrong_clocks(std::size_t hosts) { wrong_clocks_max_ = hosts; }

  // Whether the fault may happen; if so it is spent.  Error: full, with the reason.
  Result<void> spend(const faults::Fault& fault);
  void refund_ended_faults();  // No fault lasts any more, and all clocks are right.
  void refund_disks();         // The system has restored all copies.

  // One sentence a set: "log lost the disks of n2, one of one: what is left suffices".
  std::string explain() const;
  bool nothing_lost() const { return lost_.empty(); }

 private:
  struct Set {
    std::set<std::string> hosts;
    std::uint32_t disks_to_lose = 0;
  };
  std::set<std::string> lost_in(const Set& set) const;
  // Each returns why it refuses, or nothing.
  std::string spend_disk(const faults::Fault& fault);
  std::string spend_lasting();
  std::string spend_clock(const std::string& host);
  std::string why_too_many(const std::string& host, const std::set<std::string>& disks) const;

  std::map<std::string, Set> sets_;
  std::set<std::string> lost_;  // hosts
  std::set<std::string> lost_or_at_risk_, wrong_clocks_;
  bool is_rotating_ = false, has_lasting_ = false;
  Tolerates tolerates_;
  std::size_t wrong_clocks_max_ = SIZE_MAX;
  std::vector<std::string> refused_;
};

}  // namespace perdure::sim

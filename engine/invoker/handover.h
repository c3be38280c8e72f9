// Decides which attempts may begin while a partition prepares to change its leader. There is no I/O
// here; Invoker::prepare_handover() acts on it.
//
// A new leader repeats every step whose result is not stored. The old one therefore waits for a
// moment in which no attempt runs, and must keep serving until then:
//
//     holds all ── every attempt has suspended or ended within the grace period ──► ready
//       ▲    │ some have not: their handlers count as slow
//       │    ▼
//     holds the slow handlers only, until their attempts have ended
//
// Each round adds a handler to the slow ones, so the rounds end under any load.
#pragma once

#include <chrono>
#include <set>
#include <string>
#include <utility>

#include "engine/base/time.h"
#include "engine/wire/invocation.h"

namespace perdure::invoker {

class Handover {
 public:
  static constexpr Duration grace = std::chrono::milliseconds(200);
  // The caller may have changed its mind or failed, so each hold ends this long after its request.
  static constexpr Duration holds_all_for = std::chrono::seconds(1);
  static constexpr Duration holds_slow_for = std::chrono::seconds(5);

  explicit Handover(Instant now) : began_(now), requested_(now) {}

  void renew(Instant now) { requested_ = now; }
  Instant began() const { return began_; }
  Instant next_expiry() const { return requested_ + (holds_all_ ? holds_all_for : holds_slow_for); }

  void hold_all(bool all) { holds_all_ = all; }
  bool holds_all() const { return holds_all_; }
  void add_slow(const wire::Target& target) { slow_.emplace(target.service, target.handler); }
  bool is_slow(const wire::Target& target) const {
    return slow_.contains({target.service, target.handler});
  }
  bool holds(const wire::Target& target) const { return holds_all_ || is_slow(target); }

 private:
  Instant began_, requested_;
  bool holds_all_ = false;
  std::set<std::pair<std::string, std::string>> slow_;
};

}  // namespace perdure::invoker

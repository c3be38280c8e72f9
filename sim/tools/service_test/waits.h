// sim/tools/service_test/waits.h
//
// What each unfinished invocation waits for, at one instant: another invocation, an object's lock,
// a timer, or something from outside. A cycle of such waits is a deadlock.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/tools/service_test/invocations.h"
#include "sim/tools/service_test/proxy.h"

namespace perdure::sim::service_test {

class Waits {
 public:
  using List = std::vector<const Invocation*>;

  Waits(const Invocations& invocations, const Proxy& proxy);

  // Whether no invocation can go on before a timer fires, a backoff ends or a slow closure returns.
  bool idle() const;
  // Whether some invocation waits for a limit. It counts as idle, but may be about to start.
  bool limited() const;
  // The earliest end of a backoff.
  std::optional<WallTime> next_retry() const;

  // Invocations that wait for one another in this order, of which none has a timer. May be empty.
  List find_cycle() const;
  // `from`, what it waits for, what that waits for, and so on.
  List chain_from(const Invocation& from) const;
  bool awaits_awakeable(const Invocation& waiter) const;
  // A wait for an awakeable, a promise or a signal, which a test can end at any time.
  struct OutsideWait {
    const Invocation* waiter;
    std::string what;  // such as `promise "paid"`
    std::string key;   // the same in each seed of a test
  };
  std::vector<OutsideWait> outside_waits() const;
  // One line for each, such as "Cart/a/pay #3 holds Cart/a and waits for Bank/charge #4". Each is
  // indented and preceded by a newline.
  std::string describe(const List& list) const;

 private:
  const Invocation* lock_holder(const Invocation& queued) const;
  List awaited_by(const Invocation& waiter) const;
  std::vector<std::string> other_waits(const Invocation& waiter) const;
  bool extend_cycle(List& path, std::map<const Invocation*, bool>& finished) const;

  const Invocations& invocations_;
  const Proxy& proxy_;
  // By service and key; only holders that are not running.
  std::map<std::array<std::string_view, 3>, const Invocation*> holders_;  // by scope, service, key
};

}  // namespace perdure::sim::service_test

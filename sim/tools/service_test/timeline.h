// sim/tools/service_test/timeline.h
//
// The clock that handlers experience, and what happened on it, in the user's terms. A failure is
// reported here, which adds the few events that led to it.
//
// Handlers' time is the loop's time plus the skips. A skip moves the wall clocks of all hosts
// forward at once and leaves their steady clocks alone, so 30 days cost no heartbeats.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "sim/framework/world/universe.h"
#include "sim/tools/service_test/invocations.h"

namespace perdure::sim::service_test {

// In the order in which events are worth showing, least first.
enum class EventKind { step, change, fault, lost_result, repeat, upgrade, restart, cancellation };

// Counts the skips of a second or more.
inline constexpr std::string_view skip_mark = "endpoint.skips";

class Timeline {
 public:
  // The universe has at least one host, and no clock faults.
  explicit Timeline(Universe& universe) : universe_(universe), begin_(now()) {}

  WallTime now() const;
  std::chrono::milliseconds elapsed() const { return now() - begin_; }
  void restart() { begin_ = now(); }  // elapsed() counts from here
  void skip_to(WallTime time);
  // From then on only skips move the wall clocks. Call it before the hosts first run.
  void freeze();
  // Ending the faults resets the hosts' clocks. This puts the skips back.
  void restore_skips();

  // `about` is null for an event of the cluster or of a client.
  void add(EventKind kind, const Invocation* about, std::string text);
  // Ends the run. The first line of `detail` says what broke.
  void report(Finding finding, const std::vector<const Invocation*>& involved = {});
  std::string all_events() const;

 private:
  struct Event {
    std::chrono::milliseconds at;
    EventKind kind;
    const Invocation* about;
    std::string text;
    std::string line() const;
  };
  std::vector<const Event*> causes(std::vector<const Invocation*> involved,
                                   std::size_t count) const;

  Universe& universe_;
  WallTime begin_;
  Duration skipped_{0};
  std::vector<Event> events_;
};

}  // namespace perdure::sim::service_test

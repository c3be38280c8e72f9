// Divides the memory for waiting invocations between services. There is no I/O here.
//
// An invocation that gets no place waits on disk, in a lane of flow control, and the dispatcher
// brings it back. docs/design/flow_control.md gives the reasons.
//
//     a service has                     then
//     as many waiting as are free       its new invocations go to disk
//     many that wait for a retry        the same, and they come back at a limited rate
//     as many retrying as are free      an invocation goes to disk after its first failure too,
//                                       and its retry may be delayed
//
// A single service thus takes at most half of the places, and n services leave 1/(n+1) free. Most
// invocations never wait for long, so one is counted for its service only once it has failed or
// met contention.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/base/usage.h"

namespace perdure::invoker {

class Backlogs {
 public:
  // A dispatched invocation has come from a lane, and waits for a slot.
  enum class Kind : std::uint8_t { queued, dispatched, retrying };
  struct Service {
    std::size_t waiting = 0;  // of all kinds
    std::size_t dispatched = 0, retrying = 0;
    std::size_t credit = 0;  // dispatches that its successful attempts have earned
    std::map<PartitionId, Instant> next_probe;
    Instant last_retry_on_disk;
  };
  using Services = std::map<std::string, Service, std::less<>>;
  // Where an invocation is counted, if it is.
  struct Place {
    Services::value_type* service = nullptr;
    Kind kind = Kind::queued;
  };
  // The head of a lane.
  struct Head {
    PartitionId partition;
    std::string_view service;
    bool has_scope = false, has_started = false;
  };

  static constexpr std::size_t dispatched_max = 256;  // of one service
  static constexpr Duration probe_interval = std::chrono::seconds(1);

  explicit Backlogs(std::size_t places) : places_(places) {}

  void join(Place& place, std::string_view service, Kind kind);  // It leaves its earlier place.
  void leave(Place& place) {
    if (place.service != nullptr) remove(place);
  }
  void note_success(std::string_view service) {
    if (!services_.empty()) add_credit(service);
  }

  // `waiting` is the number of all invocations that are in memory and do not run, counted or not.
  // Without contention, every service may add one.
  bool is_contended(std::size_t waiting) const { return waiting >= places_ / 2 || failing_ > 0; }
  bool has_place(std::string_view service, std::size_t waiting) const;
  bool has_place_for_retry(std::string_view service) const;
  // For a retry that has no place. Returns the least time that it must wait.
  Duration delay_retry(std::string_view service, Instant now);
  bool is_failing(std::string_view service) const;
  // Returns zero if the head is to be dispatched now, and otherwise when to ask again.
  Duration take_turn(const Head& head, Instant now);

  std::size_t places() const { return places_; }
  std::size_t dispatched() const { return dispatched_; }
  const Services& services() const { return services_; }

 private:
  void remove(Place& place);
  void add_credit(std::string_view service);
  std::size_t failing_from() const;

  const std::size_t places_;
  Usage<"invoker.backlogs", Services> services_;  // Each has a waiting invocation.
  std::size_t dispatched_ = 0, retrying_ = 0;
  std::size_t failing_ = 0;  // services with failing_from() retrying invocations or more
};

}  // namespace perdure::invoker

// Compares the load that this shard's clients cause with that of other shards.
//
// A call that may run in any partition is cheapest in one that this shard leads. Sending it
// elsewhere pays only if other shards have less to do. They report their load in responses, so the
// comparison costs no messages. When the reports are old, calls are spread again, which renews
// them.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "engine/base/time.h"
#include "engine/base/usage.h"
#include "engine/io/admission.h"

namespace perdure::routing {

class ShardLoad {
 public:
  static constexpr Duration reports_valid_for = std::chrono::milliseconds(500);

  // Counts a request of this shard's clients for as long as the result lives.
  io::Counted count_request() { return io::Counted(own_requests_.value()); }
  std::size_t own_requests() const { return own_requests_; }

  // Another shard had so many requests of its own clients. A node of an earlier release reports 0.
  void reported(std::uint64_t requests, Instant now) {
    constexpr double weight = 1.0 / 8;
    others_ += weight * (static_cast<double>(requests) - others_);
    reported_at_ = now;
  }

  bool are_others_as_busy(Instant now) const {
    constexpr double tolerated_excess = 1.5;
    return reported_at_ && now - *reported_at_ < reports_valid_for &&
           static_cast<double>(own_requests_) <= tolerated_excess * others_;
  }

 private:
  Usage<"routing.requests"> own_requests_;
  double others_ = 0;  // a moving average of the reports
  std::optional<Instant> reported_at_;
};

}  // namespace perdure::routing

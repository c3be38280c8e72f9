// What the probes of one deployment have shown on this node. There is no I/O here.
//
// A deployment that is slow or fails at random does so for every node, and by chance one node's
// probes then fail while another's succeed. So a node vouches for a deployment only after several
// successes in a row, and after many more once it has seen a failure itself.
#pragma once

#include <chrono>
#include <optional>

#include "engine/base/time.h"

namespace perdure::node {

class ProbeHistory {
 public:
  static constexpr int successes_needed = 2, successes_needed_after_failure = 30;
  static constexpr Duration failure_counts_for = std::chrono::minutes(10);

  // Probes overlap, so their results come in any order.
  void succeeded(Instant now) {
    ++successes_;
    succeeded_at_ = now;
    is_lost_ = false;
  }
  void failed(Instant began, Instant now) {
    successes_ = 0;
    failed_at_ = now;
    is_lost_ = is_lost_ || began >= succeeded_at_;
  }
  void stopped() {
    successes_ = 0;
    is_lost_ = false;
  }

  bool has_failed_lately(Instant now) const {
    return failed_at_ && now - *failed_at_ < failure_counts_for;
  }
  bool is_lost() const { return is_lost_; }
  bool is_reached(Instant now) const {
    return successes_ >=
           (has_failed_lately(now) ? successes_needed_after_failure : successes_needed);
  }

 private:
  int successes_ = 0;
  bool is_lost_ = false;
  Instant succeeded_at_;
  std::optional<Instant> failed_at_;
};

}  // namespace perdure::node

// The clock that a shard's modules read. Its wall time is that of the host while the host's clock
// is near the time that the cluster agrees on, and otherwise the agreed time. Each reading is
// checked, so not even the first one after a jump gets out.
#pragma once

#include <chrono>
#include <optional>

#include "engine/io/clock.h"

namespace perdure::node {

class CheckedClock final : public io::Clock {
 public:
  CheckedClock(const io::Clock& host, Duration tolerance)
      : host_(host), tolerance_(std::chrono::floor<std::chrono::milliseconds>(tolerance)) {}

  Instant steady() const override { return host_.steady(); }
  Duration idle() const override { return host_.idle(); }
  WallTime wall() const override {
    return is_host_wrong() ? agreed_origin_.value() + uptime() : host_.wall();
  }

  // An origin is the wall time at the steady clock's zero. It changes only if a clock is set or
  // drifts, and means the same on all shards.
  std::chrono::milliseconds uptime() const {
    return std::chrono::floor<std::chrono::milliseconds>(host_.steady().time_since_epoch());
  }
  WallTime host_origin() const { return host_.wall() - uptime(); }
  // Empty if the host's clock is not checked.
  std::optional<WallTime> agreed_origin() const { return agreed_origin_; }
  void set_agreed_origin(std::optional<WallTime> origin) { agreed_origin_ = origin; }
  // No second clock has been read yet, so the node must not lead.
  bool is_provisional() const { return is_provisional_; }
  void set_provisional(bool is_provisional) { is_provisional_ = is_provisional; }

  std::chrono::milliseconds tolerance() const { return tolerance_; }
  std::chrono::milliseconds host_error() const {
    return agreed_origin_ ? host_origin() - *agreed_origin_ : std::chrono::milliseconds(0);
  }
  // With hysteresis, or the time would jump back and forth while the error is at the limit.
  bool is_host_wrong() const {
    was_host_wrong_ =
        std::chrono::abs(host_error()) > (was_host_wrong_ ? tolerance_ * 3 / 4 : tolerance_);
    return was_host_wrong_;
  }

 private:
  const io::Clock& host_;
  const std::chrono::milliseconds tolerance_;
  std::optional<WallTime> agreed_origin_;
  bool is_provisional_ = false;
  mutable bool was_host_wrong_ = false;
};

}  // namespace perdure::node

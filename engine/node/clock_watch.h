// Compares the host's clock with those of other nodes, and gives the CheckedClock of each shard the
// time that cluster/clock_agreement.h derives from them. Shard 0 asks at the start, every few
// seconds, and as soon as its clock jumps. A node that is alone can only report a jump.
#pragma once

#include <chrono>
#include <optional>

#include "engine/cluster/clock_agreement.h"
#include "engine/io/http.h"
#include "engine/node/checked_clock.h"
#include "engine/node/shard.h"

namespace perdure::node {

class ClockWatch {
 public:
  // Other nodes can read this clock from here on.
  explicit ClockWatch(Shard::Rooms& shard);
  ClockWatch(const ClockWatch&) = delete;
  ClockWatch& operator=(const ClockWatch&) = delete;

  // Parks until the shard's clock may be used. Error: cancelled.
  Result<void> start();
  // How far the host's clock is ahead, if two surveys in a row have found it wrong. Otherwise zero.
  std::chrono::milliseconds confirmed_error() const { return confirmed_error_; }

 private:
  struct Readings {
    cluster::ClockSurvey survey;  // of origins
    bool has_most_voters = false;
    std::size_t responses = 0;
  };

  Readings read_clocks();
  Result<void> agree_on_first_time();
  Result<void> fetch_from_first_shard();
  void publish(std::optional<WallTime> origin);
  Result<void> run();
  void compare_again(bool was_wrong);
  Result<void> report_jumps_while_alone();

  Shard::Rooms& r_;
  CheckedClock& clock_;
  bool has_time_ = false;
  std::chrono::milliseconds confirmed_error_{0};
};

// A request gets its times from the node that receives it. While the shard's time is provisional,
// this holds back the requests to the ingress or admin port that may write, and refuses them
// after a while.
io::Http::Serve awaiting_time(Shard::Rooms& shard, Port port, io::Http::Serve serve);

}  // namespace perdure::node

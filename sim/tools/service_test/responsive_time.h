// Measures real time as far as a service could use it. Time counts only while the service answers
// requests for its health, so a breakpoint or a busy machine does not make a closure seem slow.
#pragma once

#include <chrono>
#include <memory>

#include "sim/tools/service_test/endpoint.h"
#include "sim/tools/service_test/network_thread.h"

namespace perdure::sim::service_test {

// It is used and destroyed in fibers of the network thread.
class ResponsiveTime {
 public:
  // Asks at most every 10 ms, and waits briefly. With an answer, returns the time since the last
  // one, up to 25 ms.
  std::chrono::milliseconds measure(NetworkThread& network, const EndpointAddress& address);

 private:
  std::unique_ptr<io::HttpCall> probe_;  // It stays open, because servers count reset streams.
  Instant answered_at_;
};

}  // namespace perdure::sim::service_test

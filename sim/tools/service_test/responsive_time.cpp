#include "sim/tools/service_test/responsive_time.h"

#include <algorithm>
#include <utility>

namespace perdure::sim::service_test {

std::chrono::milliseconds ResponsiveTime::measure(NetworkThread& network,
                                                  const EndpointAddress& address) {
  constexpr std::chrono::milliseconds period{10}, counted_max{25}, nothing{0};
  constexpr std::chrono::seconds transfer_max{1};
  io::Fibers& fibers = network.fibers();
  if (fibers.now() < answered_at_ + period) return nothing;
  if (!probe_) {
    auto call = network.http().call(address.target,
                                    {.method = "GET",
                                     .target = address.path + "/health" + address.query,
                                     .authority = address.target.authority},
                                    fibers.now() + transfer_max);
    if (!call) return nothing;
    probe_ = std::move(*call);
    probe_->finish();
  }
  const Result<io::Response> head = probe_->response(fibers.now() + period);
  if (!head && head.error().code == Code::timed_out) return nothing;
  const Instant deadline = fibers.now() + transfer_max;
  while (head && !probe_->read(deadline).value_or("").empty()) continue;
  probe_.reset();
  if (!head) return nothing;
  const Duration passed = fibers.now() - std::exchange(answered_at_, fibers.now());
  return std::min(std::chrono::round<std::chrono::milliseconds>(passed), counted_max);
}

}  // namespace perdure::sim::service_test

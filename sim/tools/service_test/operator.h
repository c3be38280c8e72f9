// The simulated user of the admin API. It registers the endpoints, sends the requests of --admin,
// and cancels the invocations that --cancel names.
#pragma once

#include <deque>
#include <string_view>
#include <vector>

#include "engine/io/world.h"
#include "sim/tools/service_test/invocations.h"
#include "sim/tools/service_test/timeline.h"
#include "sim/tools/service_test/workload.h"

namespace perdure::sim::service_test {

inline constexpr std::string_view cancel_mark = "operator.cancellations";
// A cancellation is a point fault of this kind, so that shrinking can remove it.
inline constexpr faults::Kind cancel_fault = faults::Kind::sigterm;

class Operator {
 public:
  Operator(Universe& universe, const Workload& workload, Timeline& timeline, double cancel_chance);

  void register_endpoint(std::string_view uri);
  void configure();
  void see_step(const Invocation& invocation);  // may decide to cancel it
  bool busy() const { return !requests_.empty(); }
  // Whether `invocation` is the caller or callee, at any depth, of one that it has cancelled.
  bool has_affected(const Invocation& invocation) const;

 private:
  struct Request {
    AdminRequest http;
    const Invocation* cancels = nullptr;
  };
  Result<void> run(io::World& world);
  void cancel(io::World& world, const AdminRequest& request);
  Result<void> send(io::World& world, const AdminRequest& request);

  Universe& universe_;
  const Workload& workload_;
  Timeline& timeline_;
  const double cancel_chance_;
  std::deque<Request> requests_;  // The first is being sent.
  std::vector<const Invocation*> cancelled_;
};

}  // namespace perdure::sim::service_test

#include "sim/tools/service_test/operator.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/io/fibers.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/workloads/requests.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {

Operator::Operator(Universe& universe, const Workload& workload, Timeline& timeline,
                   double cancel_chance)
    : universe_(universe), workload_(workload), timeline_(timeline), cancel_chance_(cancel_chance) {
  universe_.add_host({.name = "operator", .helper = true})
      .start(on_shard_0([this](io::World& world) { (void)run(world); }));
}

void Operator::register_endpoint() {
  requests_.push_back({.http = {"POST", "/deployments", R"({"uri":"http://endpoint:9080"})"}});
}

void Operator::configure() {
  for (const AdminRequest& request : workload_.admin) requests_.push_back({.http = request});
}

// A second cancellation in one chain of calls could interrupt the compensation of the first.
void Operator::see_step(const Invocation& invocation) {
  const auto names_it = [&](const std::string& pattern) {
    return matches(pattern, invocation.target);
  };
  if (std::ranges::none_of(workload_.cancel, names_it) || has_affected(invocation)) return;
  if (!universe_.mishaps.befalls(cancel_fault, invocation.fault_site(), cancel_chance_)) return;
  cancelled_.push_back(&invocation);
  requests_.push_back({.http = {"PATCH", "/invocations/" + invocation.id.text() + "/cancel", ""},
                       .cancels = &invocation});
}

bool Operator::has_affected(const Invocation& invocation) const {
  return std::ranges::any_of(cancelled_, [&](const Invocation* each) {
    return invocation.descends_from(*each) || each->descends_from(invocation);
  });
}

Result<void> Operator::run(io::World& world) {
  const std::chrono::milliseconds poll{workload_.cancel.empty() ? 100 : 2};
  while (true) {
    for (; busy(); requests_.pop_front()) TRY_VOID(send(world, requests_.front()));
    TRY_VOID(world.fibers.sleep_until(world.fibers.now() + poll));
  }
}

Result<void> Operator::send(io::World& world, const Request& request) {
  const auto& [method, target, body] = request.http;
  const Asked asked = {.authority = "n1:9070",
                       .method = method,
                       .target = target,
                       .headers = {{"content-type", "application/json"}},
                       .body = body};
  while (true) {
    const auto response = ask(world, asked, world.fibers.now() + std::chrono::seconds(5));
    const bool succeeded = response && response->status / 100 == 2;
    if (succeeded && request.cancels != nullptr) universe_.recorder.count(cancel_mark, 1);
    // A cancellation that seems to have failed may have arrived, so it is not repeated.
    if (succeeded || request.cancels != nullptr) return {};
    if (response && !response->is_for_now()) {
      const std::string what = target == "/deployments" ? "the endpoint's services"
                                                        : fmt::format("{} {}", method, target);
      timeline_.report(
          {.check = "harness.request",
           .subject = target,
           .detail = fmt::format("the server refuses {} with status {}: {}", printable(what, 200),
                                 response->status, printable(response->body, 400))});
      return {};
    }
    TRY_VOID(world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(50)));
  }
}

}  // namespace perdure::sim::service_test

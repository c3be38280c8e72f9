#include "sim/perdure/check/failover_probe.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/io/fibers.h"
#include "engine/processor/apply.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

constexpr std::uint32_t probe_requests = 20;  // enough to reach each partition through each node
constexpr Duration probe_spacing = std::chrono::microseconds(500);

// A partition then refuses requests of the present time, so the ingress cannot learn the outcome of
// one that it had sent to the lost leader (docs/design/processor.md).
bool was_a_clock_beyond_request_window(const Universe& universe) {
  return std::ranges::any_of(universe.hosts(), [](const auto& host) {
    return host->clocks().most_ahead() > processor::request_window;
  });
}

void probe_once(Universe& universe, io::World& world, const std::string& node, std::uint32_t number,
                Duration within) {
  if (!world.fibers.sleep_until(world.fibers.now() + number * probe_spacing)) return;
  const std::string key = fmt::format("failover{}", number);
  const auto send = [&, deadline = world.fibers.now() + within] {
    return ask(world,
               {.authority = node + ":8080",
                .method = "POST",
                .target = "/Echo/echo/send",
                .headers = {{"content-type", "text/plain"}, {"idempotency-key", key}},
                .body = key},
               deadline);
  };
  auto response = send();
  if (response && response->body.contains("may have been accepted") &&
      was_a_clock_beyond_request_window(universe))
    response = send();
  if (response && response->status == 202) return;
  universe.loop.report(
      {.check = "liveness.failover",
       .subject = "request",
       .detail = fmt::format(
           "another node went away, and {} did not accept a request within {}: {}", node,
           faults::show(within), response ? response->body : response.error().detail)});
}

}  // namespace

std::shared_ptr<const std::uint32_t> start_failover_probe(Universe& universe,
                                                          std::vector<std::string> nodes,
                                                          Duration within,
                                                          std::string client_name) {
  const auto waiting = std::make_shared<std::uint32_t>(probe_requests);
  const auto client = [&universe, nodes = std::move(nodes), within, waiting](io::World& world) {
    io::Group requests(world.fibers);
    for (std::uint32_t number = 0; number < probe_requests; ++number) {
      const auto request = [&, number] {
        probe_once(universe, world, nodes[number % nodes.size()], number, within);
        --*waiting;
      };
      requests.start("failover.probe", request, io::Stack::large);
    }
    requests.join();
  };
  universe.add_host({.name = std::move(client_name), .helper = true}).start(on_shard_0(client));
  return waiting;
}

}  // namespace perdure::sim

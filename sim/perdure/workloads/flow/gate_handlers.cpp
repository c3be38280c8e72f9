#include "sim/perdure/workloads/flow/gate_handlers.h"

#include <fmt/format.h>

#include <memory>

#include "engine/base/number.h"
#include "engine/io/fibers.h"
#include "engine/io/random.h"

namespace perdure::sim {
namespace {

constexpr Duration gate_long_wait = std::chrono::milliseconds(1200);

// The abort timeout is longer than any hold.
std::string gate_manifest(bool is_request_response) {
  return fmt::format(
      R"({{"protocolMode":"{0}","minProtocolVersion":5,"maxProtocolVersion":7,"services":[)"
      R"({{"name":"Gate","ty":"SERVICE",{1},"handlers":[{{"name":"work"}},{{"name":"solo"}}]}},)"
      R"({{"name":"Open","ty":"SERVICE",{1},"handlers":[{{"name":"work"}}]}},)"
      R"({{"name":"Turnstile","ty":"VIRTUAL_OBJECT",{1},)"
      R"("handlers":[{{"name":"work","ty":"EXCLUSIVE"}}]}}]}})",
      is_request_response ? "REQUEST_RESPONSE" : "BIDI_STREAM", R"("abortTimeout":45000)");
}

Result<void> without_value(const Result<std::string>& result) {
  if (!result) return std::unexpected(result.error());
  return {};
}

class GateDeployment final : public Guest, private HandlerWatch {
 public:
  GateDeployment(const io::World& world, Universe& universe, Gates& gates)
      : world_(world), universe_(universe), gates_(gates) {}

  void run(std::uint32_t /*shard*/) override {
    auto server =
        world_.http.serve("0.0.0.0:9080", {}, [this](io::Exchange& exchange) { serve(exchange); });
    if (server) server_ = std::move(*server);
  }

 private:
  void serve(io::Exchange& exchange) {
    if (exchange.request().target.ends_with("/discover")) {
      return exchange.respond(
          {.status = 200,
           .headers = {{"content-type", "application/vnd.restate.endpointmanifest.v3+json"}}},
          gate_manifest(gates_.is_request_response));
    }
    Dialogue context(world_, exchange, gates_.mischief, *this);
    if (!context.begin()) return;
    const wire::InvocationId id = wire::InvocationId::from_bytes(context.start().id).value();
    if (gates_.count != nullptr) gates_.count->attempt_began(id);
    if (std::string tag = context.header("x-tag");
        !tag.empty() && context.start().known_entries == 1)
      gates_.tags.push_back(std::move(tag));
    Result<void> done;
    for (std::size_t step = 0; done && step < context.input().size(); ++step) {
      done = take_step(context, id, step);
    }
    if (done) {
      (void)context.output("");
    } else if (done.error().code == Code::conflict) {
      (void)context.output_failure(409, done.error().detail);
    }
  }

  Result<void> take_step(Dialogue& context, const wire::InvocationId& id, std::size_t step) {
    const wire::StartMessage& start = context.start();
    switch (const char letter = context.input()[step]) {
      case 'w': return work(context, id);
      case 's': return context.sleep(std::chrono::milliseconds(50));
      case 'S': return context.sleep(gate_long_wait);
      case 'f':
      case 'F':
        if (!gates_.failures.emplace(start.debug_id, step).second) return {};
        return context.give_up("as planned",
                               letter == 'F' ? std::optional(gate_long_wait) : std::nullopt);
      case 'C':
        if (start.scope) {
          return without_value(context.call_in_scope(*start.scope, start.limit_key.value_or(""),
                                                     "Gate", "work", "w"));
        }
        [[fallthrough]];
      case 'c': return without_value(context.call("Gate", "solo", "", "w"));
      case 'h': return without_value(context.run("hold", [&] { return hold(start.debug_id); }));
      default: UNREACHABLE();
    }
  }

  Result<void> work(Dialogue& context, const wire::InvocationId& id) {
    TRY(stored, context.run("work", [this] {
      const Nanos from = universe_.loop.now();
      wait(std::chrono::milliseconds(1 + world_.random.below("gate.work", 80)));
      return fmt::format("{} {}", from, universe_.loop.now());
    }));
    const std::string_view times = stored;
    const std::size_t space = times.find(' ');
    if (gates_.count == nullptr) return {};
    gates_.count->worked(id, number_in(times.substr(0, space)).value(),
                         number_in(times.substr(space + 1)).value());
    return {};
  }

  std::string hold(const std::string& invocation) {
    if (gates_.is_holding) gates_.held.insert(invocation);
    while (gates_.is_holding && wait(std::chrono::milliseconds(200))) {
    }
    return "";
  }

  bool wait(Duration span) {
    return world_.fibers.sleep_until(world_.fibers.now() + span).has_value();
  }

  void mismatched(std::string_view invocation, std::string_view detail) override {
    universe_.loop.report({.check = "journal-mismatch",
                           .subject = "replay",
                           .detail = fmt::format("{}: {}", invocation, detail)});
  }
  void replayed(std::string_view /*invocation*/, std::string_view /*frames*/) override {}
  void ran(std::string_view /*invocation*/, std::string_view /*name*/) override {}
  void awakeable(std::string_view /*token*/, std::string_view /*id*/) override {}
  void ended(std::string_view /*invocation*/) override {}

  io::World world_;
  Universe& universe_;
  Gates& gates_;
  std::unique_ptr<io::HttpServer> server_;
};

}  // namespace

Factory gate_deployment(Universe& universe, Gates& gates) {
  return [&universe, &gates](std::span<const io::World> worlds) {
    return std::make_unique<GateDeployment>(worlds.front(), universe, gates);
  };
}

}  // namespace perdure::sim

#include "sim/perdure/workloads/races/task_handlers.h"

#include <fmt/format.h>

#include <memory>

namespace perdure::sim {
namespace {

std::string task_manifest(std::string_view path) {
  const auto service = [](std::string_view name, std::string_view type, std::string_view kind) {
    return fmt::format(
        R"({{"name":"{0}","ty":"{1}","handlers":[{{"name":"work"{2}}},)"
        R"({{"name":"brief"{2},"idempotencyRetention":1500,"journalRetention":0}}]}})",
        name, type, kind);
  };
  constexpr std::string_view spare = "/spare";
  const std::string services =
      path.starts_with(spare)
          ? service(fmt::format("Spare{}", path.substr(spare.size())), "SERVICE", "")
          : service("Task", "VIRTUAL_OBJECT", R"(,"ty":"EXCLUSIVE")") + "," +
                service("Job", "SERVICE", "");
  return fmt::format(R"({{"protocolMode":"BIDI_STREAM","minProtocolVersion":5,)"
                     R"("maxProtocolVersion":7,"services":[{}]}})",
                     services);
}

Result<void> take_step(Dialogue& context, char step) {
  const bool is_object = !context.start().key.empty();
  if (step == 's') return context.sleep(std::chrono::milliseconds(30));
  if (step == 'w' && is_object) return context.set("last", context.start().debug_id);
  if (step == 'o') return context.send("Task", "brief", "k1", "");
  // An object that called an object might wait for itself.
  const bool calls = step == 'c' && !is_object;
  const auto closure = [&] { return context.drawn() + std::string(step == 'l' ? 12'000 : 0, '.'); };
  const Result<std::string> done =
      calls ? context.call("Task", "work", "k0", "s") : context.run("step", closure);
  if (!done) return std::unexpected(done.error());
  return {};
}

Result<std::string> run_task(Dialogue& context) {
  TRY(drawn, context.run("draw", [&] { return context.drawn(); }));
  for (const char step : context.input()) TRY_VOID(take_step(context, step));
  return drawn;
}

void serve_task(io::World world, io::Exchange& exchange, const Mischief& mischief,
                HandlerWatch& watch) {
  std::string_view target = exchange.request().target;
  if (constexpr std::string_view discover = "/discover"; target.ends_with(discover)) {
    target.remove_suffix(discover.size());
    return exchange.respond(
        {.status = 200,
         .headers = {{"content-type", "application/vnd.restate.endpointmanifest.v3+json"}}},
        task_manifest(target));
  }
  Dialogue context(world, exchange, mischief, watch);
  if (!context.begin()) return;
  const Result<std::string> result = run_task(context);
  if (result) {
    (void)context.output(*result);
  } else if (result.error().code == Code::conflict) {
    (void)context.output_failure(409, result.error().detail);
  }
}

class TaskDeployment final : public Guest {
 public:
  TaskDeployment(const io::World& world, const Mischief& mischief, HandlerWatch& watch)
      : world_(world), mischief_(mischief), watch_(watch) {}

  void run(std::uint32_t) override {
    auto server = world_.http.serve("0.0.0.0:9080", {}, [this](io::Exchange& exchange) {
      serve_task(world_, exchange, mischief_, watch_);
    });
    if (server) server_ = std::move(*server);
  }

 private:
  io::World world_;
  const Mischief mischief_;
  HandlerWatch& watch_;
  std::unique_ptr<io::HttpServer> server_;
};

}  // namespace

Factory task_deployment(const Mischief& mischief, HandlerWatch& watch) {
  return [mischief, &watch](std::span<const io::World> worlds) {
    return std::make_unique<TaskDeployment>(worlds.front(), mischief, watch);
  };
}

}  // namespace perdure::sim

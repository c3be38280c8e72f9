#include "engine/schedule/callee.h"

#include <string>

#include "engine/wire/new_invocation.h"
#include "engine/wire/scope.h"
#include "engine/wire/time_text.h"

namespace perdure::schedule {

Result<Callee> find_callee(const wire::ScheduleDefinition& definition, const wire::Schema& schema,
                           const wire::EffectiveOptions& defaults) {
  const std::string& text = definition.target;
  const std::size_t first = text.find('/');
  const std::size_t last = text.rfind('/');
  if (first == std::string::npos || first == 0 || last + 1 == text.size()) {
    return fail(Code::invalid, "'" + text + "' is not Service/handler or Object/key/handler");
  }
  const std::string service_name = text.substr(0, first);
  const std::string handler_name = text.substr(last + 1);
  const wire::Service* service = schema.find_service(service_name);
  if (service == nullptr) {
    return fail(Code::not_found, "the service '" + service_name + "' is not registered");
  }
  const wire::Handler* handler = wire::find_handler(*service, handler_name);
  if (handler == nullptr) {
    return fail(Code::not_found,
                "the service '" + service_name + "' has no handler '" + handler_name + "'");
  }
  const bool has_key = first != last;
  const bool is_keyed = service->type != wire::ServiceType::service;
  if (has_key != is_keyed && handler->type != wire::HandlerType::workflow) {
    return fail(Code::invalid, "'" + service_name + (is_keyed ? "' needs a key" : "' has no keys") +
                                   "; use " + service_name + (is_keyed ? "/KEY/" : "/") +
                                   handler_name);
  }
  std::string key;
  if (is_keyed) key = has_key ? text.substr(first + 1, last - first - 1) : definition.name;
  Callee callee{.target = wire::target_of(*service, *handler, key),
                .retention = wire::retention_of(*service, *handler, defaults, false),
                .input = handler->input};
  callee.target.scope = definition.scope;
  callee.target.limit_key = definition.limit_key;
  return callee;
}

wire::ScheduledRun plan_run(const Callee& callee, WallTime tick, io::Random& random) {
  wire::ScheduledRun run{.target = callee.target,
                         .retention = callee.retention,
                         .random_seed = random.draw("schedule.seed"),
                         .tick = tick};
  wire::Target& target = run.target;
  const std::uint64_t high = random.draw("schedule.id");
  const std::uint64_t low = random.draw("schedule.id");
  run.id.uuid = wire::ulid(tick, high, low);
  if (target.handler_type == wire::HandlerType::workflow) {
    target.key += "-" + wire::instant_text(tick, 3, "Z");
    run.id = wire::workflow_id(target.service, target.key, target.scope);
  } else if (target.service_type != wire::ServiceType::service || !target.scope.empty()) {
    run.id.partition_key = wire::partition_key_of(target.scope, target.key);
  } else {
    run.id.partition_key = wire::unkeyed_partition_key(target.service, low % wire::unkeyed_buckets);
  }
  return run;
}

wire::ScheduledRun plan_triggered_run(const Callee& callee, WallTime now, io::Random& random) {
  wire::ScheduledRun run = plan_run(callee, now, random);
  wire::Target& target = run.target;
  if (target.handler_type != wire::HandlerType::workflow) return run;
  target.key += "-" + std::to_string(random.below("schedule.id", 1'000'000'000'000));
  run.id = wire::workflow_id(target.service, target.key, target.scope);
  return run;
}

std::string_view name_of(wire::Overlap overlap) {
  switch (overlap) {
    case wire::Overlap::allow: return "allow";
    case wire::Overlap::skip: return "skip";
    case wire::Overlap::queue: return "queue";
  }
  return "unknown";
}

std::string_view name_of(wire::CatchUp catch_up) {
  switch (catch_up) {
    case wire::CatchUp::all: return "all";
    case wire::CatchUp::latest: return "latest";
    case wire::CatchUp::none: return "none";
  }
  return "unknown";
}

}  // namespace perdure::schedule

#include "sim/perdure/workloads/generator/application.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "engine/base/bytes.h"
#include "engine/wire/labels.h"

namespace perdure::sim::generator {
namespace {

// The smallest log segment that a seed draws holds a record with such a payload.
constexpr std::uint32_t payload_bytes_max = 32 << 10;

Result<void> validate_size(std::uint32_t bytes) {
  if (bytes <= payload_bytes_max) return {};
  return fail(Code::invalid,
              fmt::format("a payload has {} bytes; the limit is {}", bytes, payload_bytes_max));
}

Result<void> validate_target(const Application& application, const text::Target& target) {
  const auto invalid = [&target](std::string_view why) {
    return fail(Code::invalid,
                fmt::format("the target {{ {} }} {}", target.ShortDebugString(), why));
  };
  const auto declared = find_handler(application, target.service(), target.handler());
  if (!declared) return invalid("is not a handler of the application");
  if (declared->is_keyed() == target.key().empty()) {
    return invalid(declared->is_keyed() ? "needs a key" : "cannot have a key");
  }
  if (target.scope().empty() && !target.limit_key().empty()) {
    return invalid("has a limit key, which needs a scope");
  }
  if (!wire::labels_in_headers(
          std::array{wire::KeyValue{std::string(wire::label_header), target.label()}}))
    return invalid("has a label that is not NAME=VALUE");
  if (declared->is_workflow_run() && !target.idempotency_key().empty()) {
    return invalid("is a workflow's run, which takes no idempotency key");
  }
  return {};
}

Result<void> validate_handler(const Application& application, const DeclaredHandler& declared,
                              const std::set<std::string>& services_so_far) {
  const text::Handler& handler = declared.handler;
  const auto invalid = [&](std::string_view why) {
    return fail(Code::invalid,
                fmt::format("{}/{} {}", declared.service.name(), handler.name(), why));
  };
  TRY_VOID(validate_size(handler.result_bytes()));
  bool has_callee = false;
  for (const Step& step : handler.step()) {
    const std::string& kind = Step::Kind_Name(step.kind());
    TRY_VOID(validate_size(step.bytes()));
    if (!declared.may_take(step.kind())) return invalid("is no handler that may take " + kind);
    if (step.kind() >= Step::ATTACH && step.kind() <= Step::SIGNAL && !has_callee) {
      return invalid("needs a CALL or a SEND before " + kind);
    }
    if (step.kind() != Step::CALL && step.kind() != Step::SEND) continue;
    has_callee = true;
    TRY_VOID(validate_target(application, step.target()));
    if (services_so_far.contains(step.target().service())) {
      return invalid("may call only the services that are listed after its own");
    }
  }
  return {};
}

Result<void> validate_operation(const Application& application, const Operation& operation) {
  const auto require = [&operation](bool holds, std::string_view need) -> Result<void> {
    if (holds) return {};
    return fail(Code::invalid,
                fmt::format("the operation {{ {} }} needs {}", operation.ShortDebugString(), need));
  };
  TRY_VOID(validate_size(operation.bytes()));
  switch (operation.kind()) {
    case Operation::CALL:
    case Operation::SEND: return validate_target(application, operation.target());
    case Operation::PRODUCE: {
      TRY_VOID(require(application.has_kafka_sink(), "a kafka_sink"));
      text::Target target = operation.target();
      target.MergeFrom(application.kafka_sink());
      return validate_target(application, target);
    }
    case Operation::ADMIN:
      return require(operation.request().contains(" /"), "a request such as 'GET /services'");
    case Operation::JOB:
      if (operation.request() == "retry") return {};
      [[fallthrough]];
    case Operation::INVOCATION:
      return require(api_call_named(operation.request()).has_value(), "a request such as 'kill'");
    default: return {};
  }
}

}  // namespace

text::HandlerOptions DeclaredHandler::options() const {
  text::HandlerOptions merged = service.options();
  merged.MergeFrom(handler.options());
  return merged;
}

bool DeclaredHandler::may_take(Step::Kind step) const {
  switch (step) {
    case Step::GET:
    case Step::KEYS: return is_keyed();
    case Step::SET:
    case Step::CLEAR:
    case Step::CLEAR_ALL: return is_keyed() && !handler.shared();
    case Step::AWAIT_PROMISE:
    case Step::PEEK_PROMISE:
    case Step::RESOLVE_PROMISE: return service.kind() == text::Service::WORKFLOW;
    default: return Step::Kind_IsValid(step);
  }
}

std::optional<DeclaredHandler> find_handler(const Application& application,
                                            std::string_view service, std::string_view handler) {
  for (const text::Service& owner : application.service()) {
    for (const text::Handler& each : owner.handler()) {
      if (owner.name() == service && each.name() == handler) return DeclaredHandler{owner, each};
    }
  }
  return std::nullopt;
}

std::optional<ApiCall> api_call_named(std::string_view name) {
  for (int call = 0; call <= std::to_underlying(ApiCall::status); ++call) {
    if (name_of(static_cast<ApiCall>(call)) == name) return static_cast<ApiCall>(call);
  }
  return std::nullopt;
}

Result<void> validate(const Application& application) {
  std::set<std::string> services_so_far = {"Echo"};  // Every deployment has it.
  for (const text::Service& service : application.service()) {
    if (!services_so_far.insert(service.name()).second) {
      return fail(Code::invalid, fmt::format("the service name '{}' is taken", service.name()));
    }
    for (const text::Handler& handler : service.handler()) {
      TRY_VOID(validate_handler(application, {service, handler}, services_so_far));
    }
  }
  const text::Target& sink = application.kafka_sink();
  if (application.has_kafka_sink() && !find_handler(application, sink.service(), sink.handler())) {
    return fail(Code::invalid, "kafka_sink is not a handler of the application");
  }
  for (const auto* operations : {&application.setup(), &application.operation()}) {
    for (const Operation& each : *operations) TRY_VOID(validate_operation(application, each));
  }
  return {};
}

std::string payload(std::string_view label, std::uint32_t bytes) {
  std::string text = std::string(label) + ":";
  const std::uint64_t first = hash64(label);
  for (std::uint32_t i = 0; i < bytes; ++i) text += static_cast<char>('a' + (first + i) % 23);
  return text;
}

std::string_view label_of(std::string_view payload) { return payload.substr(0, payload.find(':')); }

}  // namespace perdure::sim::generator

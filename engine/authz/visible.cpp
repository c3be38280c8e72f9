#include "engine/authz/visible.h"

#include <algorithm>
#include <array>

#include "engine/base/query_string.h"
#include "engine/wire/service_protocol.h"

namespace perdure::authz {
namespace {

constexpr auto harmless_headers = std::to_array<std::string_view>(
    {"accept", "accept-encoding", "accept-language", "content-length", "content-type",
     "kafka.offset", "kafka.partition", "kafka.timestamp", "kafka.topic", "restate.subscription.id",
     "traceparent", "user-agent", "x-perdure-label", "x-perdure-schedule",
     "x-perdure-schedule-manual", "x-perdure-schedule-time", "x-request-id",
     "x-restate-limit-key"});

bool is_subject_visible(Caller caller, const wire::Schema& visible, std::string_view subject) {
  if (!subject.starts_with('/')) return caller.may(Right::observe, service_of_target(subject));
  const Result<wire::DeploymentId> id = wire::DeploymentId::from_text(subject.substr(1));
  return id && visible.find_deployment(*id) != nullptr;
}

// An entry that cannot be decoded is shown empty, since it may hold anything.
template <class Command>
std::string masked_command(std::string_view payload) {
  Result<Command> command = wire::decode<Command>(payload);
  if (!command) return "";
  if (command->headers.empty()) return std::string(payload);
  mask_headers(command->headers);
  return wire::encode(*command);
}

std::string masked_payload(const wire::FrameView& frame) {
  switch (frame.header.type) {
    case wire::MessageType::input_command: return masked_command<wire::InputCommand>(frame.payload);
    case wire::MessageType::call_command: return masked_command<wire::CallCommand>(frame.payload);
    case wire::MessageType::one_way_call_command:
      return masked_command<wire::OneWayCallCommand>(frame.payload);
    default: return std::string(frame.payload);
  }
}

}  // namespace

std::optional<std::string> service_without(Caller caller, Right right,
                                           const wire::Deployment& deployment) {
  if (caller.may_all(right)) return std::nullopt;
  if (deployment.services.empty()) return std::string(all_services);
  for (const wire::Service& service : deployment.services) {
    // The name of a service that the caller cannot observe must not appear in a message.
    if (!caller.may(Right::observe, service.name)) return std::string(all_services);
    if (!caller.may(right, service.name)) return service.name;
  }
  return std::nullopt;
}

bool is_visible(Caller caller, const wire::Deployment& deployment) {
  return caller.may_all(Right::observe) ||
         std::ranges::any_of(deployment.services, [caller](const wire::Service& service) {
           return caller.may(Right::observe, service.name);
         });
}

bool is_visible(Caller caller, const wire::Hook& hook) {
  return caller.may(Right::observe, hook.service) &&
         caller.may(Right::observe, hook.target.service);
}

wire::Schema visible_schema(Caller caller, wire::Schema schema) {
  for (wire::Deployment& deployment : schema.deployments) {
    if (!service_without(caller, Right::admin, deployment)) continue;
    deployment.uri = with_masked_query(deployment.uri);
    for (wire::KeyValue& header : deployment.additional_headers) header.value = masked_value;
  }
  if (caller.may_all(Right::observe)) return schema;
  const auto is_hidden = [caller](const wire::Service& service) {
    return !caller.may(Right::observe, service.name);
  };
  std::erase_if(schema.services, is_hidden);
  std::erase_if(schema.deployments, [&](const auto& each) { return !is_visible(caller, each); });
  for (wire::Deployment& deployment : schema.deployments)
    std::erase_if(deployment.services, is_hidden);
  std::erase_if(schema.subscriptions,
                [&](const auto& each) { return !caller.may(Right::observe, each.service); });
  std::erase_if(schema.hooks, [&](const auto& each) { return !is_visible(caller, each); });
  std::erase_if(schema.flow.cluster_limits, [&](const wire::ClusterLimit& limit) {
    return !is_subject_visible(caller, schema, limit.subject);
  });
  return schema;
}

void mask_headers(std::vector<wire::KeyValue>& headers) {
  for (wire::KeyValue& header : headers) {
    if (header.key == "x-restate-ingress-path") {
      header.value = with_masked_query(header.value);
    } else if (std::ranges::count(harmless_headers, header.key) == 0) {
      header.value = masked_value;
    }
  }
}

std::string with_masked_headers(std::string_view frames) {
  std::string masked;
  while (const std::optional<wire::FrameView> frame = wire::next_frame(frames))
    wire::put_frame(masked, frame->header.type, masked_payload(*frame), frame->header.flags);
  return masked;
}

}  // namespace perdure::authz

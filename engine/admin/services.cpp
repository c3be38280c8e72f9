// Services and their handlers: seen, tuned, and the state of an object replaced.
#include <nlohmann/json.hpp>

#include "engine/admin/authorization.h"
#include "engine/admin/option_notices.h"
#include "engine/admin/requests.h"
#include "engine/admin/routes.h"
#include "engine/admin/schema_edit.h"
#include "engine/admin/state_change.h"
#include "engine/admin/text.h"
#include "engine/admin/views.h"
#include "engine/wire/failure_retention.h"
#include "engine/wire/scope.h"
#include "engine/wire/time_text.h"
#include "engine/wire/traffic_split.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

using nlohmann::json;
using nlohmann::ordered_json;
using std::chrono::milliseconds;

Reply no_such_service(const std::string& name) {
  return refused(404, "The requested service '" + name + "' does not exist");
}

// A duration or nothing; `wrong` says why it is neither.
std::optional<milliseconds> span(const json& body, const char* name, std::string& wrong) {
  const auto found = body.find(name);
  if (found == body.end() || found->is_null()) return std::nullopt;
  const std::string place = std::string(name) + ": ";
  if (!found->is_string()) {
    wrong = place + "expected a duration as text, got " + found->type_name();
    return std::nullopt;
  }
  const auto parsed = wire::duration_value(found->get_ref<const std::string&>());
  if (parsed) return *parsed;
  wrong = place + parsed.error().detail;
  return std::nullopt;
}

// The member "state_ttl" as ServicePatch takes it; `wrong` says why it is invalid.
std::optional<milliseconds> state_ttl_in(const json& body, std::string& wrong) {
  const auto found = body.find("state_ttl");
  if (found == body.end()) return std::nullopt;
  if (found->is_null()) return milliseconds(0);
  if (found->is_string()) {
    const std::string word = wire::keyword_of(found->get_ref<const std::string&>());
    if (word == "off" || word == "none" || word == "never") return milliseconds(0);
  }
  const std::optional<milliseconds> ttl = span(body, "state_ttl", wrong);
  if (ttl == milliseconds(0)) {
    wrong =
        "state_ttl: 0 could mean at once or never; use null to switch expiry off, or at least 1s";
  }
  return ttl;
}

// Adds what belongs to the service, and not to one of its revisions.
ordered_json current_view_of(const wire::Service& service, const Call& call) {
  ordered_json view = view_of<ordered_json>(service, call.options.handler_defaults);
  if (service.state_ttl) view["state_ttl"] = wire::duration_text(service.state_ttl->duration);
  const milliseconds failure_retention =
      wire::failure_retention_of(service, {}, call.options.handler_defaults);
  if (failure_retention.count() > 0)
    view["failure_retention"] = wire::duration_text(failure_retention);
  if (service.split) {
    view["canary"] = {{"deployment_id", service.split->deployment.text()},
                      {"revision", service.split->revision},
                      {"percent", wire::percent_of(service.split->share)}};
  }
  for (const std::string& notice : capped_journals(service, call.options.handler_defaults))
    view["info"].push_back({{"message", notice}});
  return view;
}

// The member "reads" or nothing; `wrong` says why it is neither.
std::optional<std::string> read_mode_in(const json& body, std::string& wrong) {
  const auto found = body.find("reads");
  if (found == body.end() || found->is_null()) return std::nullopt;
  if (found->is_string()) return found->get<std::string>();
  wrong = std::string("reads: expected leader, follower or stale, got ") + found->type_name();
  return std::nullopt;
}

// Values are arrays of byte values, or text.
std::optional<std::string> state_value(const json& value, const std::string& key,
                                       std::string& wrong) {
  if (value.is_string()) return value.get<std::string>();
  std::string bytes;
  if (!value.is_array()) wrong = "new_state." + key + ": expected an array of bytes";
  for (std::size_t i = 0; value.is_array() && i < value.size(); ++i) {
    if (!value[i].is_number_unsigned() || value[i].get<std::uint64_t>() > 255) {
      wrong =
          "new_state." + key + "[" + std::to_string(i) + "]: expected u8, got " + value[i].dump();
      return std::nullopt;
    }
    bytes += static_cast<char>(value[i].get<std::uint64_t>());
  }
  if (!wrong.empty()) return std::nullopt;
  return bytes;
}

// {object_key, new_state, version?} into a command; `wrong` when it is not of that form.
wire::PatchState patch_of(const json& body, std::string& wrong) {
  wire::PatchState patch;
  for (const char* needed : {"object_key", "new_state"}) {
    if (!body.is_object() || !body.contains(needed)) {
      wrong = "missing field `" + std::string(needed) + "`";
      return patch;
    }
  }
  const auto version = body.find("version");
  const bool has_version = version != body.end() && !version->is_null();
  if (!body["object_key"].is_string()) wrong = "object_key: expected a string";
  if (!body["new_state"].is_object()) wrong = "new_state: expected an object";
  if (has_version && !version->is_string()) wrong = "version: expected a string";
  if (!wrong.empty()) return patch;
  patch.target.key = body["object_key"].get<std::string>();
  if (has_version) patch.expected_version = version->get<std::string>();
  for (const auto& [key, value] : body["new_state"].items()) {
    auto bytes = state_value(value, key, wrong);
    if (!bytes) return patch;
    patch.state.push_back({.key = key, .value = std::move(*bytes)});
  }
  return patch;
}

// Copies the member "scope" into the target. Returns the reply that refuses it, if any.
MaybeReply take_scope(const Call& call, const json& body, wire::Target& target) {
  const auto scope = body.find("scope");
  if (scope == body.end() || scope->is_null()) return std::nullopt;
  if (!scope->is_string()) return wrong_shape("scope: expected a string");
  target.scope = scope->get<std::string>();
  const std::string wrong(wire::wrong_scope(target.scope));
  if (!wrong.empty()) return refused(400, "bad scope: " + wrong);
  // An edit that changes nothing only checks that every node supports scopes.
  const auto supported =
      edit_schema(call, "a scope", [](wire::Schema&) { return OrRefused<void>(); });
  if (!supported) return refused(supported.error());
  return std::nullopt;
}

}  // namespace

MaybeReply list_services(Call& call) {
  const auto schema = visible_schema(call);
  if (!schema) return refused(schema.error());
  ordered_json body;
  body["services"] = ordered_json::array();
  for (const wire::Service& service : schema->services) {
    body["services"].push_back(current_view_of(service, call));
  }
  return json_reply(200, body);
}

MaybeReply get_service(Call& call) {
  const auto schema = call.needs.registry.current();
  if (!schema) return refused(schema.error());
  const wire::Service* service = schema->find_service(call.parameter());
  if (!service) return no_such_service(call.parameter());
  return json_reply(200, current_view_of(*service, call));
}

MaybeReply modify_service(Call& call) {
  const auto parsed = json_body<json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  const json& body = std::get<json>(parsed);
  if (!body.is_object()) return wrong_shape("expected an object");
  std::string wrong;
  ServicePatch patch{
      .idempotency_retention = span(body, "idempotency_retention", wrong),
      .workflow_completion_retention = span(body, "workflow_completion_retention", wrong),
      .journal_retention = span(body, "journal_retention", wrong),
      .inactivity_timeout = span(body, "inactivity_timeout", wrong),
      .abort_timeout = span(body, "abort_timeout", wrong),
      .reads = read_mode_in(body, wrong),
      .state_ttl = state_ttl_in(body, wrong),
      .failure_retention = span(body, "failure_retention", wrong)};
  for (const auto& [name, flag] : {std::pair("public", &patch.is_public), {"keep", &patch.keep}}) {
    const json given = body.value(name, json());
    if (given.is_boolean()) *flag = given.get<bool>();
    if (!given.is_boolean() && !given.is_null())
      wrong = std::string(name) + ": invalid type, expected a boolean";
  }
  if (!wrong.empty()) return wrong_shape(wrong);
  patch.is_recorded = call.needs.uses(wire::kept_patches);
  if (patch.keep == true && !patch.is_recorded) return needs_upgrade("keep");
  if (patch.failure_retention && !call.needs.uses(wire::repairs))
    return needs_upgrade("failure_retention");
  const auto schema = call.needs.registry.modify(call.parameter(), patch);
  if (!schema) return refused(schema.error());
  const wire::Service* service = schema->find_service(call.parameter());
  if (!service) return no_such_service(call.parameter());
  ordered_json view = current_view_of(*service, call);
  for (const std::string& notice : overridden_options(*service, patch))
    view["info"].push_back({{"message", notice}});
  return json_reply(200, view);
}

MaybeReply list_handlers(Call& call) {
  const auto schema = call.needs.registry.current();
  if (!schema) return refused(schema.error());
  const wire::Service* service = schema->find_service(call.parameter());
  if (!service) return no_such_service(call.parameter());
  ordered_json body;
  body["handlers"] = ordered_json::array();
  for (const wire::Handler& handler : service->handlers) {
    body["handlers"].push_back(view_of<ordered_json>(handler, *service));
  }
  return json_reply(200, body);
}

MaybeReply get_handler(Call& call) {
  const auto schema = call.needs.registry.current();
  if (!schema) return refused(schema.error());
  const wire::Service* service = schema->find_service(call.parameters[0]);
  const wire::Handler* handler =
      service ? wire::find_handler(*service, call.parameters[1]) : nullptr;
  if (!handler) {
    return refused(404, "The requested handler '" + call.parameters[1] + "' on service '" +
                            call.parameters[0] + "' does not exist");
  }
  return json_reply(200, view_of<ordered_json>(*handler, *service));
}

MaybeReply modify_handler(Call& call) {
  const auto parsed = json_body<json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  const json& body = std::get<json>(parsed);
  if (!body.is_object()) return wrong_shape("expected an object");
  std::string wrong;
  const ServicePatch patch{.reads = read_mode_in(body, wrong), .handler = call.parameters[1]};
  for (const auto& member : body.items()) {
    if (member.key() != "reads") wrong = "unknown field `" + member.key() + "`, expected `reads`";
  }
  if (wrong.empty() && !patch.reads) wrong = "missing field `reads`";
  if (!wrong.empty()) return wrong_shape(wrong);
  const auto schema = call.needs.registry.modify(call.parameters[0], patch);
  if (!schema) return refused(schema.error());
  return get_handler(call);
}

MaybeReply modify_state(Call& call) {
  const auto parsed = json_body<json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  std::string wrong;
  wire::PatchState patch = patch_of(std::get<json>(parsed), wrong);
  if (!wrong.empty()) return wrong_shape(wrong);
  if (MaybeReply refusal = take_scope(call, std::get<json>(parsed), patch.target)) return refusal;

  const auto schema = call.needs.registry.current();
  if (!schema) return refused(schema.error());
  const wire::Service* service = schema->find_service(call.parameter());
  if (!service) return no_such_service(call.parameter());
  if (service->type == wire::ServiceType::service) {
    return refused(400, "Cannot modify state for service type Service");
  }
  patch.target.service_type = service->type;
  patch.target.handler_type = wire::HandlerType::exclusive;
  patch.target.service = service->name;
  const std::uint64_t partition_key = wire::partition_key_of(patch.target.scope, patch.target.key);
  wire::Command command;
  command.body = patch;
  const Result<void> submitted = submit(call, partition_key, std::move(command));
  if (!submitted) return unavailable(submitted.error());
  if (patch.expected_version.empty()) return empty(202);
  return with_warning(empty(202), unapplied_state_warning(call, patch));
}

}  // namespace perdure::admin

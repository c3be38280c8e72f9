// The routes under /hooks. A hook is a part of the schema (wire/hooks.h).
#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/admin/authorization.h"
#include "engine/admin/schema_edit.h"
#include "engine/admin/text.h"
#include "engine/authz/visible.h"
#include "engine/schedule/callee.h"
#include "engine/wire/json.h"
#include "engine/wire/time_text.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

constexpr std::array<wire::HookEvent, 4> hook_events = {
    wire::HookEvent::failed, wire::HookEvent::paused, wire::HookEvent::killed,
    wire::HookEvent::overdue};
constexpr std::size_t hook_name_bytes_max = 128, hook_text_bytes_max = 1024;
constexpr std::chrono::milliseconds hook_after_min = std::chrono::seconds(1);
constexpr std::chrono::milliseconds hook_after_max = std::chrono::days(3650);

Result<void> check_hook_name(std::string_view name) {
  const auto is_control = [](unsigned char byte) { return byte < ' ' || byte == 0x7f; };
  if (!name.empty() && name.size() <= hook_name_bytes_max && name != "." && name != ".." &&
      wire::utf8_prefix(name) == name.size() && std::ranges::none_of(name, is_control))
    return {};
  return fail(Code::invalid, "name: must be 1 to 128 bytes of UTF-8 without control characters");
}

// A response's own fields are ignored, so that what GET returns can be sent back.
Result<void> check_hook_fields(const nlohmann::json& body, const std::string& name) {
  if (!body.is_object()) return fail(Code::invalid, "expected an object");
  constexpr auto known =
      std::to_array<std::string_view>({"source", "on", "after", "target", "name", "info"});
  for (const auto& [field, value] : body.items()) {
    if (std::ranges::count(known, field) == 0)
      return fail(Code::invalid,
                  "unknown field `" + field + "`; the fields are source, on, after and target");
  }
  if (body.contains("name") && body["name"] != name)
    return fail(Code::invalid, "name: differs from that in the path");
  return {};
}

Result<std::string> hook_text(const nlohmann::json& body, const std::string& field) {
  const nlohmann::json value = body.value(field, nlohmann::json());
  if (value.is_null()) return fail(Code::invalid, "missing field `" + field + "`");
  if (!value.is_string() || value.get_ref<const std::string&>().size() > hook_text_bytes_max)
    return fail(Code::invalid, field + ": expected a string of at most 1,024 bytes");
  return std::string(wire::bare_value(value.get_ref<const std::string&>()));
}

Result<void> take_source(wire::Hook& hook, const std::string& source) {
  const std::size_t slash = source.find('/');
  hook.service = source.substr(0, slash);
  hook.handler = slash == std::string::npos ? "*" : source.substr(slash + 1);
  if (!hook.service.empty() && !hook.handler.empty() && !hook.handler.contains('/') &&
      source.find_first_of(" ,") == std::string::npos)
    return {};
  return fail(Code::invalid, "source: '" + source +
                                 "' is not one Service/handler without a key; * matches any text");
}

Result<void> take_events(wire::Hook& hook, const nlohmann::json& on) {
  const std::string expected = "on: expected one or more of failed, paused, killed and overdue";
  std::vector<std::string> words;
  if (on.is_string()) words = wire::list_value(on.get_ref<const std::string&>());
  for (std::size_t i = 0; on.is_array() && i < on.size(); ++i)
    words.push_back(on[i].is_string() ? on[i].get<std::string>() : on[i].dump());
  for (const std::string& word : words) {
    const auto name = [](wire::HookEvent event) { return wire::name_of(event); };
    const auto* const event = std::ranges::find(hook_events, wire::keyword_of(word), name);
    if (event == hook_events.end())
      return fail(Code::invalid, expected + ", not '" +
                                     wire::utf8_text(word.substr(0, hook_name_bytes_max)) + "'");
    hook.events |= wire::Hook::bit_of(*event);
  }
  return hook.events != 0 ? Result<void>() : fail(Code::invalid, expected);
}

Result<void> take_after(wire::Hook& hook, const nlohmann::json& body) {
  const bool has_after = !body.value("after", nlohmann::json()).is_null();
  if (has_after != hook.reports(wire::HookEvent::overdue)) {
    return fail(Code::invalid,
                has_after ? "after: has an effect only if `on` includes overdue"
                          : "missing field `after`, which says when an invocation is overdue");
  }
  if (!has_after) return {};
  if (!body["after"].is_string())
    return fail(Code::invalid, "after: expected a duration with a unit, such as \"60s\"");
  TRY(text, hook_text(body, "after"));
  const Result<std::chrono::milliseconds> after = wire::duration_value(text);
  if (!after) return fail(Code::invalid, "after: " + after.error().detail);
  if (*after < hook_after_min || *after > hook_after_max)
    return fail(Code::invalid, "after: must be between 1 second and 3,650 days");
  hook.after = *after;
  return {};
}

// The target is resolved later, against the schema that the hook is added to.
Result<wire::Hook> hook_in(const std::string& name, const nlohmann::json& body) {
  TRY_VOID(check_hook_name(name));
  TRY_VOID(check_hook_fields(body, name));
  wire::Hook hook{.name = name};
  TRY(source, hook_text(body, "source"));
  TRY_VOID(take_source(hook, source));
  TRY_VOID(take_events(hook, body.value("on", nlohmann::json())));
  TRY_VOID(take_after(hook, body));
  return hook;
}

OrRefused<wire::Target> hook_target(const std::string& text, const wire::Schema& schema) {
  const auto invalid = [](int status, const std::string& why) {
    return std::unexpected(Refused{.status = status, .message = "Invalid hook: target: " + why});
  };
  Result<schedule::Callee> callee = schedule::find_callee({.target = text}, schema, {});
  if (!callee)
    return invalid(callee.error().code == Code::not_found ? 404 : 400, callee.error().detail);
  if (callee->target.handler_type == wire::HandlerType::workflow)
    return invalid(
        400, "a workflow runs only once for each key; use a handler of a service or an object");
  return std::move(callee->target);
}

nlohmann::ordered_json hook_json(const wire::Hook& hook, const wire::Schema& schema) {
  nlohmann::ordered_json view{{"name", hook.name}, {"source", hook.service + "/" + hook.handler}};
  for (const wire::HookEvent event : hook_events) {
    if (hook.reports(event)) view["on"].push_back(wire::name_of(event));
  }
  if (hook.reports(wire::HookEvent::overdue)) view["after"] = wire::duration_text(hook.after);
  view["target"] = hook.target.text();
  const auto is_watched = [&hook](const wire::Service& service) {
    return std::ranges::any_of(service.handlers, [&](const wire::Handler& handler) {
      return hook.watches(service.name, handler.name);
    });
  };
  if (std::ranges::none_of(schema.services, is_watched))
    view["info"].push_back({{"message", "No registered handler matches the source."}});
  if (const auto target = hook_target(hook.target.text(), schema); !target)
    view["info"].push_back({{"message", target.error().message}});
  return view;
}

Refused unknown_hook(const std::string& name) {
  return {.status = 404, .message = "The requested hook '" + name + "' does not exist"};
}

// A hook shows the failures of its source to its target, so it needs the right for both.
OrRefused<void> may_change_hook(const Call& call, std::string_view source,
                                std::string_view target) {
  TRY_VOID(require(call.caller(), authz::Right::deploy, source));
  return require(call.caller(), authz::Right::deploy, target);
}

}  // namespace

MaybeReply list_hooks(Call& call) {
  auto hooks = nlohmann::ordered_json::array();
  const auto read = call.needs.registry.read([&](const wire::Schema& schema) {
    for (const wire::Hook& hook : schema.hooks) {
      if (authz::is_visible(call.caller(), hook)) hooks.push_back(hook_json(hook, schema));
    }
  });
  return read ? json_reply(200, nlohmann::ordered_json{{"hooks", hooks}}) : refused(read.error());
}

MaybeReply get_hook(Call& call) {
  Reply reply = refused(unknown_hook(call.parameter()));
  const auto read = call.needs.registry.read([&](const wire::Schema& schema) {
    const auto hook = std::ranges::find(schema.hooks, call.parameter(), &wire::Hook::name);
    if (hook != schema.hooks.end() && authz::is_visible(call.caller(), *hook))
      reply = json_reply(200, hook_json(*hook, schema));
  });
  return read ? reply : refused(read.error());
}

MaybeReply put_hook(Call& call) {
  const auto parsed = json_body<nlohmann::json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  const auto& body = std::get<nlohmann::json>(parsed);
  Result<wire::Hook> hook = hook_in(call.parameter(), body);
  const Result<std::string> target =
      hook ? hook_text(body, "target") : std::unexpected(hook.error());
  if (!target) return refused(400, "Invalid hook: " + target.error().detail);
  if (const auto allowed = may_change_hook(call, hook->service, authz::service_of_target(*target));
      !allowed)
    return refused(allowed.error());
  if (!call.needs.uses(wire::invocation_hooks)) return needs_upgrade("A hook");
  bool is_new = false;
  const auto stored = edit_schema(call, "a hook", [&](wire::Schema& schema) -> OrRefused<void> {
    TRY(resolved, hook_target(*target, schema));
    hook->target = std::move(resolved);
    auto place = std::ranges::lower_bound(schema.hooks, hook->name, {}, &wire::Hook::name);
    is_new = place == schema.hooks.end() || place->name != hook->name;
    if (!is_new && !may_change_hook(call, place->service, place->target.service))
      return std::unexpected(name_is_taken("hook", hook->name));
    if (is_new && schema.hooks.size() >= wire::hooks_max) {
      return std::unexpected(Refused{.status = 409,
                                     .message = "There are " + std::to_string(wire::hooks_max) +
                                                " hooks, which is the limit."});
    }
    if (is_new) place = schema.hooks.emplace(place);
    *place = *hook;
    return {};
  });
  return stored ? json_reply(is_new ? 201 : 200, hook_json(*hook, *stored))
                : refused(stored.error());
}

MaybeReply delete_hook(Call& call) {
  const auto stored = edit_schema(call, "a hook", [&call](wire::Schema& schema) -> OrRefused<void> {
    const auto hook = std::ranges::find(schema.hooks, call.parameter(), &wire::Hook::name);
    if (hook == schema.hooks.end() || !authz::is_visible(call.caller(), *hook))
      return std::unexpected(unknown_hook(call.parameter()));
    TRY_VOID(may_change_hook(call, hook->service, hook->target.service));
    schema.hooks.erase(hook);
    return {};
  });
  return stored ? empty(204) : refused(stored.error());
}

}  // namespace perdure::admin

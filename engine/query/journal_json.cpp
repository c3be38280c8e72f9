#include "engine/query/journal_json.h"

#include <nlohmann/json.hpp>

#include "engine/base/match.h"
#include "engine/wire/json.h"
#include "engine/wire/scope.h"

namespace perdure::query {
namespace {

using Json = nlohmann::ordered_json;
using enum wire::MessageType;

constexpr std::size_t shown_bytes_max = 64 << 10;  // of a payload; it may have many MiB

// Written as a list of numbers, which as values of JSON would take sixteen times the memory.
Json bytes(std::string_view content) {
  const std::string_view shown = content.substr(0, shown_bytes_max);
  return Json::binary(Json::binary_t::container_type(shown.begin(), shown.end()));
}

void append_tree(std::string& out, const Json& json) {
  if (json.is_object()) {
    out += '{';
    for (auto member = json.begin(); member != json.end(); ++member) {
      if (out.back() != '{') out += ',';
      wire::append_json(out, member.key());
      out += ':';
      append_tree(out, member.value());
    }
    out += '}';
  } else if (json.is_array()) {
    out += '[';
    for (const Json& item : json) {
      if (out.back() != '[') out += ',';
      append_tree(out, item);
    }
    out += ']';
  } else if (json.is_binary()) {
    out += '[';
    for (const std::uint8_t byte : json.get_binary()) {
      if (out.back() != '[') out += ',';
      out += std::to_string(byte);
    }
    out += ']';
  } else {
    out += json.dump(-1, ' ', false, Json::error_handler_t::replace);
  }
}

std::string text_of(const Json& json) {
  std::string text;
  append_tree(text, json);
  return text;
}

// "Void", {"Success":[52,50]} or {"Failure":{"code":500,"message":"no"}}
Json result(const std::monostate&) { return "Void"; }
Json result(const wire::Void&) { return "Void"; }
Json result(const wire::Value& value) { return {{"Success", bytes(value.content)}}; }
Json result(const wire::Failure& failure) {
  Json told{{"code", failure.code}, {"message", failure.message}};
  for (const auto& [key, value] : failure.metadata) {
    told["metadata"].push_back({{"key", key}, {"value", value}});
  }
  return {{"Failure", std::move(told)}};
}
template <class... Kinds>
Json result(const std::variant<Kinds...>& any) {
  return std::visit([](const auto& one) { return result(one); }, any);
}

Json headers(const std::vector<wire::KeyValue>& headers) {
  Json list = Json::array();
  for (const auto& [name, value] : headers) list.push_back({{"name", name}, {"value", value}});
  return list;
}

Json scope_json(const std::optional<std::string>& scope) {
  return scope && !scope->empty() ? Json(*scope) : Json();
}

Json invocation_target(const std::string& service, const std::string& key,
                       const std::string& handler, const std::optional<std::string>& scope,
                       const wire::Schema& schema) {
  const wire::Service* const known = schema.find_service(service);
  const wire::Handler* const called = known ? wire::find_handler(*known, handler) : nullptr;
  const wire::ServiceType type = known ? known->type : wire::ServiceType::service;
  Json target{{"name", service}};
  if (type != wire::ServiceType::service) target["key"] = key;
  target["handler"] = handler;
  if (type != wire::ServiceType::service) {
    target["handler_ty"] = wire::name_of(called ? called->type : wire::HandlerType::exclusive);
  }
  target["scope"] = scope_json(scope);
  return {{wire::name_of(type), std::move(target)}};
}

// What calls have in common.
template <class Call>
Json request(const Call& call, const JournalContext& context) {
  const auto callee = context.callees.find(call.invocation_id_notification_idx);
  const Json kept{{"secs", 0}, {"nanos", 0}};
  const Json no_span{{"trace_id", Json(std::vector<int>(16))},
                     {"span_id", Json(std::vector<int>(8))},
                     {"trace_flags", 0},
                     {"is_remote", false},
                     {"trace_state", ""}};
  Json made{{"invocation_id", callee == context.callees.end() ? "" : callee->second},
            {"invocation_target", invocation_target(call.service_name, call.key, call.handler_name,
                                                    call.scope, context.schema)},
            {"span_context", {{"span_context", no_span}, {"cause", nullptr}}},
            {"parameter", bytes(call.parameter)},
            {"headers", headers(call.headers)},
            {"idempotency_key", call.idempotency_key ? Json(*call.idempotency_key) : Json()},
            {"completion_retention_duration", kept},
            {"journal_retention_duration", kept}};
  if (call.limit_key && !call.limit_key->empty()) made["limit_key"] = *call.limit_key;
  return made;
}

// Whole, with the partition's key: the command line makes the invocation's id of it.
Json idempotency_id(const wire::IdempotentRequestTarget& of) {
  return {{"service_name", of.service_name},
          {"service_key", of.service_key ? Json(*of.service_key) : Json()},
          {"service_handler", of.handler_name},
          {"idempotency_key", of.idempotency_key},
          {"scope", scope_json(of.scope)},
          {"partition_key", wire::attached_id(of).partition_key}};
}
Json service_id(const wire::WorkflowTarget& of) {
  return {{"service_name", of.workflow_name},
          {"key", of.workflow_key},
          {"partition_key", wire::attached_id(of).partition_key},
          {"scope", scope_json(of.scope)}};
}

Json attach_target(const wire::AttachCommand& attach) {
  return match(
      attach.target, [](const std::monostate&) { return Json(); },
      [](const std::string& id) -> Json { return {{"InvocationId", id}}; },
      [](const wire::IdempotentRequestTarget& request) -> Json {
        return {{"IdempotentRequest", idempotency_id(request)}};
      },
      [](const wire::WorkflowTarget& workflow) -> Json {
        return {{"Workflow", service_id(workflow)}};
      });
}

struct EagerKeys {
  wire::StateKeys keys;
  std::string name;
  static constexpr auto fields = wire::list(wire::field(14, "keys", &EagerKeys::keys),
                                            wire::field(12, "name", &EagerKeys::name));
};

// A command's own fields; `make` is given it decoded.  What does not decode has none.
template <class Command, class Make>
Json fields_of(std::string_view payload, Make make) {
  const Result<Command> command = wire::decode<Command>(payload);
  if (!command) return Json::object();
  Json json = make(*command);
  if constexpr (requires { command->name; }) {
    json["name"] = command->name;
  } else {
    json["name"] = command->entry_name;
  }
  return json;
}

Json keyed(const wire::PromiseCommand& c) {
  return {{"key", c.key}, {"completion_id", c.result_completion_id}};
}
Json completed(const wire::CompletableCommand& c) {
  return {{"completion_id", c.result_completion_id}};
}
Json attached(const wire::AttachCommand& c) {
  return {{"target", attach_target(c)}, {"completion_id", c.result_completion_id}};
}

Json state_command(wire::MessageType type, std::string_view payload) {
  switch (type) {
    case get_lazy_state_command:
      return fields_of<wire::GetLazyStateCommand>(payload, [](const auto& c) -> Json {
        return {{"key", c.key}, {"completion_id", c.result_completion_id}};
      });
    case set_state_command:
      return fields_of<wire::SetStateCommand>(payload, [](const auto& c) -> Json {
        return {{"key", c.key}, {"value", bytes(c.value.content)}};
      });
    case clear_state_command:
      return fields_of<wire::ClearStateCommand>(
          payload, [](const auto& c) -> Json { return {{"key", c.key}}; });
    case clear_all_state_command:
      return fields_of<wire::CompletableCommand>(payload,
                                                 [](const auto&) { return Json::object(); });
    case get_lazy_state_keys_command:
      return fields_of<wire::CompletableCommand>(payload, completed);
    case get_eager_state_command:
      return fields_of<wire::GetEagerStateCommand>(payload, [](const auto& c) -> Json {
        return {{"key", c.key}, {"result", result(c.result)}};
      });
    default:
      return fields_of<EagerKeys>(
          payload, [](const auto& c) -> Json { return {{"state_keys", c.keys.keys}}; });
  }
}

Json signal_id(const wire::SendSignalCommand& c) {
  return match(
      c.signal, [](const std::monostate&) { return Json(); },
      [](std::uint32_t index) -> Json { return {{"Index", index}}; },
      [](const std::string& name) -> Json { return {{"Name", name}}; });
}

Json command(wire::MessageType type, std::string_view payload, const JournalContext& context) {
  switch (type) {
    case input_command:
      return fields_of<wire::InputCommand>(payload, [](const auto& c) -> Json {
        return {{"headers", headers(c.headers)}, {"payload", bytes(c.value.content)}};
      });
    case output_command:
      return fields_of<wire::OutputCommand>(
          payload, [](const auto& c) -> Json { return {{"result", result(c.result)}}; });
    case get_promise_command:
    case peek_promise_command: return fields_of<wire::PromiseCommand>(payload, keyed);
    case complete_promise_command:
      return fields_of<wire::CompletePromiseCommand>(payload, [](const auto& c) -> Json {
        return {{"key", c.key},
                {"value", result(c.completion)},
                {"completion_id", c.result_completion_id}};
      });
    case sleep_command:
      return fields_of<wire::SleepCommand>(payload, [](const auto& c) -> Json {
        return {{"wake_up_time", c.wake_up_time}, {"completion_id", c.result_completion_id}};
      });
    case call_command:
      return fields_of<wire::CallCommand>(payload, [&](const auto& c) -> Json {
        return {{"request", request(c, context)},
                {"invocation_id_completion_id", c.invocation_id_notification_idx},
                {"result_completion_id", c.result_completion_id}};
      });
    case one_way_call_command:
      return fields_of<wire::OneWayCallCommand>(payload, [&](const auto& c) -> Json {
        return {{"request", request(c, context)},
                {"invoke_time", c.invoke_time},
                {"invocation_id_completion_id", c.invocation_id_notification_idx}};
      });
    case send_signal_command:
      return fields_of<wire::SendSignalCommand>(payload, [](const auto& c) -> Json {
        return {{"target_invocation_id", c.target_invocation_id},
                {"signal_id", signal_id(c)},
                {"result", result(c.result)}};
      });
    case run_command: return fields_of<wire::CompletableCommand>(payload, completed);
    case attach_invocation_command:
    case get_invocation_output_command: return fields_of<wire::AttachCommand>(payload, attached);
    case complete_awakeable_command:
      return fields_of<wire::CompleteAwakeableCommand>(payload, [](const auto& c) -> Json {
        return {{"id", c.awakeable_id}, {"result", result(c.result)}};
      });
    default: return state_command(type, payload);
  }
}

// Only "Success", of {"Success":[52,50]}.
Json kind_of(const Json& result) {
  return result.is_object() && !result.empty() ? Json(result.begin().key()) : result;
}

Json without_payloads(Json command, wire::MessageType type) {
  for (const char* payload : {"headers", "payload", "value", "state_keys"}) command.erase(payload);
  if (command.contains("result")) command["result"] = kind_of(command["result"]);
  const bool is_call = command.contains("request");
  if (is_call) {
    Json lite{{"invocation_id", command["request"]["invocation_id"]},
              {"invocation_target", command["request"]["invocation_target"]}};
    command.erase("request");
    lite.update(command);
    command = std::move(lite);
  }
  const bool is_named = (is_call || type == run_command || type == sleep_command) &&
                        !command.value("name", std::string()).empty();
  if (!is_named) command.erase("name");
  return command;
}

// "Run" of RunCommand and RunCompletion.
std::string bare_name(wire::MessageType type) {
  std::string name(wire::name_of(type));
  for (const std::string_view end : {"Command", "Completion", "Notification"}) {
    if (name.ends_with(end)) name.erase(name.size() - end.size());
  }
  return name;
}

Json notification(wire::MessageType type, std::string_view payload, Detail detail) {
  const auto told = wire::decode<wire::Notification>(payload);
  if (!told || told->id.index() == 0) return Json::object();
  const auto* const callee = std::get_if<std::string>(&told->result);
  const auto* const keys = std::get_if<wire::StateKeys>(&told->result);
  Json what = match(
      told->result, [](const std::string&) { return Json("InvocationId"); },
      [](const wire::StateKeys&) { return Json("StateKeys"); },
      [](const auto& plain) { return result(plain); });
  const bool is_signal = type == signal_notification;
  Json id;
  if (told->id.index() == 1) id = {{"CompletionId", std::get<1>(told->id)}};
  if (told->id.index() == 2) id = {{"SignalIndex", std::get<2>(told->id)}};
  if (told->id.index() == 3) id = {{"SignalName", std::get<3>(told->id)}};
  if (detail == Detail::lite) {
    Json kind = is_signal ? Json("Signal") : Json{{"Completion", bare_name(type)}};
    return {{"ty", std::move(kind)}, {"id", std::move(id)}, {"result", kind_of(what)}};
  }
  if (is_signal) {
    Json which = told->id.index() == 3 ? Json{{"Name", std::get<3>(told->id)}}
                                       : Json{{"Index", id.begin().value()}};
    return {{"Signal", {{"id", std::move(which)}, {"result", std::move(what)}}}};
  }
  Json completion{{"completion_id", id.begin().value()}};
  if (callee) completion["invocation_id"] = *callee;
  if (keys) completion["state_keys"] = keys->keys;
  if (!callee && !keys && type != sleep_completion) completion["result"] = std::move(what);
  return {{"Completion", {{bare_name(type), std::move(completion)}}}};
}

Json tree(const wire::Future& future) {
  static constexpr std::array<std::string_view, 5> names = {
      "Unknown", "FirstCompleted", "AllCompleted", "FirstSucceededOrAllFailed",
      "AllSucceededOrFirstFailed"};
  Json all = Json::array();
  const auto add = [&all](const char* kind, const auto& ids) {
    for (const auto& id : ids) all.push_back({{"Single", {{kind, id}}}});
  };
  add("CompletionId", future.completions);
  add("SignalIndex", future.signals);
  add("SignalName", future.named_signals);
  for (const wire::Future& nested : future.nested) all.push_back(tree(nested));
  const auto combinator = static_cast<std::size_t>(future.combinator);
  return {{names[combinator < names.size() ? combinator : 0], std::move(all)}};
}

}  // namespace

std::string future_as_json(const wire::Future& future) { return text_of(tree(future)); }

std::string entry_type(wire::MessageType type) {
  return (wire::is_command(type) ? "Command: " : "Notification: ") + bare_name(type);
}

std::string entry_as_json(const wire::FrameView& frame, const JournalContext& context,
                          Detail detail) {
  const wire::MessageType type = frame.header.type;
  if (!wire::is_command(type)) {
    return text_of({{"Notification", notification(type, frame.payload, detail)}});
  }
  Json body = command(type, frame.payload, context);
  if (detail == Detail::lite) body = without_payloads(std::move(body), type);
  return text_of({{"Command", {{bare_name(type), std::move(body)}}}});
}

}  // namespace perdure::query

// How a service is called through the ingress, as an OpenAPI document: per handler a call, a
// send, and an attach and an output where these go by a key that people know.
#include <nlohmann/json.hpp>

#include "engine/admin/openapi_schemas.h"
#include "engine/admin/routes.h"
#include "engine/admin/text.h"
#include "engine/io/media_type.h"
#include "engine/wire/json.h"

namespace perdure::admin {
namespace {

using nlohmann::ordered_json;

ordered_json ref(std::string_view kind, std::string_view name) {
  return {{"$ref", std::string("#/components/").append(kind).append("/").append(name)}};
}

class Document {
 public:
  explicit Document(const wire::Service& service);

  ordered_json made(const std::string& ingress);

 private:
  bool keyed() const { return service_.type != wire::ServiceType::service; }
  // "/restate/call/Obj/{key}/add"
  std::string path(std::string_view before, std::string_view after) const {
    return std::string(before).append(service_.name).append(keyed() ? "/{key}" : "").append(after);
  }
  ordered_json parameters(std::initializer_list<std::string_view> more) const {
    ordered_json all = ordered_json::array();
    if (keyed()) all.push_back(ref("parameters", "key"));
    for (const std::string_view name : more) all.push_back(ref("parameters", name));
    return all;
  }
  ordered_json body(const std::string& content_type, const std::string& json_schema,
                    const std::string& name);
  ordered_json operation(const wire::Handler& handler, std::string suffix, std::string sentence,
                         ordered_json parameters) const;
  void add(const wire::Handler& handler);
  void add_calls(const wire::Handler& handler, const ordered_json& answer);
  void add_call(const std::string& verb, const wire::Handler& handler, ordered_json call);
  void add_looks(const wire::Handler& handler, const ordered_json& answer);

  const wire::Service& service_;
  ordered_json paths_ = ordered_json::object();
  nlohmann::json components_;
  OpenApiSchemas schemas_{components_};
};

ordered_json Document::body(const std::string& content_type, const std::string& json_schema,
                            const std::string& name) {
  const std::string type = io::media_type_of(content_type);
  const bool is_json = type == "application/json" || type.ends_with("+json");
  const auto declared = wire::json_from_text<nlohmann::json>(json_schema);
  // Generators leave out a body that has no schema.
  ordered_json schema = ordered_json::object();
  if (declared && declared->is_object() && !declared->empty())
    schema["$ref"] = schemas_.add(*declared, name);
  ordered_json content;
  // They also need a type that a client can send.
  if (type == "*/*" || type == "application/*") content["application/json"]["schema"] = schema;
  if (schema.empty() && !is_json) {
    schema["type"] = "string";
    if (!type.starts_with("text/")) schema["format"] = "binary";
  }
  content[content_type]["schema"] = std::move(schema);
  return content;
}

ordered_json Document::operation(const wire::Handler& handler, std::string suffix,
                                 std::string sentence, ordered_json parameters) const {
  ordered_json made{{"summary", handler.name},
                    {"description", std::move(sentence)},
                    {"operationId", handler.name + suffix}};
  if (suffix == "Send") made["tags"] = {"Send"};
  if (suffix == "Attach") made["tags"] = {"Attach"};
  if (suffix == "Output") made["tags"] = {"Get Output"};
  if (!parameters.empty()) made["parameters"] = std::move(parameters);
  return made;
}

void Document::add(const wire::Handler& handler) {
  ordered_json answer{{"description", handler.output.content_type ? "" : "Empty"}};
  if (handler.output.content_type) {
    answer["content"] =
        body(*handler.output.content_type, handler.output.json_schema, handler.name + "Response");
  }
  add_calls(handler, answer);
  add_looks(handler, answer);
}

void Document::add_calls(const wire::Handler& handler, const ordered_json& answer) {
  const std::string whom = service_.name + " handler " + handler.name;
  const bool by_key = service_.type == wire::ServiceType::workflow;
  ordered_json called =
      operation(handler, "",
                handler.documentation.empty() ? "Call " + whom + " and wait for its response"
                                              : handler.documentation,
                by_key ? parameters({}) : parameters({"idempotencyKeyHeader"}));
  ordered_json sent =
      operation(handler, "Send", "Send a request to " + whom,
                by_key ? parameters({"delay"}) : parameters({"idempotencyKeyHeader", "delay"}));
  if (handler.input.content_type) {
    const ordered_json content =
        body(*handler.input.content_type, handler.input.json_schema, handler.name + "Request");
    called["requestBody"] =
        sent["requestBody"] = {{"content", content}, {"required", handler.input.required}};
  }
  const ordered_json failed = ref("responses", "GenericError");
  called["responses"] = {{"200", answer}, {"default", failed}};
  sent["responses"] = {
      {"200", ref("responses", "Send")}, {"202", ref("responses", "Send")}, {"default", failed}};
  add_call("call/", handler, std::move(called));
  add_call("send/", handler, std::move(sent));
}

// Adds the route without a scope, and the same in a scope.
void Document::add_call(const std::string& verb, const wire::Handler& handler, ordered_json call) {
  paths_[path("/restate/" + verb, "/" + handler.name)]["post"] = call;
  call["operationId"] = call["operationId"].get<std::string>() + "Scoped";
  ordered_json& all = call["parameters"];
  all.push_back(ref("parameters", "limitKeyHeader"));
  all.insert(all.begin(), ref("parameters", "scope"));
  paths_[path("/restate/scope/{scope}/" + verb, "/" + handler.name)]["post"] = std::move(call);
}

void Document::add_looks(const wire::Handler& handler, const ordered_json& answer) {
  const bool runs = handler.type == wire::HandlerType::workflow;
  if (service_.type == wire::ServiceType::workflow && !runs) return;
  const std::string before =
      runs ? path("/restate/workflow/", "")
           : path("/restate/invocation/", "/" + handler.name + "/{idempotencyKey}");
  const std::string whom = service_.name + "/" + handler.name;
  const auto look = [&](const char* suffix, std::string sentence) {
    ordered_json made = operation(handler, suffix, std::move(sentence),
                                  runs ? parameters({}) : parameters({"idempotencyKeyPath"}));
    made["deprecated"] = true;  // POST /restate/lookup, then by id
    made["responses"] = {{"200", answer},
                         {"404", ref("responses", "InvocationNotFoundError")},
                         {"default", ref("responses", "GenericError")}};
    return made;
  };
  paths_[before + "/attach"]["get"] = look("Attach", "Wait for a running " + whom + " to finish");
  ordered_json output = look("Output", "Get the output of " + whom + ", if it has finished");
  output["responses"]["470"] = ref("responses", "InvocationNotReadyError");
  paths_[before + "/output"]["get"] = std::move(output);
}

ordered_json text_parameter(const char* name, const char* where, const char* description) {
  return {{"name", name},
          {"in", where},
          {"description", description},
          {"required", std::string_view(where) == "path"},
          {"schema", {{"type", "string"}}}};
}

ordered_json error_response(const char* description) {
  return {{"description", description},
          {"content", {{"application/json", {{"schema", ref("schemas", "RestateError")}}}}}};
}

ordered_json error_schema() {
  const ordered_json text{{"type", "string"}};
  return {{"type", "object"},
          {"title", "RestateError"},
          {"required", {"message", "source"}},
          {"properties",
           {{"code", {{"type", "number"}}},
            {"message", text},
            {"stacktrace", text},
            {"source", {{"type", "string"}, {"enum", {"ingress", "invocation"}}}},
            {"metadata", {{"type", "object"}, {"additionalProperties", text}}}}}};
}

ordered_json send_schema() {
  return {{"type", "object"},
          {"title", "RestateSendResponse"},
          {"required", {"invocationId", "status"}},
          {"properties",
           {{"invocationId", {{"type", "string"}}},
            {"status", {{"type", "string"}, {"enum", {"Accepted", "PreviouslyAccepted"}}}},
            {"executionTime", {{"type", "string"}, {"format", "date-time"}}}}}};
}

ordered_json send_response() {
  return {{"description", "The invocation is stored durably and will run"},
          {"content", {{"application/json", {{"schema", ref("schemas", "RestateSendResponse")}}}}}};
}

ordered_json status_schema() {
  const ordered_json text{{"type", "string"}};
  const ordered_json error{{"type", "object"},
                           {"required", {"code", "message"}},
                           {"properties",
                            {{"code", {{"type", "number"}}},
                             {"message", text},
                             {"metadata", {{"type", "object"}, {"additionalProperties", text}}}}}};
  return {{"type", "object"},
          {"title", "RestateInvocationStatus"},
          {"required", ordered_json::array({"stage"})},
          {"properties",
           {{"stage", {{"type", "string"}, {"enum", {"created", "started", "completed"}}}},
            {"error", error}}}};
}

ordered_json target_schema() {
  ordered_json kinds = ordered_json::array();
  const auto add = [&kinds](const char* target,
                            std::initializer_list<const char*> required) -> ordered_json& {
    ordered_json& kind = kinds.emplace_back(ordered_json{{"type", "object"}});
    kind["required"] = ordered_json::array({"target"});
    kind["properties"]["target"] = {{"type", "string"}, {"enum", ordered_json::array({target})}};
    for (const char* name : required) {
      kind["required"].push_back(name);
      kind["properties"][name]["type"] = "string";
    }
    if (std::string_view(target) != "invocation") kind["properties"]["scope"]["type"] = "string";
    return kind;
  };
  add("invocation", {"invocationId"});
  add("workflow", {"workflowName", "workflowKey"});
  add("idempotentInvocation",
      {"service", "handler", "idempotencyKey"})["properties"]["key"]["type"] = "string";
  return {{"title", "RestateInvocationTarget"}, {"oneOf", std::move(kinds)}};
}

// GET /restate/{verb}/{invocationId}, and POST /restate/{verb} with the target in the body.
void add_retrieval(ordered_json& paths, const std::string& verb, const std::string& name,
                   const char* summary) {
  const auto json_of = [](const char* schema) -> ordered_json {
    return {{"application/json", {{"schema", ref("schemas", schema)}}}};
  };
  ordered_json operation{{"summary", summary}, {"operationId", name}};
  operation["tags"] = ordered_json::array({"Invocations"});
  ordered_json& responses = operation["responses"];
  responses["200"]["description"] = verb == "status" ? "The status" : "The handler's result";
  responses["200"]["content"]["application/json"]["schema"] =
      verb == "status" ? ref("schemas", "RestateInvocationStatus") : ordered_json::object();
  responses["404"] = ref("responses", "InvocationNotFoundError");
  if (verb == "output") responses["470"] = ref("responses", "InvocationNotReadyError");
  responses["default"] = ref("responses", "GenericError");

  ordered_json& by_id = paths["/restate/" + verb + "/{invocationId}"]["get"] = operation;
  by_id["parameters"] =
      ordered_json::array({text_parameter("invocationId", "path", "Id of the invocation")});
  operation["operationId"] = name + "ByTarget";
  operation["requestBody"] = {{"required", true}, {"content", json_of("RestateInvocationTarget")}};
  paths["/restate/" + verb]["post"] = std::move(operation);
}

// The handlers `get` and `getOutput` both have an operation "getOutput". The plain call keeps it.
void make_operation_ids_unique(ordered_json& paths) {
  UniqueNames ids;
  for (const bool plain_calls : {true, false}) {
    for (auto& [path, methods] : paths.items()) {
      if (path.starts_with("/restate/call/") != plain_calls) continue;
      for (ordered_json& operation : methods)
        operation["operationId"] = ids.take(operation["operationId"].get<std::string>());
    }
  }
}

Document::Document(const wire::Service& service)
    : service_(service),
      components_(ordered_json{{"RestateError", error_schema()},
                               {"RestateSendResponse", send_schema()},
                               {"RestateInvocationStatus", status_schema()},
                               {"RestateInvocationTarget", target_schema()}}) {}

ordered_json Document::made(const std::string& ingress) {
  for (const wire::Handler& handler : service_.handlers) {
    if (!wire::effective(service_, handler).ingress_private) add(handler);
  }
  add_retrieval(paths_, "attach", "attachInvocation", "Wait for an invocation to finish");
  add_retrieval(paths_, "output", "getInvocationOutput", "Get the result of a finished invocation");
  add_retrieval(paths_, "status", "getInvocationStatus", "Get the stage of an invocation");
  make_operation_ids_unique(paths_);
  ordered_json document{
      {"openapi", "3.1.0"},
      {"info", {{"title", service_.name}, {"version", std::to_string(service_.revision)}}}};
  if (!service_.documentation.empty()) {
    document["info"]["description"] = service_.documentation;
  }
  for (const wire::KeyValue& pair : service_.metadata) {
    document["info"]["x-restate-extensions"][pair.key] = pair.value;
  }
  if (!ingress.empty()) {
    document["servers"] = ordered_json::array({{{"url", ingress}, {"description", "Ingress"}}});
  }
  document["paths"] = paths_;
  ordered_json& components = document["components"];
  components["schemas"] = components_;
  components["parameters"] = {
      {"key", text_parameter("key", "path", "Key of the virtual object or workflow")},
      {"scope", text_parameter("scope", "path", "1 to 36 letters, digits, '_', '.' and '-'")},
      {"limitKeyHeader", text_parameter("x-restate-limit-key", "header",
                                        "Selects limits within the scope, such as a or a/b")},
      {"idempotencyKeyHeader",
       text_parameter("idempotency-key", "header",
                      "Requests with the same key share one invocation and receive its result")},
      {"idempotencyKeyPath",
       text_parameter("idempotencyKey", "path", "Idempotency key of the original request")},
      {"delay", text_parameter("delay", "query",
                               "Delay before the invocation starts, such as 10s or PT10S")}};
  components["responses"] = {
      {"GenericError", error_response("The invocation failed or the request was rejected")},
      {"InvocationNotFoundError", error_response("The invocation does not exist")},
      {"InvocationNotReadyError", error_response("The invocation has not completed yet")},
      {"Send", send_response()}};
  return document;
}

}  // namespace

MaybeReply get_service_openapi(Call& call) {
  const auto schema = call.needs.registry.current();
  if (!schema) return refused(schema.error());
  const wire::Service* service = schema->find_service(call.parameter());
  if (!service) {
    return refused(404, "The requested service '" + call.parameter() + "' does not exist");
  }
  return json_reply(200, Document(*service).made(ingress_endpoint_of(call.options)));
}

}  // namespace perdure::admin

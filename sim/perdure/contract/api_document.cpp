#include "sim/perdure/contract/api_document.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

namespace perdure::sim::contract {
namespace {

bool fits_pattern(std::string_view pattern, std::string_view path) {
  while (!pattern.empty() && !path.empty()) {
    const std::string_view wanted = pattern.substr(0, pattern.find('/', 1));
    const std::string_view given = path.substr(0, path.find('/', 1));
    if (wanted != given && !wanted.starts_with("/{")) return false;
    pattern.remove_prefix(wanted.size());
    path.remove_prefix(given.size());
  }
  return pattern.empty() && path.empty();
}

std::string with_case(std::string_view text, int (*change)(int)) {
  std::string changed(text);
  for (char& letter : changed) letter = static_cast<char>(change(letter));
  return changed;
}

const Json* json_schema_in(const Json& request_or_response) {
  if (!request_or_response.contains("content")) return nullptr;
  return &request_or_response.at("content").at("application/json").at("schema");
}

bool has_type(const Json& value, const std::string& type) {
  return type == "number" ? value.is_number() : type == value.type_name();
}

}  // namespace

ApiDocument::ApiDocument(Json document, Coverage* coverage)
    : document_(std::move(document)), coverage_(coverage) {
  if (coverage_ == nullptr) return;
  coverage_->add_message_types();
  for (const auto& [path, operations] : document_.at("paths").items()) {
    for (const auto& [method, operation] : operations.items()) {
      const std::string route = with_case(method, std::toupper) + " " + path;
      coverage_->note(route, false);
      for (const Json& parameter : operation.value("parameters", Json::array())) {
        if (parameter.at("in") == "query")
          coverage_->note(route + " ?" + parameter.at("name").get<std::string>(), false);
      }
      if (operation.contains("requestBody"))
        note_value(*json_schema_in(operation.at("requestBody")), nullptr);
    }
  }
}

ApiDocument::Route ApiDocument::route_of(std::string_view request) const {
  const std::string_view method = request.substr(0, request.find(' '));
  const std::string key = with_case(method, std::tolower);
  std::string_view path = request.substr(0, request.find('?')).substr(method.size() + 1);
  if (path.starts_with("/v2/")) path.remove_prefix(std::string_view("/v2").size());
  for (const auto& [pattern, operations] : document_.at("paths").items()) {
    if (fits_pattern(pattern, path) && operations.contains(key))
      return {.name = fmt::format("{} {}", method, pattern), .operation = &operations.at(key)};
  }
  return {};
}

const Json& ApiDocument::resolve(const Json& schema, std::string* name) const {
  if (schema.contains("oneOf")) return resolve(schema.at("oneOf").back(), name);
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): it is a part of the document
  if (!schema.contains("$ref")) return schema;
  const auto& reference = schema.at("$ref").get_ref<const std::string&>();
  const std::string last = reference.substr(reference.rfind('/') + 1);
  if (name != nullptr) *name = last;
  return document_.at("components").at("schemas").at(last);
}

Json ApiDocument::draw_body(std::string_view request, Dice& dice, const FieldValues& values) const {
  const Route route = route_of(request);
  CHECK(route.operation != nullptr);
  return draw_value(*json_schema_in(route.operation->at("requestBody")), dice, values);
}

Json ApiDocument::draw_value(const Json& schema, Dice& dice, const FieldValues& values) const {
  const Json& type = resolve(schema);
  if (type.contains("enum")) return type.at("enum").at(dice.below(type.at("enum").size()));
  if (type.contains("items")) return Json::array({draw_value(type.at("items"), dice, values)});
  if (type.value("type", "") == "boolean") return dice.below(2) == 0;
  if (!type.contains("properties")) return nullptr;
  Json object = Json::object();
  const Json& required = type.at("required");
  for (const auto& [name, field] : type.at("properties").items()) {
    if (std::count(required.begin(), required.end(), name) == 0 && dice.below(2) == 0) continue;
    Json value = values.contains(name) ? values.at(name)() : draw_value(field, dice, values);
    if (!value.is_null()) object[name] = std::move(value);
  }
  return object;
}

void ApiDocument::note_request(std::string_view request, const Json& body) {
  const Route route = route_of(request);
  if (coverage_ == nullptr || route.operation == nullptr) return;
  coverage_->note(route.name, true);
  for (std::size_t at = request.find('?'); at != std::string_view::npos;
       at = request.find('&', at + 1)) {
    const std::string_view parameter = request.substr(at + 1, request.find('=', at) - at - 1);
    coverage_->note(fmt::format("{} ?{}", route.name, parameter), true);
  }
  if (!body.is_null()) note_value(*json_schema_in(route.operation->at("requestBody")), &body);
}

void ApiDocument::note_value(const Json& schema, const Json* value) {
  std::string name;
  const Json& type = resolve(schema, &name);
  if (type.contains("enum")) {
    for (const Json& word : type.at("enum"))
      coverage_->note(name + " " + word.get<std::string>(), value != nullptr && *value == word);
  } else if (type.contains("items")) {
    note_value(type.at("items"), value == nullptr || value->empty() ? nullptr : &value->front());
  } else if (type.contains("properties")) {
    for (const auto& [key, field] : type.at("properties").items()) {
      const bool is_sent = value != nullptr && value->contains(key);
      coverage_->note(fmt::format("{}.{}", name, key), is_sent);
      note_value(field, is_sent ? &value->at(key) : nullptr);
    }
  }
}

std::string ApiDocument::check_response(std::string_view request, int status,
                                        const Json& body) const {
  const Route route = route_of(request);
  if (route.operation == nullptr) return "the document does not have this route";
  const Json& responses = route.operation->at("responses");
  const auto response = responses.find(std::to_string(status));
  if (response == responses.end()) return "the document does not have this status";
  const Json* const schema = json_schema_in(*response);
  return schema == nullptr ? "" : check_value(*schema, body, "body");
}

std::string ApiDocument::check_value(const Json& schema, const Json& value,
                                     const std::string& place) const {
  const Json& type = resolve(schema);
  if (type.empty() || (value.is_null() && schema.contains("oneOf"))) return "";
  if (!has_type(value, type.at("type"))) return place + " is no " + type.at("type").dump();
  if (type.contains("enum") &&
      std::count(type.at("enum").begin(), type.at("enum").end(), value) == 0)
    return place + " is not one of " + type.at("enum").dump();
  for (const Json& name : type.value("required", Json::array())) {
    if (!value.contains(name.get<std::string>())) return place + " lacks " + name.dump();
  }
  if (!value.is_structured()) return "";
  for (const auto& [key, member] : value.items()) {
    const std::string inner = fmt::format("{}.{}", place, key);
    const Json* field = nullptr;
    if (type.contains("items")) field = &type.at("items");
    if (type.contains("additionalProperties")) field = &type.at("additionalProperties");
    if (type.contains("properties")) {
      if (!type.at("properties").contains(key)) return "the document does not have " + inner;
      field = &type.at("properties").at(key);
    }
    if (std::string wrong = field != nullptr ? check_value(*field, member, inner) : "";
        !wrong.empty())
      return wrong;
  }
  return "";
}

}  // namespace perdure::sim::contract

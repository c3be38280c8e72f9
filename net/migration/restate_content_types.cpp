#include "net/migration/restate_content_types.h"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace perdure::migration {
namespace {

using nlohmann::json;

bool hides_content_type(const wire::Handler& handler) {
  return handler.input.content_type == "" || handler.output.content_type == "";
}

void read_content_types(const json& document, wire::Handler& handler) {
  if (!document.contains("paths")) return;
  for (const auto& [path, item] : document.at("paths").items()) {
    // The id alone is not unique: sending to the handler "a" is the operation "aSend".
    if (!path.ends_with("/" + handler.name) || !item.contains("post")) continue;
    const json& call = item.at("post");
    if (call.value("operationId", "") != handler.name) continue;
    const auto read = [&call](const char* place, std::optional<std::string>& type) {
      const json content = call.value(json::json_pointer(place), json::object());
      if (type == "" && content.size() == 1) type = content.begin().key();
    };
    read("/requestBody/content", handler.input.content_type);
    read("/responses/200/content", handler.output.content_type);
    handler.input.required = call.value(json::json_pointer("/requestBody/required"), false);
  }
}

void assume_content_types(wire::Handler& handler) {
  if (handler.input.content_type == "") handler.input.content_type = "*/*";
  if (handler.output.content_type == "") handler.output.content_type = "application/json";
}

// Restate has a document only for the current revision of a service.
void complete_revision(wire::Service& revision, const wire::Service* current) {
  for (wire::Handler& handler : revision.handlers) {
    const wire::Handler* const known =
        current ? wire::find_handler(*current, handler.name) : nullptr;
    if (known != nullptr && current->revision == revision.revision) handler.input = known->input;
    if (known != nullptr && handler.output.content_type == "" &&
        !known->output.json_schema.empty()) {
      handler.output.content_type = known->output.content_type;
    }
    assume_content_types(handler);
  }
}

}  // namespace

std::optional<std::string> described_content_type(std::string_view description) {
  if (description == "none") return std::nullopt;
  if (description.starts_with("JSON")) return "";
  if (description.starts_with("optional ")) description.remove_prefix(description.find(' ') + 1);
  return description.contains('/') && !description.starts_with("one of") ? std::string(description)
                                                                         : "*/*";
}

Result<std::vector<Omission>> complete_content_types(const ServerClient& admin,
                                                     wire::Schema& schema) {
  std::vector<Omission> omissions;
  for (wire::Service& service : schema.services) {
    if (std::ranges::none_of(service.handlers, hides_content_type)) continue;
    const Result<json> document = admin.get_json("/services/" + service.name + "/openapi");
    if (!document && document.error().code != Code::not_found)
      return std::unexpected(document.error());
    std::string unknown;
    for (wire::Handler& handler : service.handlers) {
      if (document) read_content_types(*document, handler);
      if (hides_content_type(handler)) unknown += (unknown.empty() ? "" : ", ") + handler.name;
      assume_content_types(handler);
    }
    if (unknown.empty()) continue;
    omissions.push_back({service.name, "the API hides the content types of " + unknown +
                                           "; register its deployment again, with force"});
  }
  for (wire::Deployment& deployment : schema.deployments) {
    for (wire::Service& revision : deployment.services) {
      complete_revision(revision, schema.find_service(revision.name));
    }
  }
  return omissions;
}

}  // namespace perdure::migration

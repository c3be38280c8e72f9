#include "sim/tools/service_test/services.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/registry/manifest.h"

namespace perdure::sim::service_test {
namespace {

void drop_retries_and_timeouts(nlohmann::json& options) {
  for (auto field = options.begin(); field != options.end();) {
    const bool drop = field.key().starts_with("retryPolicy") || field.key().ends_with("Timeout");
    field = drop ? options.erase(field) : std::next(field);
  }
}

nlohmann::json* find_named(nlohmann::json& list, const nlohmann::json& name) {
  for (nlohmann::json& item : list) {
    if (item["name"] == name) return &item;
  }
  return nullptr;
}

}  // namespace

Result<Services> Services::from_manifest(std::string manifest) {
  auto parsed = registry::manifest_from_json(manifest);
  if (!parsed) return fail(Code::invalid, parsed.error().message);
  if (parsed->services.empty()) return fail(Code::invalid, "it declares no service");
  nlohmann::json edited = nlohmann::json::parse(manifest);
  edited["protocolMode"] = "BIDI_STREAM";
  for (nlohmann::json& service : edited["services"]) {
    drop_retries_and_timeouts(service);
    for (nlohmann::json& handler : service["handlers"]) drop_retries_and_timeouts(handler);
  }
  return Services{.manifest = std::move(manifest),
                  .cluster_manifest = edited.dump(),
                  .declared = std::move(parsed->services),
                  .streams = parsed->mode == wire::ProtocolMode::bidi_stream,
                  .protocol_min = parsed->min_protocol_version,
                  .protocol_max = parsed->max_protocol_version};
}

Services Services::of_deployments(std::vector<Services> deployments, std::size_t upgraded) {
  CHECK(upgraded < deployments.size());
  if (deployments.size() == 1) return std::move(deployments.front());
  Services all{.parts = std::move(deployments), .upgraded_deployment = upgraded};
  for (const Services& part : all.parts)
    all.declared.insert(all.declared.end(), part.declared.begin(), part.declared.end());
  return all;
}

std::span<const Services> Services::deployments() const {
  return parts.empty() ? std::span(this, 1) : std::span(parts);
}

std::size_t Services::deployment_index(std::string_view service) const {
  for (std::size_t index = 1; index < parts.size(); ++index) {
    if (parts[index].find(service) != nullptr) return index;
  }
  return 0;
}

const Services& Services::deployment_of(std::string_view service) const {
  return deployments()[deployment_index(service)];
}

const wire::Service* Services::find(std::string_view name) const {
  const auto found = std::ranges::find(declared, name, &wire::Service::name);
  return found == declared.end() ? nullptr : &*found;
}

// A manifest does not say so, but the SDK asks consoles to hide the state of such an object.
bool Services::is_session_object(std::string_view name) const {
  const wire::KeyValue mark = {"dev.restate.tooling.journal.hidden.name.prefix", "v22/"};
  const wire::Service* const service = find(name);
  return service != nullptr && std::ranges::count(service->metadata, mark) > 0;
}

wire::EffectiveOptions Services::options_of(const wire::Target& target, bool retries) const {
  wire::EffectiveOptions defaults;
  if (!retries) {
    defaults.retry_max_attempts = 1;
    defaults.retry_on_max_attempts = wire::OnMaxAttempts::kill;
  }
  const wire::Service* const service = find(target.service);
  const wire::Handler* const handler =
      service ? wire::find_handler(*service, target.handler) : nullptr;
  return handler ? wire::effective(*service, *handler, defaults) : defaults;
}

std::string merge_manifests(const std::string& older, const std::string& newer) {
  nlohmann::json before = nlohmann::json::parse(older), merged = nlohmann::json::parse(newer);
  if (before["protocolMode"] == "REQUEST_RESPONSE") merged["protocolMode"] = "REQUEST_RESPONSE";
  merged["minProtocolVersion"] =
      std::max(before["minProtocolVersion"], merged["minProtocolVersion"]);
  merged["maxProtocolVersion"] =
      std::min(before["maxProtocolVersion"], merged["maxProtocolVersion"]);
  for (nlohmann::json& service : before["services"]) {
    nlohmann::json* const kept = find_named(merged["services"], service["name"]);
    if (kept == nullptr) {
      merged["services"].push_back(service);
      continue;
    }
    nlohmann::json& handlers = (*kept)["handlers"];
    for (nlohmann::json& handler : service["handlers"]) {
      if (find_named(handlers, handler["name"]) == nullptr) handlers.push_back(handler);
    }
  }
  return merged.dump();
}

std::string without_streaming(const std::string& manifest) {
  nlohmann::json edited = nlohmann::json::parse(manifest);
  edited["protocolMode"] = "REQUEST_RESPONSE";
  return edited.dump();
}

}  // namespace perdure::sim::service_test

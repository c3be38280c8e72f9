#include "net/migration/restate_schema.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "engine/kafka/properties.h"
#include "engine/registry/manifest.h"
#include "engine/registry/schema_rules.h"
#include "net/migration/restate_content_types.h"
#include "net/migration/restate_values.h"

namespace perdure::migration {
namespace {

using nlohmann::json;

std::vector<wire::KeyValue> pairs_in(const json& object, const char* name) {
  std::vector<wire::KeyValue> pairs;
  if (!has(object, name)) return pairs;
  for (const auto& [key, value] : object.at(name).items()) pairs.push_back({key, value});
  return pairs;
}

template <class Type>
Type type_in(const json& object) {
  if (!has(object, "ty")) return Type();
  for (std::uint8_t number = 0; number <= std::to_underlying(Type::workflow); ++number) {
    if (wire::name_of(Type{number}) == text_in(object, "ty")) return Type{number};
  }
  throw MalformedValue("'" + text_in(object, "name") + "' has an unknown type");
}

wire::HandlerOptions options_in(const json& object) {
  const json& retry = object.at("retry_policy");
  wire::HandlerOptions options{
      .inactivity_timeout = duration_in(object, "inactivity_timeout"),
      .abort_timeout = duration_in(object, "abort_timeout"),
      .journal_retention = duration_in(object, "journal_retention"),
      .idempotency_retention = duration_in(object, "idempotency_retention"),
      .workflow_completion_retention = duration_in(object, "workflow_completion_retention"),
      .ingress_private = !object.at("public").get<bool>(),
      .retry_initial_interval = duration_in(retry, "initial_interval"),
      .retry_max_interval = duration_in(retry, "max_interval")};
  if (has(object, "enable_lazy_state"))
    options.enable_lazy_state = object.at("enable_lazy_state").get<bool>();
  if (const json preload = object.value("state_preload_policy", json());
      preload.contains("Partial")) {
    options.enable_lazy_state = true;
    preload.at("Partial").get_to(options.eager_state_keys);
    std::ranges::sort(options.eager_state_keys);
  }
  if (has(retry, "max_attempts"))
    options.retry_max_attempts = retry.at("max_attempts").get<std::uint64_t>();
  if (has(retry, "exponentiation_factor"))
    options.retry_factor_milli =
        std::llround(retry.at("exponentiation_factor").get<double>() * 1000);
  if (has(retry, "on_max_attempts"))
    options.retry_on_max_attempts = retry.at("on_max_attempts") == "Kill"
                                        ? wire::OnMaxAttempts::kill
                                        : wire::OnMaxAttempts::pause;
  return options;
}

wire::Handler handler_of(const json& object, const wire::Service& service) {
  const auto schema = [&object](const char* name) {
    return has(object, name) ? object.at(name).dump() : "";
  };
  const std::string output = text_in(object, "output_description");
  wire::Handler handler{
      .name = object.at("name"),
      .type = type_in<wire::HandlerType>(object),
      .options = options_in(object),
      .input = {.content_type = described_content_type(text_in(object, "input_description")),
                .json_schema = schema("input_json_schema")},
      .output = {described_content_type(output), output.starts_with("optional "),
                 schema("output_json_schema")},
      .documentation = text_in(object, "documentation"),
      .metadata = pairs_in(object, "metadata")};
  if (handler.options.ingress_private == service.options.ingress_private)
    handler.options.ingress_private.reset();
  return handler;
}

wire::Service service_of(const json& object) {
  wire::Service service{.name = object.at("name"),
                        .type = type_in<wire::ServiceType>(object),
                        .revision = object.at("revision"),
                        .deployment = deployment_in(object, "deployment_id"),
                        .options = options_in(object),
                        .documentation = text_in(object, "documentation"),
                        .metadata = pairs_in(object, "metadata")};
  // For a service, these are absent if it keeps no journal or retries for ever.
  if (!service.options.journal_retention) service.options.journal_retention.emplace(0);
  if (!service.options.retry_max_attempts) service.options.retry_max_attempts = UINT32_MAX;
  for (const json& handler : object.at("handlers"))
    service.handlers.push_back(handler_of(handler, service));
  std::ranges::sort(service.handlers, {}, &wire::Handler::name);
  return service;
}

std::vector<wire::Service> services_in(const json& object) {
  std::vector<wire::Service> services;
  for (const json& service : object.at("services")) services.push_back(service_of(service));
  std::ranges::sort(services, {}, &wire::Service::name);
  return services;
}

// "kafka://CLUSTER/TOPIC" or "service://SERVICE/HANDLER"
std::pair<std::string, std::string> names_in_uri(const std::string& uri) {
  const std::size_t start = uri.find("://") + 3, slash = uri.find('/', start);
  if (slash == std::string::npos)
    throw MalformedValue("a subscription has a malformed source or sink");
  return {uri.substr(start, slash - start), uri.substr(slash + 1)};
}

class SchemaReader {
 public:
  explicit SchemaReader(const ServerClient& admin) : admin_(admin) {}

  Result<RestateSchema> read() {
    TRY(listed, admin_.get_json("/deployments"));
    for (const json& each : listed.at("deployments")) {
      TRY(details, admin_.get_json("/deployments/" + deployment_in(each, "id").text()));
      add_deployment(details);
    }
    TRY(services, admin_.get_json("/services"));
    schema_.services = services_in(services);
    TRY(hidden, complete_content_types(admin_, schema_));
    omissions_.insert(omissions_.end(), hidden.begin(), hidden.end());
    TRY_VOID(read_rules());
    TRY(clusters, admin_.get_json("/kafka-clusters"));
    for (const json& each : clusters.at("clusters")) {
      const std::string name = each.at("name");
      schema_.kafka_clusters.push_back(
          {.name = name,
           .properties = usable_properties(name, pairs_in(each, "properties"), name)});
    }
    TRY(subscriptions, admin_.get_json("/subscriptions"));
    for (const json& each : subscriptions.at("subscriptions")) add_subscription(each);
    std::ranges::sort(schema_.deployments, {}, &wire::Deployment::id);
    std::ranges::sort(schema_.kafka_clusters, {}, &wire::KafkaCluster::name);
    std::ranges::sort(schema_.subscriptions, {}, [](const wire::Subscription& each) {
      return std::tie(each.created_at, each.id);
    });
    return RestateSchema{std::move(schema_), std::move(omissions_)};
  }

 private:
  void add_deployment(const json& object) {
    const bool is_lambda = has(object, "arn");
    const std::string id = text_in(object, "id"), uri = text_in(object, "uri");
    wire::Deployment deployment{
        .id = deployment_in(object, "id"),
        .uri = is_lambda ? text_in(object, "arn") : registry::normalised_uri(uri).value_or(uri),
        .mode = text_in(object, "protocol_type") == "BidiStream"
                    ? wire::ProtocolMode::bidi_stream
                    : wire::ProtocolMode::request_response,
        .http = text_in(object, "http_version") == "HTTP/2.0" ? wire::UsedHttp::http2
                                                              : wire::UsedHttp::http1,
        .min_protocol_version = object.at("min_protocol_version"),
        .max_protocol_version = object.at("max_protocol_version"),
        .sdk_version = text_in(object, "sdk_version"),
        .created_at = time_in(object, "created_at"),
        .additional_headers = pairs_in(object, "additional_headers"),
        .metadata = pairs_in(object, "metadata"),
        .services = services_in(object),
        .cloud = {.assume_role_arn = text_in(object, "assume_role_arn"),
                  .zstd = text_in(object, "compression") == "Zstd"}};
    if (!is_lambda && !registry::normalised_uri(uri))
      omissions_.push_back({id, "Perdure cannot call its URI; update the deployment"});
    if (deployment.max_protocol_version < registry::protocol_version_min ||
        deployment.min_protocol_version > registry::protocol_version_max)
      omissions_.push_back({id,
                            "it speaks no protocol version from 5 to 7, so Perdure cannot call it; "
                            "upgrade its SDK"});
    for (const auto& [name, value] : deployment.additional_headers) {
      if (value == kafka::secret_mask)
        omissions_.push_back(
            {id, "the API hides its header '" + name + "'; update the deployment"});
    }
    if (has(object, "auth")) {
      const json& token = object.at("auth").at("GoogleIdToken");
      deployment.cloud.google = {text_in(token, "audience"),
                                 text_in(token, "impersonate_service_account")};
      if (has(token, "workload_identity_provider"))
        omissions_.push_back({id, "Perdure does not use its workload_identity_provider"});
    }
    schema_.deployments.push_back(std::move(deployment));
  }

  Result<void> read_rules() {
    TRY(rules, admin_.all_rows("SELECT * FROM sys_rules ORDER BY pattern"));
    for (const json& row : rules) {
      wire::LimitRule rule{.pattern = row.at("pattern"),
                           .is_disabled = row.at("disabled"),
                           .description = text_in(row, "description"),
                           .version = row.at("version"),
                           .modified_at = time_in(row, "last_modified")};
      if (has(row, "concurrency"))
        rule.limits.concurrency = row.at("concurrency").get<std::uint32_t>();
      schema_.flow.rules.push_back(std::move(rule));
    }
    TRY(queues,
        admin_.all_rows("SELECT id FROM sys_vqueue_meta WHERE queue_is_paused ORDER BY id"));
    for (const json& row : queues) schema_.flow.paused_queues.push_back(row.at("id"));
    return {};
  }

  std::vector<wire::KeyValue> usable_properties(const std::string& id,
                                                std::vector<wire::KeyValue> properties,
                                                const std::string& cluster) {
    std::erase_if(properties, [&](const wire::KeyValue& property) {
      if (property.value != kafka::secret_mask) {
        const auto accepted = kafka::accept_properties({{property.key, property.value}}, {});
        if (!accepted)
          omissions_.push_back({id, "a property is left out: " + accepted.error().detail});
        return !accepted;
      }
      omissions_.push_back({id, "the API hides its '" + property.key +
                                    "'; set it with PATCH /kafka-clusters/" + cluster});
      return true;
    });
    return properties;
  }

  void add_subscription(const json& object) {
    const std::string id = object.at("id");
    const auto [cluster, topic] = names_in_uri(object.at("source"));
    const auto [service, handler] = names_in_uri(object.at("sink"));
    const wire::Service* const sink = schema_.find_service(service);
    if (sink == nullptr)
      return omissions_.push_back({id, "it is left out, because its service is not registered"});
    if (std::ranges::count(schema_.kafka_clusters, cluster, &wire::KafkaCluster::name) == 0) {
      schema_.kafka_clusters.push_back({.name = cluster});
      omissions_.push_back(
          {cluster,
           "the API does not show its properties; set them with PATCH /kafka-clusters/" + cluster});
    }
    // Its id is a ULID in the form of a deployment's, and so begins with its time.
    const wire::Uuid ulid =
        or_malformed(wire::DeploymentId::from_text("dp_" + id.substr(id.find('_') + 1))).ulid;
    schema_.subscriptions.push_back(
        {.id = id,
         .cluster = cluster,
         .topic = topic,
         .service = service,
         .handler = handler,
         .is_keyed = sink->type != wire::ServiceType::service,
         .options = usable_properties(id, pairs_in(object, "options"), cluster),
         .created_at = WallTime(std::chrono::milliseconds(ulid.high >> 16))});
  }

  const ServerClient& admin_;
  wire::Schema schema_{.version = 1};
  std::vector<Omission> omissions_;
};

}  // namespace

Result<RestateSchema> read_restate_schema(const ServerClient& admin) {
  return SchemaReader(admin).read();
}

}  // namespace perdure::migration

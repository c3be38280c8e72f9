#include "engine/admin/subscriptions.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "engine/admin/authorization.h"
#include "engine/admin/schema_edit.h"
#include "engine/admin/text.h"
#include "engine/base/number.h"
#include "engine/io/clock.h"
#include "engine/io/random.h"
#include "engine/kafka/properties.h"
#include "engine/wire/time_text.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {
namespace topics {  // The files of this folder are compiled together.

using Json = nlohmann::ordered_json;

constexpr std::string_view feature = "Kafka";
constexpr std::size_t clusters_max = 64;
constexpr std::size_t subscriptions_max = 512;
constexpr std::size_t skips_max = 4096;             // of one subscription
constexpr std::size_t stored_bytes_max = 2u << 20;  // of all clusters and subscriptions
constexpr std::size_t name_bytes_max = 249;         // Kafka's limit for topics

std::unexpected<Refused> refuse(int status, std::string message, std::string code = {}) {
  return std::unexpected(
      Refused{.status = status, .code = std::move(code), .message = std::move(message)});
}

std::unexpected<Refused> invalid_subscription(std::string message) {
  return refuse(400, std::move(message), "META0009");
}

bool is_name(std::string_view text, std::string_view punctuation) {
  return !text.empty() && text.size() <= name_bytes_max && std::ranges::all_of(text, [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           punctuation.contains(c);
  });
}

// --- requests ---

OrRefused<std::string> text_member(const nlohmann::json& body, const std::string& name) {
  if (!body.is_object() || !body.contains(name)) return refuse(422, "missing field `" + name + "`");
  if (!body[name].is_string()) return refuse(422, name + ": expected a string");
  return body[name].get<std::string>();
}

// Numbers and booleans stand for their text.
OrRefused<io::KafkaProperties> properties_member(const nlohmann::json& body,
                                                 const std::string& name, bool is_required) {
  io::KafkaProperties properties;
  if (!body.is_object() || !body.contains(name) || body[name].is_null()) {
    if (is_required) return refuse(422, "missing field `" + name + "`");
    return properties;
  }
  if (!body[name].is_object()) return refuse(422, name + ": expected a map");
  for (const auto& [key, value] : body[name].items()) {
    if (value.is_structured() || value.is_null()) {
      return refuse(422, std::string(name).append(".").append(key).append(": expected a string"));
    }
    properties[key] = value.is_string() ? value.get<std::string>() : value.dump();
  }
  return properties;
}

OrRefused<std::uint64_t> number_member(const nlohmann::json& body, const std::string& name,
                                       std::uint64_t highest) {
  if (!body.is_object() || !body.contains(name)) return refuse(422, "missing field `" + name + "`");
  const nlohmann::json& value = body[name];
  const auto number =
      number_in<std::uint64_t>(value.is_string() ? value.get<std::string>() : value.dump());
  if (!number || *number > highest) {
    return refuse(422, name + ": expected a whole number from 0 to " + std::to_string(highest));
  }
  return *number;
}

OrRefused<bool> flag(const Call& call, std::string_view name) {
  const std::string value = query_parameter(call.query, name).value_or("false");
  if (const Result<bool> given = wire::boolean_value(value)) return *given;
  return refuse(400, "the parameter '" + std::string(name) + "' must be true or false");
}

struct Address {
  std::string authority, path;
};

// `role` is "source" or "sink".
OrRefused<Address> parse_address(const std::string& uri, const std::string& role,
                                 const std::string& scheme) {
  const std::string prefix = scheme + "://";
  if (!uri.starts_with(prefix)) {
    return invalid_subscription("invalid " + role + " URI '" + uri +
                                "': must have a scheme segment, with supported schemes: [" +
                                scheme + "].");
  }
  const std::string rest = uri.substr(prefix.size());
  const std::size_t slash = std::min(rest.find('/'), rest.size());
  return Address{.authority = rest.substr(0, slash),
                 .path = rest.substr(std::min(slash + 1, rest.size()))};
}

OrRefused<void> check_id(const std::string& id) {
  if (id.starts_with("sub_") && wire::DeploymentId::from_text("dp_" + id.substr(4))) return {};
  return refuse(400, "'" + id + "' is not a subscription id, which starts with sub_1");
}

// --- the schema ---

OrRefused<wire::KafkaCluster*> cluster_in(wire::Schema& schema, const std::string& name) {
  const auto found = std::ranges::find(schema.kafka_clusters, name, &wire::KafkaCluster::name);
  if (found != schema.kafka_clusters.end()) return &*found;
  return refuse(404, "The requested Kafka cluster '" + name + "' does not exist");
}

OrRefused<wire::Subscription*> subscription_in(wire::Schema& schema, const std::string& id) {
  TRY_VOID(check_id(id));
  const auto found = std::ranges::find(schema.subscriptions, id, &wire::Subscription::id);
  if (found != schema.subscriptions.end()) return &*found;
  return refuse(404, "The requested subscription '" + id + "' does not exist");
}

OrRefused<void> check_size(const wire::Schema& schema) {
  std::size_t bytes = 0;
  for (const auto& cluster : schema.kafka_clusters) bytes += wire::encoded_size(cluster);
  for (const auto& subscription : schema.subscriptions) bytes += wire::encoded_size(subscription);
  if (schema.kafka_clusters.size() <= clusters_max &&
      schema.subscriptions.size() <= subscriptions_max && bytes <= stored_bytes_max) {
    return {};
  }
  return refuse(400, "the limits are " + std::to_string(clusters_max) + " Kafka clusters, " +
                         std::to_string(subscriptions_max) + " subscriptions and " +
                         std::to_string(stored_bytes_max) + " bytes for all; delete some first");
}

OrRefused<void> validate(const Call& call, const io::KafkaProperties& properties) {
  io::Kafka* const client = call.needs.subscriptions ? call.needs.subscriptions->client() : nullptr;
  if (client == nullptr) return refuse(501, "This server does not have a Kafka client.");
  if (const Result<void> valid = client->validate(properties); !valid) {
    return refuse(400, valid.error().detail);
  }
  return {};
}

OrRefused<void> set_properties(const Call& call, wire::KafkaCluster& cluster,
                               const io::KafkaProperties& given) {
  if (!given.contains("bootstrap.servers") && !given.contains("metadata.broker.list")) {
    return refuse(400, "kafka cluster '" + cluster.name +
                           "' properties must contain either 'bootstrap.servers' or "
                           "'metadata.broker.list'");
  }
  auto accepted = kafka::accept_properties(given, cluster.properties);
  if (!accepted) return refuse(400, accepted.error().detail);
  cluster.properties = std::move(*accepted);
  return validate(call, kafka::combined(cluster.properties));
}

std::string group_of(const wire::Subscription& subscription) {
  return kafka::combined(subscription.options)["group.id"];
}

OrRefused<void> set_options(const Call& call, wire::Schema& schema, wire::Subscription& added,
                            io::KafkaProperties options) {
  const OrRefused<wire::KafkaCluster*> cluster = cluster_in(schema, added.cluster);
  if (!cluster) {
    std::string names;
    for (const auto& each : schema.kafka_clusters) {
      names += (names.empty() ? "\"" : ", \"") + each.name + "\"";
    }
    return refuse(400, "Kafka cluster '" + added.cluster + "' not found. Available clusters: [" +
                           names + "]");
  }
  io::KafkaProperties inherited = kafka::combined((*cluster)->properties);
  options.try_emplace("group.id",
                      inherited.contains("group.id") ? inherited["group.id"] : added.id);
  if (options["group.id"].empty()) return invalid_subscription("the option 'group.id' is empty");
  if (!inherited.contains("client.id")) options.try_emplace("client.id", "restate");
  auto accepted = kafka::accept_properties(options, {});
  if (!accepted) return invalid_subscription(accepted.error().detail);
  added.options = std::move(*accepted);
  return validate(call, kafka::combined((*cluster)->properties, added.options));
}

// Another option could send the cluster's password to a broker of the caller's choice.
OrRefused<void> check_options_allowed(const Call& call, const io::KafkaProperties& options) {
  if (call.caller().may_all(authz::Right::admin)) return {};
  for (const auto& [name, value] : options) {
    if (name == "group.id" || name == "client.id" || name == "auto.offset.reset" ||
        name == "isolation.level")
      continue;
    return refuse(403, "the option '" + name + "' needs the role 'admin' for all services");
  }
  return {};
}

OrRefused<void> add_subscription(const Call& call, wire::Schema& schema, wire::Subscription added,
                                 const io::KafkaProperties& options) {
  // An earlier try of the same request may have been stored although it seemed to fail.
  if (subscription_in(schema, added.id)) return {};
  const wire::Service* const service = schema.find_service(added.service);
  if (service == nullptr || wire::find_handler(*service, added.handler) == nullptr) {
    return invalid_subscription("invalid sink URI '" + added.sink() +
                                "': cannot find service/handler specified in the sink URI.");
  }
  added.is_keyed = service->type != wire::ServiceType::service;
  TRY_VOID(set_options(call, schema, added, options));
  for (const wire::Subscription& other : schema.subscriptions) {
    if (other.source() != added.source() || group_of(other) != group_of(added)) continue;
    const bool is_visible = call.caller().may(authz::Right::observe, other.service);
    return refuse(409, (is_visible ? "the subscription " + other.id : "another subscription") +
                           " already reads " + added.source() + " in the group '" +
                           group_of(added) + "'; set another 'group.id'");
  }
  schema.subscriptions.push_back(std::move(added));
  return check_size(schema);
}

// --- responses ---

Json subscription_json(const wire::Subscription& subscription) {
  return {{"id", subscription.id},
          {"source", subscription.source()},
          {"sink", subscription.sink()},
          {"options", kafka::masked(subscription.options)}};
}

Json cluster_json(const wire::KafkaCluster& cluster) {
  return {{"name", cluster.name},
          {"properties", kafka::masked(cluster.properties)},
          {"created_at", wire::instant_text(cluster.created_at, 9, "Z")}};
}

Json optional_json(std::optional<std::uint64_t> number) { return number ? Json(*number) : Json(); }

Json partition_json(const std::string& node, const wire::TopicPartitionStatus& status) {
  return {{"partition", status.partition},
          {"node", node},
          {"delivered_offset", optional_json(status.delivered)},
          {"high_watermark", optional_json(status.high_watermark)},
          {"lag", optional_json(status.lag())},
          {"blocked_offset", optional_json(status.blocked_at)},
          {"error", status.error.empty() ? Json() : Json(status.error)}};
}

Json skips_json(const wire::Subscription& subscription) {
  Json skips = Json::array();
  for (const wire::TopicSkip& skip : subscription.skips) {
    skips.push_back({{"partition", skip.partition}, {"offset", skip.through}});
  }
  return skips;
}

Reply created(const Json& body, std::string location) {
  Reply reply = json_reply(201, body);
  reply.response.headers.push_back({.name = "location", .value = std::move(location)});
  return reply;
}

Reply reply_of(OrRefused<Reply> reply) {
  if (reply) return std::move(*reply);
  return reply.error().status == 422 ? wrong_shape(reply.error().message) : refused(reply.error());
}

Reply with_body(Call& call, OrRefused<Reply> (*route)(Call&, const nlohmann::json&)) {
  auto body = json_body<nlohmann::json>(call);
  if (auto* const reply = std::get_if<Reply>(&body)) return std::move(*reply);
  return reply_of(route(call, std::get<nlohmann::json>(body)));
}

// --- routes ---

OrRefused<Reply> list_clusters(Call& call) {
  TRY(schema, call.needs.registry.current());
  Json clusters = Json::array();
  for (const auto& cluster : schema.kafka_clusters) clusters.push_back(cluster_json(cluster));
  return json_reply(200, Json{{"clusters", std::move(clusters)}});
}

OrRefused<Reply> create_cluster(Call& call, const nlohmann::json& body) {
  TRY(name, text_member(body, "name"));
  TRY(properties, properties_member(body, "properties", /*is_required=*/true));
  if (!is_name(name, "-._~:")) {
    return refuse(422, "name: expected a host name of letters, digits and -._~:");
  }
  wire::KafkaCluster cluster{.name = name, .created_at = call.needs.clock.wall()};
  TRY_VOID(set_properties(call, cluster, properties));
  const SchemaEdit edit = [&](wire::Schema& schema) -> OrRefused<void> {
    if (const auto existing = cluster_in(schema, cluster.name)) {
      if (wire::encode(**existing) == wire::encode(cluster)) return {};  // an earlier try stored it
      return refuse(409, "kafka cluster '" + cluster.name + "' already exists in schema registry");
    }
    schema.kafka_clusters.push_back(cluster);
    std::ranges::sort(schema.kafka_clusters, {}, &wire::KafkaCluster::name);
    return check_size(schema);
  };
  TRY_VOID(edit_schema(call, feature, edit));
  return created(cluster_json(cluster), "kafka-clusters/" + name);
}

OrRefused<Reply> get_cluster(Call& call) {
  TRY(includes, flag(call, "include_subscriptions"));
  TRY(schema, visible_schema(call));
  TRY(cluster, cluster_in(schema, call.parameter()));
  Json body = cluster_json(*cluster);
  body["subscriptions"] = Json::array();
  for (const wire::Subscription& each : schema.subscriptions) {
    if (includes && each.cluster == cluster->name) {
      body["subscriptions"].push_back(subscription_json(each));
    }
  }
  return json_reply(200, body);
}

OrRefused<Reply> update_cluster(Call& call, const nlohmann::json& body) {
  TRY(properties, properties_member(body, "properties", /*is_required=*/true));
  TRY(stored, edit_schema(call, feature, [&](wire::Schema& schema) -> OrRefused<void> {
        TRY(changed, cluster_in(schema, call.parameter()));
        TRY_VOID(set_properties(call, *changed, properties));
        return check_size(schema);
      }));
  TRY(cluster, cluster_in(stored, call.parameter()));
  return json_reply(200, cluster_json(*cluster));
}

OrRefused<Reply> delete_cluster(Call& call) {
  TRY(is_forced, flag(call, "force"));
  const std::string& name = call.parameter();
  bool existed = false;
  const SchemaEdit edit = [&](wire::Schema& schema) -> OrRefused<void> {
    if (!existed) TRY_VOID(cluster_in(schema, name));
    existed = true;
    const auto user = std::ranges::find(schema.subscriptions, name, &wire::Subscription::cluster);
    if (user != schema.subscriptions.end() && !is_forced) {
      return refuse(409, "the subscription '" + user->id + "' uses the kafka cluster '" + name +
                             "'; delete the subscription first, or use the 'force' flag");
    }
    std::erase_if(schema.kafka_clusters, [&](const auto& each) { return each.name == name; });
    return {};
  };
  TRY_VOID(edit_schema(call, feature, edit));
  return empty(202);
}

OrRefused<Reply> list(Call& call) {
  TRY(schema, visible_schema(call));
  const auto source = query_parameter(call.query, "source");
  const auto sink = query_parameter(call.query, "sink");
  Json all = Json::array();
  for (const wire::Subscription& each : schema.subscriptions) {
    if ((source && *source != each.source()) || (sink && *sink != each.sink())) continue;
    all.push_back(subscription_json(each));
  }
  return json_reply(200, Json{{"subscriptions", std::move(all)}});
}

OrRefused<Reply> create(Call& call, const nlohmann::json& body) {
  TRY(source_uri, text_member(body, "source"));
  TRY(sink_uri, text_member(body, "sink"));
  TRY(options, properties_member(body, "options", /*is_required=*/false));
  TRY(source, parse_address(source_uri, "source", "kafka"));
  TRY(sink, parse_address(sink_uri, "sink", "service"));
  TRY_VOID(require(call.caller(), authz::Right::deploy, sink.authority));
  TRY_VOID(check_options_allowed(call, options));
  if (!is_name(source.path, "-._")) {
    return invalid_subscription("invalid source URI '" + source_uri +
                                "': a topic's name has 1 to 249 letters, digits and -._");
  }
  const WallTime now = call.needs.clock.wall();
  const std::uint64_t chance = call.needs.random.draw("admin.subscription");
  const wire::DeploymentId id{
      wire::ulid(now, chance, call.needs.random.draw("admin.subscription"))};
  const wire::Subscription added{.id = "sub" + id.text().substr(2),  // the same form as "dp_1..."
                                 .cluster = source.authority,
                                 .topic = source.path,
                                 .service = sink.authority,
                                 .handler = sink.path,
                                 .created_at = now};
  TRY(stored, edit_schema(call, feature, [&](wire::Schema& schema) {
        return add_subscription(call, schema, added, options);
      }));
  TRY(subscription, subscription_in(stored, added.id));
  return created(subscription_json(*subscription), "subscriptions/" + added.id);
}

OrRefused<Reply> get(Call& call) {
  TRY(schema, call.needs.registry.current());
  TRY(subscription, subscription_in(schema, call.parameter()));
  return json_reply(200, subscription_json(*subscription));
}

OrRefused<Reply> remove(Call& call) {
  const std::string& id = call.parameter();
  bool existed = false;
  const SchemaEdit edit = [&](wire::Schema& schema) -> OrRefused<void> {
    if (!existed) TRY_VOID(subscription_in(schema, id));
    existed = true;
    std::erase_if(schema.subscriptions, [&](const auto& each) { return each.id == id; });
    return {};
  };
  TRY_VOID(edit_schema(call, feature, edit));
  return empty(202);
}

OrRefused<Reply> status(Call& call) {
  TRY(schema, call.needs.registry.current());
  TRY(subscription, subscription_in(schema, call.parameter()));
  Json consumers = Json::array();
  std::vector<Json> partitions;
  std::string state = cluster_in(schema, subscription->cluster) ? "starting" : "orphaned";
  bool is_blocked = false;
  bool has_error = false;
  std::uint64_t lag = 0;
  Subscriptions* const node = call.needs.subscriptions;
  for (const auto& consumer : node ? node->consumers() : std::vector<wire::ConsumerStatus>()) {
    if (consumer.subscription != subscription->id) continue;
    const std::string name = "N" + std::to_string(consumer.node.raw());
    consumers.push_back(
        {{"node", name}, {"error", consumer.error.empty() ? Json() : Json(consumer.error)}});
    has_error = has_error || !consumer.error.empty();
    for (const wire::TopicPartitionStatus& each : consumer.partitions) {
      partitions.push_back(partition_json(name, each));
      if (each.delivered) state = "running";
      is_blocked = is_blocked || each.blocked_at.has_value();
      has_error = has_error || !each.error.empty();
      lag += each.lag().value_or(0);
    }
  }
  if (has_error) state = is_blocked ? "blocked" : "failing";
  std::ranges::stable_sort(partitions, {}, [](const Json& p) { return p["partition"].get<int>(); });
  return json_reply(200, Json{{"id", subscription->id},
                              {"state", state},
                              {"lag", lag},
                              {"consumers", std::move(consumers)},
                              {"partitions", partitions},
                              {"skips", skips_json(*subscription)}});
}

OrRefused<Reply> skip(Call& call, const nlohmann::json& body) {
  TRY(partition, number_member(body, "partition", INT32_MAX));
  TRY(offset, number_member(body, "offset", INT64_MAX));
  const wire::TopicSkip added{.partition = static_cast<std::uint32_t>(partition),
                              .through = offset};
  TRY(stored, edit_schema(call, feature, [&](wire::Schema& schema) -> OrRefused<void> {
        TRY(changed, subscription_in(schema, call.parameter()));
        std::vector<wire::TopicSkip>& skips = changed->skips;
        std::erase_if(skips, [&](const auto& each) { return each.partition == added.partition; });
        if (skips.size() >= skips_max) {
          return refuse(400, "a subscription can skip records in at most " +
                                 std::to_string(skips_max) + " partitions");
        }
        skips.push_back(added);
        std::ranges::sort(skips, {}, &wire::TopicSkip::partition);
        return check_size(schema);
      }));
  TRY(subscription, subscription_in(stored, call.parameter()));
  return json_reply(200, Json{{"skips", skips_json(*subscription)}});
}

}  // namespace topics
}  // namespace

MaybeReply list_kafka_clusters(Call& call) { return topics::reply_of(topics::list_clusters(call)); }
MaybeReply create_kafka_cluster(Call& call) {
  return topics::with_body(call, topics::create_cluster);
}
MaybeReply get_kafka_cluster(Call& call) { return topics::reply_of(topics::get_cluster(call)); }
MaybeReply update_kafka_cluster(Call& call) {
  return topics::with_body(call, topics::update_cluster);
}
MaybeReply delete_kafka_cluster(Call& call) {
  return topics::reply_of(topics::delete_cluster(call));
}
MaybeReply list_subscriptions(Call& call) { return topics::reply_of(topics::list(call)); }
MaybeReply create_subscription(Call& call) { return topics::with_body(call, topics::create); }
MaybeReply get_subscription(Call& call) { return topics::reply_of(topics::get(call)); }
MaybeReply delete_subscription(Call& call) { return topics::reply_of(topics::remove(call)); }
MaybeReply get_subscription_status(Call& call) { return topics::reply_of(topics::status(call)); }
MaybeReply skip_subscription_records(Call& call) { return topics::with_body(call, topics::skip); }

}  // namespace perdure::admin

// Kafka clusters and subscriptions: their settings, their consumers, and what they deliver.
#include <fmt/format.h>

#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule shows_kafka = {"kafka.md#requests", "GET returns clusters and subscriptions."};
constexpr Rule masks_secrets = {"kafka.md#properties-and-secrets",
                                "The API shows *** for a secret."};
constexpr Rule delivers = {"kafka.md#what-the-handler-gets",
                           "Each record starts one invocation, with its value and headers."};
constexpr Rule has_consumers = {"kafka.md#watch-a-subscription",
                                "The status lists the one consumer of each worker, and the lag."};
constexpr Rule blocks = {"kafka.md#a-blocked-partition",
                         "A record without a key blocks its partition until it is skipped."};

// Consumers learn of a subscription by polling, and then join their group.
constexpr Duration consumed_within = std::chrono::seconds(5);

void add_kafka_cluster(Session& s) {
  s.deploy(Json::array({service_of(s.name, "VIRTUAL_OBJECT", Json::array({handler_of("auto")}))}));
  const Json created = s.admin_ok(
      "POST /kafka-clusters",
      {{"name", s.name},
       {"properties", {{"bootstrap.servers", "broker:9092"}, {"sasl.password", "secret"}}}});
  s.expect_members(masks_secrets, created.at("properties"),
                   {{"bootstrap.servers", "broker:9092"}, {"sasl.password", "***"}});
}

Json subscription_of(const Session& s) {
  return {{"source", "kafka://" + s.name + "/topic"}, {"sink", "service://" + s.name + "/auto"}};
}

std::string subscribe(Session& s) {
  Json body = subscription_of(s);
  body["options"] = {{"auto.offset.reset", "earliest"}, {"ssl.key.password", "secret"}};
  return s.admin_ok("POST /subscriptions", body).at("id");
}

}  // namespace

void check_kafka_settings(Session& s) {
  add_kafka_cluster(s);
  const std::string path = "/kafka-clusters/" + s.name, id = subscribe(s);
  const Json properties = {{"bootstrap.servers", "other:9092"}, {"sasl.password", "***"}};
  s.admin_ok("PATCH " + path, {{"properties", properties}});
  const Json cluster = s.admin_ok("GET " + path + "?include_subscriptions=true");
  s.expect_equal(masks_secrets, cluster.at("properties"), properties);
  s.expect_members(shows_kafka,
                   item_with(s.admin_ok("GET /kafka-clusters").at("clusters"), "name", s.name),
                   {{"properties", properties}});
  const Json subscription = s.admin_ok("GET /subscriptions/" + id);
  s.expect_members(shows_kafka, subscription, subscription_of(s));
  s.expect_members(
      masks_secrets, subscription.at("options"),
      {{"auto.offset.reset", "earliest"}, {"ssl.key.password", "***"}, {"group.id", id}});
  const std::string filter = s.one_of({"source", "sink"});
  const Json listed = s.admin_ok(
      fmt::format("GET /subscriptions?{}={}", filter, subscription.at(filter).get<std::string>()));
  s.expect_equal(shows_kafka, listed.at("subscriptions"), Json::array({subscription}));
  s.expect_equal(shows_kafka, cluster.at("subscriptions"), Json::array({subscription}));
  s.expect_status(shows_kafka, s.admin("DELETE " + path), 409);
  const bool is_forced = s.one_in(2);
  if (is_forced) s.admin_ok("DELETE " + path + "?force=true");
  s.admin_ok("DELETE /subscriptions/" + id);
  if (!is_forced) s.admin_ok("DELETE " + path);
  s.expect_status(shows_kafka, s.admin("GET /subscriptions/" + id), 404);
  s.expect_status(shows_kafka, s.admin("GET " + path), 404);
}

void check_delivery(Session& s) {
  add_kafka_cluster(s);
  const std::string id = subscribe(s), path = "/subscriptions/" + id;
  const auto partition = static_cast<std::int32_t>(s.below(s.broker().partitions().size()));
  const std::uint64_t before = 1 + s.below(3);
  for (std::uint64_t offset = 0; offset < before + 2; ++offset) {
    io::KafkaRecord record = {.value = std::to_string(offset)};
    if (offset != before) record.key = "key";
    s.broker().append(partition, std::move(record));
  }
  const auto expect_record = [&](std::uint64_t offset) {
    const AttemptPtr attempt =
        s.expect_attempt(delivers, "auto", Instant(), s.now() + consumed_within);
    s.expect_equal(
        delivers,
        {attempt->start.key, attempt->input.value.content, attempt->input_header("kafka.offset"),
         attempt->input_header("kafka.partition"),
         attempt->input_header("restate.subscription.id")},
        {"key", std::to_string(offset), std::to_string(offset), std::to_string(partition), id});
  };
  const auto status = [&]() -> Json {
    const Json shown = s.admin_ok("GET " + path + "/status");
    const Json read = item_with(shown.at("partitions"), "partition", partition);
    return {shown.at("state"), shown.at("lag"), shown.at("consumers").size(),
            shown.at("partitions").size(), read.is_null() ? Json() : read.at("blocked_offset")};
  };
  const std::uint32_t workers = s.setup().shape.nodes - (s.setup().shape.splits_roles ? 1 : 0);
  const std::size_t partitions = s.broker().partitions().size();
  for (std::uint64_t offset = 0; offset < before; ++offset) expect_record(offset);
  s.eventually(has_consumers, status, {"blocked", 2, workers, partitions, before}, consumed_within);
  s.expect_no_attempt(blocks, "auto", Duration());
  s.admin_ok("POST " + path + "/skip", {{"partition", partition}, {"offset", before + s.below(3)}});
  expect_record(before + 1);
  s.eventually(has_consumers, status, {"running", 0, workers, partitions, nullptr},
               consumed_within);
  s.expect_no_attempt(delivers, "auto", Duration());
  s.admin_ok("DELETE " + path);
}

}  // namespace perdure::sim::contract

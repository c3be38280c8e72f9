#include "engine/kafka/invocation.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/wire/base64.h"
#include "engine/wire/json.h"
#include "engine/wire/new_invocation.h"
#include "engine/wire/scope.h"

namespace perdure::kafka {
namespace {

constexpr std::size_t record_key_bytes_max = 4096;
constexpr std::int64_t ulid_time_max = (std::int64_t{1} << 48) - 1;

// The last header of that name that has a value.
std::string_view header_value(const io::KafkaRecord& record, std::string_view name) {
  std::string_view value;
  for (const io::KafkaRecord::Header& header : record.headers) {
    if (header.name == name && !header.value.empty()) value = header.value;
  }
  return value;
}

Result<void> set_scope(wire::Target& target, const io::KafkaRecord& record) {
  const std::string_view scope = header_value(record, "x-restate-scope");
  const std::string_view limit_key =
      ignored_header_of(record).empty() ? header_value(record, "x-restate-limit-key") : "";
  if (scope.empty()) {
    if (limit_key.empty()) return {};
    return fail(Code::invalid, "the header x-restate-limit-key needs the header x-restate-scope");
  }
  if (const std::string wrong = wire::wrong_scope(scope); !wrong.empty()) {
    return fail(Code::invalid, "the header x-restate-scope is invalid: " + wrong);
  }

  target.scope = scope;
  target.limit_key = wire::canonical_limit_key(limit_key);
  return {};
}

Result<void> check_record(const Sink& sink, const io::KafkaRecord& record) {
  const std::size_t key_bytes = record.key ? record.key->size() : 0;
  if (key_bytes > record_key_bytes_max) {
    return fail(Code::invalid, "the key has " + std::to_string(key_bytes) +
                                   " bytes; the limit is " + std::to_string(record_key_bytes_max));
  }
  if (const std::size_t bytes = key_bytes + record.value.size(); bytes > sink.record_bytes_max) {
    return fail(Code::invalid, "the record has " + std::to_string(bytes) + " bytes; the limit is " +
                                   std::to_string(sink.record_bytes_max));
  }
  if (!sink.subscription.is_keyed) return {};
  if (!record.key) {
    return fail(Code::invalid,
                "the record has no key, which " + sink.subscription.service + " needs");
  }
  if (wire::utf8_prefix(*record.key) != key_bytes) {
    return fail(Code::invalid, "the record's key is not valid UTF-8");
  }
  return {};
}

wire::InvocationId record_id(const wire::Subscription& subscription, const wire::Target& target,
                             std::uint32_t partition, const io::KafkaRecord& record) {
  if (target.handler_type == wire::HandlerType::workflow) {
    return wire::workflow_id(target.service, target.key, target.scope);
  }
  std::string name = subscription.id;
  put_be(name, partition);
  put_be(name, static_cast<std::uint64_t>(record.offset));
  const std::uint64_t hash = hash64(name);
  const std::chrono::milliseconds time(
      std::clamp<std::int64_t>(record.timestamp.value_or(0), 0, ulid_time_max));
  const bool has_key = subscription.is_keyed || !target.scope.empty();
  return {.partition_key =
              has_key ? wire::partition_key_of(target.scope, target.key)
                      : wire::unkeyed_partition_key(target.service, hash % wire::unkeyed_buckets),
          .uuid = wire::ulid(WallTime(time), hash, hash64(name, 1))};
}

std::vector<wire::KeyValue> handler_headers(const wire::Subscription& subscription,
                                            std::uint32_t partition,
                                            const io::KafkaRecord& record) {
  std::vector<wire::KeyValue> headers;
  headers.reserve(6);
  headers.push_back({"kafka.offset", std::to_string(record.offset)});
  headers.push_back({"kafka.topic", subscription.topic});
  headers.push_back({"kafka.partition", std::to_string(partition)});
  if (record.timestamp) headers.push_back({"kafka.timestamp", std::to_string(*record.timestamp)});
  headers.push_back({"restate.subscription.id", subscription.id});
  if (record.key) {
    std::string key = wire::base64url(*record.key);
    key.append((4 - key.size() % 4) % 4, '=');
    headers.push_back({"kafka.key", std::move(key)});
  }
  return headers;
}

}  // namespace

wire::TopicAnchor anchor_of(const io::KafkaRecord& record) {
  const auto time = static_cast<std::uint64_t>(record.timestamp.value_or(0));
  return {.offset = static_cast<std::uint64_t>(record.offset),
          .hash = hash64(record.value, record.key ? hash64(*record.key, time) : time)};
}

Result<wire::Invoke> invocation_of(const Sink& sink, std::uint32_t partition,
                                   io::KafkaRecord record) {
  const wire::Subscription& subscription = sink.subscription;
  const wire::Service* const service = sink.schema.find_service(subscription.service);
  const wire::Handler* const handler =
      service != nullptr ? wire::find_handler(*service, subscription.handler) : nullptr;
  if (handler == nullptr) {
    return fail(Code::invalid, "the handler " + subscription.service + "/" + subscription.handler +
                                   " is not registered");
  }
  if ((service->type != wire::ServiceType::service) != subscription.is_keyed) {
    return fail(Code::invalid, "the type of the service " + subscription.service +
                                   " has changed; create a new subscription");
  }
  TRY_VOID(check_record(sink, record));
  wire::Invoke invoke;
  invoke.target =
      wire::target_of(*service, *handler, subscription.is_keyed ? *record.key : std::string_view());
  TRY_VOID(set_scope(invoke.target, record));
  invoke.id = record_id(subscription, invoke.target, partition, record);
  invoke.headers = handler_headers(subscription, partition, record);
  invoke.input = std::move(record.value);
  invoke.retention = wire::retention_of(*service, *handler, sink.defaults, /*idempotent=*/false);
  invoke.trigger = wire::Trigger{.kind = wire::TriggerKind::subscription, .name = subscription.id};
  return invoke;
}

std::string ignored_header_of(const io::KafkaRecord& record) {
  const std::string wrong = wire::wrong_limit_key(header_value(record, "x-restate-limit-key"));
  return wrong.empty() ? wrong : "the header x-restate-limit-key is invalid: " + wrong;
}

io::Headers trace_headers_of(const io::KafkaRecord& record) {
  io::Headers headers;
  for (const char* name : {"traceparent", "tracestate"}) {
    const std::string_view value = header_value(record, name);
    if (!value.empty()) headers.push_back({name, std::string(value)});
  }
  return headers;
}

}  // namespace perdure::kafka

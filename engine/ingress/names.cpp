#include "engine/ingress/names.h"

namespace perdure::ingress {

Name name_invocation(const wire::Service& service, const wire::Handler& handler,
                     std::string_view key, const std::string* idempotency_key, const Chance& chance,
                     std::string_view scope, bool has_older_id) {
  if (handler.type == wire::HandlerType::workflow)
    return {.id = workflow_id(service.name, key, scope)};
  const wire::Uuid drawn = wire::ulid(chance.at, chance.high, chance.low);
  if (!idempotency_key && service.type == wire::ServiceType::workflow) {
    return {.id = {.partition_key = wire::partition_key_of(scope, key), .uuid = drawn}};
  }
  Name name;
  name.idempotency_key = idempotency_key ? *idempotency_key : wire::ulid_text(drawn);
  const bool keyed = service.type != wire::ServiceType::service;
  name.id = idempotent_id({.service = service.name,
                           .key = keyed ? std::optional(key) : std::nullopt,
                           .handler = handler.name,
                           .idempotency_key = *name.idempotency_key,
                           .scope = scope,
                           .has_older_id = has_older_id});
  return name;
}

std::uint64_t drawn_partition_key(const wire::Service& service, const Chance& chance,
                                  bool has_older_id) {
  const std::string key = wire::ulid_text(wire::ulid(chance.at, chance.high, chance.low));
  if (has_older_id) return wire::keyed_partition_key(key);
  return wire::unkeyed_partition_key(service.name, wire::idempotent_bucket(key));
}

}  // namespace perdure::ingress

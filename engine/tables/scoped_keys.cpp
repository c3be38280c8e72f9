#include "engine/tables/scoped_keys.h"

#include "engine/base/bytes.h"

namespace perdure::tables {
namespace {

Key scoped_promise_prefix(std::string_view service, std::string_view key) {
  return Key().be(static_cast<std::uint8_t>(scoped_promise_kind)).text(service).text(key);
}

Key scoped_key_prefix(std::uint64_t hash) {
  return Key().be(static_cast<std::uint8_t>(scoped_key_kind)).be(hash);
}

}  // namespace

Key scoped_promise_key(const ObjectName& object, std::string_view name) {
  return scoped_promise_prefix(object.service, object.key).text(object.scope).append(name);
}

KeyRange scoped_promise_range(const ObjectName& object) {
  return range_of_prefix(scoped_promise_key(object, ""));
}

KeyRange scoped_promise_range(std::string_view service, std::string_view key) {
  return range_of_prefix(scoped_promise_prefix(service, key));
}

std::uint64_t scoped_key_hash(std::string_view key) { return hash64(key) | 1U; }

Key scoped_key_key(std::uint64_t hash, const wire::InvocationId& id) {
  return scoped_key_prefix(hash).id(id);
}

KeyRange scoped_key_range(std::uint64_t hash) { return range_of_prefix(scoped_key_prefix(hash)); }

ScopedKey scoped_key_in(std::string_view key) {
  key.remove_prefix(1);
  return {.hash = get_be<std::uint64_t>(key),
          .id = wire::InvocationId::from_bytes(key.substr(sizeof(std::uint64_t))).value()};
}

}  // namespace perdure::tables

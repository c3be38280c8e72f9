#include "engine/tables/scoped_state.h"

#include "engine/wire/scope.h"

namespace perdure::tables {
namespace {

Key scoped_state_prefix(std::string_view service, std::string_view key) {
  return Key().be(static_cast<std::uint8_t>(scoped_state_kind)).text(service).text(key);
}

}  // namespace

Key scoped_state_key(const ObjectName& object, std::string_view state_key) {
  return scoped_state_prefix(object.service, object.key).text(object.scope).append(state_key);
}

KeyRange scoped_state_range(const ObjectName& object) {
  return range_of_prefix(scoped_state_key(object, ""));
}

KeyRange scoped_state_range(std::string_view service, std::string_view key) {
  return range_of_prefix(scoped_state_prefix(service, key));
}

ObjectName object_in_scoped_state(std::string_view key) {
  key.remove_prefix(1);
  ObjectName object;
  for (std::string_view* text : {&object.service, &object.key, &object.scope}) {
    *text = key.substr(sizeof(std::uint32_t), get_be<std::uint32_t>(key));
    key.remove_prefix(sizeof(std::uint32_t) + text->size());
  }
  object.partition_key = wire::partition_key_of(object.scope, object.key);
  return object;
}

}  // namespace perdure::tables

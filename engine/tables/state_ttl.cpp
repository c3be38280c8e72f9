#include "engine/tables/state_ttl.h"

#include <algorithm>

#include "engine/base/bytes.h"

namespace perdure::tables {
namespace {

constexpr std::string_view state_ttl_prefix{"\x18\x00", 2};
constexpr std::string_view due_prefix = "\x18\x01";
constexpr std::string_view idle_prefix = "\x19";

// Removes a text that Key::text() wrote from the front of `rest`.
std::string_view take_service(std::string_view& rest) {
  const auto size = get_be<std::uint32_t>(rest);
  const std::string_view service = rest.substr(sizeof size, size);
  rest.remove_prefix(sizeof size + size);
  return service;
}

}  // namespace

Key state_ttl_key(std::string_view service) {
  return Key().append(state_ttl_prefix).append(service);
}

Key due_key(std::string_view service, WallTime queued_at, std::string_view object) {
  const auto ms = std::max<std::int64_t>(queued_at.time_since_epoch().count(), 0);
  return Key().append(due_prefix).text(service).be(static_cast<std::uint64_t>(ms)).append(object);
}

Key idle_key(std::string_view service, std::string_view object) {
  return Key().append(idle_prefix).text(service).append(object);
}

KeyRange state_ttl_range() { return range_of_prefix(state_ttl_prefix); }

KeyRange due_range(std::string_view service) {
  return range_of_prefix(Key().append(due_prefix).text(service));
}

KeyRange idle_range(std::string_view service) { return range_of_prefix(idle_key(service, "")); }

std::string_view service_in_state_ttl(std::string_view key) {
  return key.substr(state_ttl_prefix.size());
}

QueuedObject due_in(std::string_view key) {
  key.remove_prefix(due_prefix.size());
  const std::string_view service = take_service(key);
  const auto ms = get_be<std::uint64_t>(key);
  return {.service = service,
          .queued_at = WallTime(std::chrono::milliseconds(static_cast<std::int64_t>(ms))),
          .object = key.substr(sizeof ms)};
}

std::string_view object_in_idle(std::string_view key) {
  key.remove_prefix(idle_prefix.size());
  take_service(key);
  return key;
}

}  // namespace perdure::tables

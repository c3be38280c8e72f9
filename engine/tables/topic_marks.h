// The rows of Kafka subscriptions (docs/design/kafka.md). They need `release_6`.
//
//   kind  key after the kind                    value
//   05    subscription id, topic partition u32  wire::TopicMark
//   05    subscription id                       empty: the tombstone of a deleted subscription
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/tables/keys.h"

namespace perdure::tables {

inline Key subscription_tombstone_key(std::string_view subscription) {
  Key key;
  key.be(static_cast<std::uint8_t>(topic_mark_kind)).text(subscription);
  return key;
}

inline Key topic_mark_key(std::string_view subscription, std::uint32_t partition) {
  return subscription_tombstone_key(subscription).be(partition);
}

// The subscription of a mark's key; empty for a tombstone.
inline std::string_view subscription_in_topic_mark(std::string_view key) {
  key.remove_prefix(1);
  const std::size_t size = get_be<std::uint32_t>(key);
  key.remove_prefix(sizeof(std::uint32_t));
  return key.size() > size ? key.substr(0, size) : std::string_view();
}

}  // namespace perdure::tables

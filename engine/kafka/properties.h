// The client properties of Kafka clusters and subscriptions: which are secret, which are refused,
// and how the two levels combine.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/kafka.h"
#include "engine/wire/kafka.h"

namespace perdure::kafka {

inline constexpr std::string_view secret_mask = "***";
inline constexpr std::size_t properties_bytes_max = 64 << 10;  // of a cluster or a subscription

bool is_secret(std::string_view name);

// The only form in which properties may leave the server.
io::KafkaProperties masked(const std::vector<wire::KeyValue>& properties);

// Returns the properties as the schema stores them. A secret whose value is the mask keeps its
// value in `stored`. Error: invalid, which names the property and never its value.
Result<std::vector<wire::KeyValue>> accept_properties(const io::KafkaProperties& given,
                                                      const std::vector<wire::KeyValue>& stored);

// A subscription's options override its cluster's properties.
io::KafkaProperties combined(const std::vector<wire::KeyValue>& properties,
                             const std::vector<wire::KeyValue>& options = {});

// Where a subscription starts if its group has no offset.
enum class Reset { earliest, latest, error };
Result<Reset> reset_of(const io::KafkaProperties& properties);  // Error: invalid.

}  // namespace perdure::kafka

// The index of labels. It is ordered by value, so that it also finds a value under any name. Needs
// `invocation_labels`.
//
//   kind  name   key after the kind                    value
//   1e    label  hash of the value u64, invocation id  empty
//
// An invocation has these rows for as long as it has a `live` or an `ended` row.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/tables/keys.h"

namespace perdure::tables {

inline std::vector<std::uint64_t> label_hashes(std::span<const wire::KeyValue> labels) {
  std::vector<std::uint64_t> hashes;
  hashes.reserve(labels.size());
  for (const wire::KeyValue& label : labels) hashes.push_back(hash64(label.value));
  return hashes;
}

inline Key label_prefix(std::uint64_t hash) {
  return Key().be(static_cast<std::uint8_t>(label_kind)).be(hash);
}
inline Key label_key(std::uint64_t hash, const wire::InvocationId& id) {
  return label_prefix(hash).id(id);
}
inline KeyRange label_range(std::string_view value) {
  return range_of_prefix(label_prefix(hash64(value)));
}
inline wire::InvocationId id_in_label(std::string_view key) {
  return id_in_live(key.substr(sizeof(std::uint64_t)));
}

}  // namespace perdure::tables

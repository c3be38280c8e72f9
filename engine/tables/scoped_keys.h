// The indexes of scoped invocations and promises. They are stored under the hash of their scope, so
// a query that has only their key finds them here. Needs `row_indexes`.
//
//   kind  name            key after the kind                  value
//   1c    scoped_promise  service, key, scope, promise name   empty
//   1d    scoped_key      hash of the key u64, invocation id  empty
//
// A promise has a row as a state entry has one in scoped_state.h. An invocation of a scoped object
// or workflow has one for as long as it has a `live` or an `ended` row.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/tables/keys.h"
#include "engine/tables/live_index.h"

namespace perdure::tables {

inline bool has_scoped_keys_indexed(const PartitionRow& row) {
  return !row.has_scopes || row.indexed_before == all_rows_indexed;
}

// object_in_scoped_state() reads these keys too.
Key scoped_promise_key(const ObjectName& object, std::string_view name);
KeyRange scoped_promise_range(const ObjectName& object);
KeyRange scoped_promise_range(std::string_view service, std::string_view key);  // in all scopes

inline bool has_scoped_key(const wire::Target& target) {
  return !target.scope.empty() && target.service_type != wire::ServiceType::service;
}
std::uint64_t scoped_key_hash(std::string_view key);  // never 0
Key scoped_key_key(std::uint64_t hash, const wire::InvocationId& id);
KeyRange scoped_key_range(std::uint64_t hash);

struct ScopedKey {
  std::uint64_t hash = 0;
  wire::InvocationId id;
};
ScopedKey scoped_key_in(std::string_view key);

}  // namespace perdure::tables

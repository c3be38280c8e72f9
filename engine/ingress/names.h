// engine/ingress/names.h
//
// What an invocation is called before it exists.  The name decides the partition, makes
// a repeated submission harmless, and is how a second caller finds the first one's
// result; so it is computed from what the caller said, never from a counter.
//
//     workflow's run            the workflow's key: once a key
//     with an idempotency key   service, key, handler, idempotency key
//     without one               the same, with a drawn key: results of plain calls can be
//                               found again by their id, and a retry of ours finds its own
//     other workflow handlers   an ULID: nobody can ask for it twice
//
// A scope is a further part of each name, and decides the partition (engine/wire/scope.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/wire/ids.h"
#include "engine/wire/schema.h"
#include "engine/wire/scope.h"

namespace perdure::ingress {

using wire::idempotent_id;
using wire::IdempotentCall;
using wire::workflow_id;

// The chance and time a name may need; drawn once, so that a retry has the same.
struct Chance {
  WallTime at;
  std::uint64_t high = 0, low = 0;
};

struct Name {
  wire::InvocationId id;
  std::optional<std::string> idempotency_key;  // the caller's or the drawn one
};
Name name_invocation(const wire::Service&, const wire::Handler&, std::string_view key,
                     const std::string* idempotency_key, const Chance&, std::string_view scope = {},
                     bool has_older_id = false);

// Of a call of a plain service without an idempotency key.
std::uint64_t drawn_partition_key(const wire::Service&, const Chance&, bool has_older_id = false);

}  // namespace perdure::ingress

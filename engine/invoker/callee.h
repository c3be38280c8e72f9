// engine/invoker/callee.h
//
// Whom a ctx.call or ctx.send means, and how that invocation is named.
//
//     target                        partition key                uuid
//     workflow's run                hash of the key              of (service, key): once
//     with idempotency key, keyed   hash of the key              of the idempotency key
//                           plain   bucket of the idempotency key     "
//     keyed                         hash of the key              new
//     plain, call                   the caller's own             new
//     plain, send                   a random bucket              new
//
// In a scope, the partition key is always the hash of the scope. A callee inherits neither the
// scope nor the limit key of its caller.
//
// A plain call stays with its caller: both are in one partition, so call and answer
// cross no border (docs/design/processor.md).
#pragma once

#include <expected>
#include <span>

#include "engine/invoker/failure.h"
#include "engine/io/random.h"
#include "engine/wire/command.h"
#include "engine/wire/schema.h"

namespace perdure::invoker {

// What a handler's step is judged by, besides the conversation itself.
struct Surroundings {
  const wire::Schema& schema;
  const wire::EffectiveOptions& defaults;  // the server's own settings
  WallTime now;
  io::Random& random;
  bool allows_scopes = true;
};

struct CallRequest {
  std::string_view service, handler, key;
  const std::optional<std::string>* idempotency_key = nullptr;
  bool answered = true;                         // false: a send
  std::string_view scope = {}, limit_key = {};  // as the handler gave them; empty: none
  std::span<const wire::KeyValue> headers = {};
  std::string_view input = {};
  std::optional<wire::DeploymentId> caller_deployment = {};
};

// Errors: RT0018 (no such service or handler), RT0017 (key or idempotency key do not
// fit), RT0020 (its deployment is too old to be called), RT0024 (scope, limit key or label).
std::expected<wire::Callee, AttemptFailure> resolve_callee(const wire::InvocationId& caller,
                                                           const CallRequest&, const Surroundings&);

// The invocation that an attach or get-output command names in a scope, if it has one. Only its id
// is set. Error: RT0024.
std::expected<std::optional<wire::Callee>, AttemptFailure> resolve_scoped_attach(
    const wire::AttachCommand&, const Surroundings&);

}  // namespace perdure::invoker

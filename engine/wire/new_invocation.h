// engine/wire/new_invocation.h
//
// What an invocation is given when it begins, whether a client calls or another handler.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "engine/wire/failure_retention.h"
#include "engine/wire/invocation.h"
#include "engine/wire/schema.h"

namespace perdure::wire {

inline Target target_of(const Service& service, const Handler& handler, std::string_view key) {
  return {.service_type = service.type,
          .handler_type = handler.type,
          .service = service.name,
          .key = std::string(key),
          .handler = handler.name};
}

// How long what it leaves is kept; `options` come from effective().  Without an idempotency key
// nobody can ask for the result again, so it is kept only as long as the journal.
inline Retention retention_of(const EffectiveOptions& options, HandlerType type, bool idempotent) {
  const std::chrono::milliseconds completion = type == HandlerType::workflow
                                                   ? options.workflow_completion_retention
                                               : idempotent ? options.idempotency_retention
                                                            : options.journal_retention;
  return {.completion = completion, .journal = std::min(completion, options.journal_retention)};
}

// The retention of a new invocation of `handler`.  `defaults` are the server's settings.
inline Retention retention_of(const Service& service, const Handler& handler,
                              const EffectiveOptions& defaults, bool idempotent) {
  Retention retention =
      retention_of(effective(service, handler, defaults), handler.type, idempotent);
  retention.failure = failure_retention_of(service, handler, defaults);
  if (handler.type != HandlerType::shared) return retention;
  const auto run = std::ranges::find(service.handlers, HandlerType::workflow, &Handler::type);
  if (run == service.handlers.end()) return retention;
  // A workflow that keeps nothing must still find a promise that was resolved before it started.
  const auto kept = effective(service, *run, defaults).workflow_completion_retention;
  retention.promises = kept.count() > 0 ? kept : EffectiveOptions().workflow_completion_retention;
  return retention;
}

}  // namespace perdure::wire

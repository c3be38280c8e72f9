// engine/wire/schema_change.h
//
// The values that the admin API and the schema registry exchange.
#pragma once

#include <chrono>
#include <expected>
#include <functional>
#include <optional>
#include <string>

namespace perdure::wire {

// Why not, as an operator is told.  `code` is documented ("META0006"), or empty.
struct Refused {
  int status = 500;
  std::string code;
  std::string message;  // without the code
};

struct ServicePatch {  // absent: as it is
  std::optional<bool> is_public;
  std::optional<std::chrono::milliseconds> idempotency_retention, workflow_completion_retention,
      journal_retention, inactivity_timeout, abort_timeout;
  // A new value for the metadata entry of read_mode.h: of `handler`, or of the service if that is
  // empty.
  std::optional<std::string> reads = {};
  std::string handler = {};
  // Zero switches state expiry off. Needs `release_6`.
  std::optional<std::chrono::milliseconds> state_ttl = {};
  std::optional<std::chrono::milliseconds> failure_retention = {};
  // Whether later revisions take these values over. Absent: see service_patch.h.
  std::optional<bool> keep = {};
  bool is_recorded = false;  // The cluster uses `kept_patches`.
};

struct Deployment;  // schema.h

// Sees the services that a registration or an update declares, and the deployment that it would
// overwrite. It may refuse the change. An empty guard allows everything.
using DeploymentGuard = std::function<std::expected<void, Refused>(const Deployment&)>;

}  // namespace perdure::wire

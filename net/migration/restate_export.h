// Exports a Restate cluster through its HTTP APIs.
//
//     restate_pause.h ─► schema ─► restate_copy.h ─► restate_items.h ─► trial import and sink
//                       └──────────── restate_rest.h: has anything changed? ────────────┘
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "engine/migration/items.h"
#include "net/migration/restate_pause.h"
#include "net/migration/server_client.h"

namespace perdure::migration {

struct RestateSource {
  ServerClient admin;
  std::optional<ServerClient> ingress;  // for the results whose journals are gone
  bool is_dry_run = false;      // It then reads everything, even if the source is not at rest.
  OwnPauses* pauses = nullptr;  // The export shows these as not paused.
  std::function<void(const std::string&)> warn = {};  // of what a move would put at risk
};

// Uses the tables of the clients' World. Parks. Errors: conflict, if the source is not at rest;
// those of the clients and of `sink`.
Result<void> export_restate(const RestateSource& source, const Sink& sink);

}  // namespace perdure::migration

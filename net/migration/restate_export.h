// Exports a Restate cluster through its HTTP APIs, which it only reads.
//
//     fingerprints ─► schema ─► restate_copy.h ─► restate_items.h ─► the same fingerprints?
//
// Timers cannot be stopped, and what they do follows from the journals, so the fingerprints leave
// it out. They also leave out the expiry of results.
#pragma once

#include <optional>

#include "engine/migration/items.h"
#include "net/migration/server_client.h"

namespace perdure::migration {

struct RestateSource {
  ServerClient admin;
  std::optional<ServerClient> ingress;  // for the results whose journals are gone
  bool is_dry_run = false;  // It then reads everything, even if the source is not at rest.
};

// Uses the tables of the clients' World. Parks. Errors: conflict, if the source is not at rest;
// those of the clients and of `sink`.
Result<void> export_restate(const RestateSource& source, const Sink& sink);

}  // namespace perdure::migration

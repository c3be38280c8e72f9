// One invocation with its journal, and the JSON document that holds it: a row of
// sys_invocation_status and the rows of sys_journal (docs/user/check_upgrade.md).
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/wire/ids.h"
#include "engine/wire/service_protocol.h"

namespace perdure::sim::upgrade_check {

struct StoredEntry {
  wire::MessageType type;
  std::string payload;
};

struct StoredJournal {
  wire::InvocationId id;
  std::string status, service, handler, key;
  std::optional<std::string> scope, limit_key, idempotency_key;
  std::uint32_t protocol_version = 0;  // 0: it has not started
  std::optional<std::uint64_t> random_seed;
  std::optional<WallTime> created_at;
  std::vector<StoredEntry> entries;

  // Journals that were saved by an earlier release lack these.
  std::optional<std::set<std::uint32_t>> awaited_signals;  // if it is suspended
  std::optional<std::string> last_failure;                 // the message
  std::optional<std::vector<std::string>> deployment_services;

  std::string handler_name() const { return service + "/" + handler; }
};

// Keeps only the columns that a replay needs. `entries` are in order.
nlohmann::json journal_document(const nlohmann::json& invocation, nlohmann::json entries);
// Error: invalid.
Result<StoredJournal> read_journal(const nlohmann::json& document);

}  // namespace perdure::sim::upgrade_check

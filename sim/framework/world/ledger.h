// What a host holds, counted by type: its fibers by their names, its open files, and each Usage
// (engine/base/usage.h) that its process has created. No list names them, so a new one counts too.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace perdure::sim {

class Host;

using ResourceLedger = std::map<std::string, std::uint64_t>;  // It has no zeros.

// Adds what the host holds now. Call it between events.
void add_to_ledger(ResourceLedger& ledger, Host& host);

// A Usage that this thread creates from now on belongs to `host`. Null: it is not counted.
void charge_usage_to(const Host* host);

// "wal/0/17.segment" is of the kind "wal/#/#.segment".
std::string kind_of_file(const std::string& path);

}  // namespace perdure::sim

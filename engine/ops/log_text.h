// engine/ops/log_text.h
//
// Chains and records as JSON, for operators: the same from a running server (log_verbs.h)
// and from the directory of a stopped one (log_directory.h).
//
//     chain    {"id": 3, "version": 12, "trim_point": 400, "sealed_tail": 0, "loglets": [
//                 {"id": 12884901889, "base": 401, "tail": 914, "nodeset": [1, 2, 3],
//                  "replication": "{node: 2}", "sequencer": "N1:4"}]}
//     record   {"lsn": 17, "at": "2026-11-27T12:00:00.000Z", "producer": "leader 3:17",
//               "bytes": 214, "commands": [{"command": "End", "ids": ["inv_1..."],
//                                           "text": "{id: inv_1...}"}]}
//
// A tail of 0: the loglet is open.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/log/chain.h"
#include "engine/log/chains.h"
#include "engine/ops/json.h"

namespace perdure::ops {

// The loglet at that place of the chain.
Json loglet_json(const log::Chain& chain, std::size_t place);
Json chain_json(PartitionId partition, const log::VersionedChain& chain);

// Adds the members of a record to `object`; `error` if the bytes are not a record.
void add_record(Json& object, std::string_view bytes);

}  // namespace perdure::ops

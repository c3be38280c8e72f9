// The route /cluster/backup of the node port. Both methods answer with
//
//     {"coordinator": 1, "latest": "7f3a90c2d41b8e65-412", "covered_until":
//     "2031-01-05T10:00:00.000Z",
//      "waiting_for": null, "error": null, "verified_at": null, "damage": null, "warning": null,
//      "snapshot_bytes_left": 0}
//
// POST asks for a restore point, and adds "created" and "snapshots_left". Its body is empty or
//
//     {"snapshot": true, "full": false, "request": 8841}
//
// Without "request" it answers when the point exists, or with 504 after a minute. With it, it
// answers within a few seconds, and the caller repeats the same body until "created" is not null.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "engine/backup/control.h"
#include "engine/io/world.h"
#include "engine/ops/json.h"

namespace perdure::ops {

inline constexpr std::string_view backup_path = "/cluster/backup";

using AskCoordinator = std::function<Result<backup::Status>(const backup::CreateRequest&)>;

// If the coordinator could not be asked, the object has only "error".
Json backup_json(const Result<backup::Status>&);

Result<std::string> backup_status(const AskCoordinator&);
Result<std::string> create_backup(io::World&, const AskCoordinator&, std::string_view body);

}  // namespace perdure::ops

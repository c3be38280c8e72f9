// Operators' requests to the backup coordinator, which any node forwards.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/cluster/cluster_state.h"
#include "engine/rpc/rpc.h"
#include "engine/wire/codec.h"

namespace perdure::backup {

// A request for a restore point. The caller repeats it until the response has `created`. A new
// coordinator starts it afresh, which only makes the point later.
struct CreateRequest {
  std::uint64_t id = 0;   // random; 0 asks only for the status
  bool snapshot = false;  // upload a snapshot of every partition first
  bool full = false;      // and reuse no file of an earlier one
  static constexpr auto fields = wire::list(wire::field(1, "id", &CreateRequest::id),
                                            wire::field(2, "snapshot", &CreateRequest::snapshot),
                                            wire::field(3, "full", &CreateRequest::full));
};

struct Status {
  NodeId coordinator;
  std::string latest;                     // the name of the latest restore point, if there is one
  std::optional<WallTime> covered_until;  // it contains everything acknowledged before
  std::string waiting_for;                // why the last attempt made no point; no error
  std::string error;                      // of the last attempt, or of a snapshot upload
  bool error_is_final = false;            // only an operator can fix it
  std::uint64_t snapshot_bytes_left = 0;  // of the uploads in progress
  // Of the CreateRequest.
  std::string created;
  std::uint64_t snapshots_left = 0;

  std::optional<WallTime> verified_at = {};  // when the newest point was last read and found intact
  std::string damage = {};                   // of the newest point, until it is repaired
  std::string warning = {};
  static constexpr auto fields = wire::list(
      wire::field(1, "coordinator", &Status::coordinator),
      wire::field(2, "latest", &Status::latest),
      wire::field(3, "covered_until", &Status::covered_until),
      wire::field(4, "waiting_for", &Status::waiting_for), wire::field(5, "error", &Status::error),
      wire::field(6, "error_is_final", &Status::error_is_final),
      wire::field(7, "snapshot_bytes_left", &Status::snapshot_bytes_left),
      wire::field(8, "created", &Status::created),
      wire::field(9, "snapshots_left", &Status::snapshots_left),
      wire::field(10, "verified_at", &Status::verified_at),
      wire::field(11, "damage", &Status::damage), wire::field(12, "warning", &Status::warning));
};

// Parks, for about a second if the point is not ready. Errors: retry_later, if there is no
// coordinator; invalid, if the node that should coordinate has no destination.
Result<Status> ask_coordinator(io::World&, rpc::Rpc&, const cluster::ClusterState&,
                               const CreateRequest&);

// The answer of a node without a destination to backup requests.
Error no_destination(NodeId);

}  // namespace perdure::backup

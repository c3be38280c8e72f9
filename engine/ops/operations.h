// engine/ops/operations.h
//
// The node's own port, for people and their tools: is it alive, what does it count, what
// does the cluster look like from here.
//
//     GET  /health                   JSON: name, cluster, incarnation, partitions led
//     GET  /health/live, /ready      200 or 503, with the reasons as JSON (probes.h)
//     GET  /metrics                  Prometheus text, from the host (Options::metrics)
//     GET  /cluster/status           JSON: nodes, and every partition of this one
//     GET  /cluster/safe             200 if any one node may be lost, else 503 with the reasons
//     GET  /cluster/partitions       JSON: where partitions are to be (plan_view.h)
//     GET  /cluster/logs             JSON: the loglets of each log (plan_view.h)
//     POST /cluster/join             a process with an empty disk (joining.h)
//     POST /cluster/provision        a node that waits for it makes its cluster
//     POST /cluster/nodes/ID/STATE   active, draining or gone (nodes.h), the last of a node that
//                                    has nothing any more; lost: gone at once
//     POST /cluster/partitions/ID/…  who leads it, and whether that may change (reconfigure.h)
//     POST /cluster/replication      body: as --replication
//     POST /cluster/resume           ends the pause that --start-paused began
//     GET, POST  /cluster/backup     the state of backups; a new restore point (backup_routes.h)
//     GET  /cluster/metadata/KEY     an object of the metadata store, and in the header
//                                    `version` how often it was written; 404: never
//     GET, POST  /log...             the logs (log_verbs.h)
//     PUT  /cluster/metadata/KEY     writes it if its version is that of the header
//                                    `expected-version`; 409: it is another one
//
// What changes something asks the host first (Options::admits): with a shared secret a
// request must prove that it knows it.  The host guards reads too (net/access/gate.h).
//
// Errors are JSON: {"code": "conflict", "message": "..."}.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "engine/backup/control.h"
#include "engine/base/result.h"
#include "engine/io/http.h"
#include "engine/io/world.h"
#include "engine/membership/nodes.h"
#include "engine/metadata/metadata.h"
#include "engine/ops/probes.h"

namespace perdure::ops {

class Operations {
 public:
  // Each is asked in the fiber of a request, and may park.
  struct Sources {
    std::function<metadata::Metadata*()> metadata;  // nullptr: not yet
    std::function<std::string()> health;            // JSON
    std::function<std::string()> metrics;           // Prometheus text
    std::function<Result<std::string>()> cluster;   // JSON
    // JSON; POST changes something.
    std::function<Result<std::string>(std::string_view method, std::string_view target)> log;
    std::function<Result<void>(const io::Request&, std::string_view body)> admits;
    std::function<Result<std::string>(std::string_view question)> join;
    std::function<void()> provision;
    // Takes away that node's vote on the metadata, if it has one.  Error: conflict, when it is the
    // last.
    std::function<Result<void>(NodeId, Instant deadline)> demote;
    std::function<Result<backup::Status>(const backup::CreateRequest&)> backup = {};
    std::function<Reasons()> liveness = {}, readiness = {}, safety = {};
    // Error: conflict, naming what the node may hold the last copy of.
    std::function<Result<void>(NodeId)> check_dispensable = {};
    std::function<std::string()> own_address = {};  // as the other nodes reach this one
  };
  Operations(io::World& world, Sources sources) : world_(world), sources_(std::move(sources)) {}

  void serve(io::Exchange&);
  // Does what POST /cluster/nodes/ID/STATE does. Parks.
  Result<std::string> change_node(std::uint64_t id, std::string_view state);

 private:
  void serve_view(io::Exchange&, Result<std::string> (*view)(io::World&, metadata::Metadata&));
  void serve_log(io::Exchange&);
  void serve_metadata(io::Exchange&, std::string key);
  void get(io::Exchange&, const std::string& key);
  void put(io::Exchange&, std::string key);
  void serve_change(io::Exchange&, const std::string& path);
  Result<std::string> change(const std::string& path, std::string_view body);
  Result<void> see_drained(metadata::Metadata&, const membership::Nodes&, NodeId, Instant deadline);
  std::string warning_about_loss(NodeId);
  Result<void> see_enough(metadata::Metadata&, const membership::Nodes&, Instant deadline);
  Result<std::string> change_partition(std::uint64_t id, std::string_view words);
  Result<std::string> change_replication(std::string_view text);
  Result<std::string> resume();
  Result<metadata::Metadata*> metadata() const;

  io::World& world_;
  const Sources sources_;
};

}  // namespace perdure::ops

// Makes restore points. It runs on shard 0 of every metadata member, and acts while that member
// leads the group. messages.h shows its exchange with the partitions' leaders.
//
// Two coordinators may act at once after an election. That is safe: each point is checked against
// the metadata store, and is added by compare-and-set to the catalog that it was built on.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/backup/control.h"
#include "engine/backup/messages.h"
#include "engine/backup/ownership.h"
#include "engine/backup/repository.h"
#include "engine/backup/verify.h"
#include "engine/log/chains.h"
#include "engine/metadata/raft_metadata.h"
#include "engine/registry/schema_copy.h"

namespace perdure::backup {

class Coordinator {
 public:
  struct Parts {
    io::World& world;
    rpc::Rpc& rpc;
    const Options& options;
    const cluster::Layout& layout;
    const cluster::ClusterState& state;
    metadata::RaftMetadata& metadata;
    log::Chains& chains;
    io::Objects& bucket;
    std::string cluster_name;
    registry::SchemaCopy* schema = nullptr;  // the shard's; if null, it is read for each upload
  };
  explicit Coordinator(const Parts& parts);

  void start();
  void stop();                                                    // parks
  bool is_repairing() const { return !damage_.problem.empty(); }  // The newest point is damaged.

 private:
  struct Request {
    CreateRequest asked;
    Instant last_polled;
    std::vector<SnapshotWanted> wanted;  // by partition; set by the first attempt
    std::string created;
    bool is_verified = false;  // The newest point was checked after the request had arrived.
  };
  // What the newest point lacks.
  struct Damage {
    std::string problem;  // the first; empty if there is none
    std::map<PartitionId, SnapshotWanted> snapshots;
    bool schema = false, catalog_copy = false;
  };
  using Responses = std::vector<LeaderResponse>;  // by partition
  using Fill = std::function<void(LeaderRequest&)>;

  Result<std::string> serve(std::string_view request);
  void run();
  void report(const Result<void>& attempt);
  Result<void> attempt();
  Result<void> upload_schema(const metadata::Versioned& stored);
  CatalogOwner owner();
  Result<void> open();
  Result<void> check_fencing();
  Result<bool> has_new_neighbour();
  void covered(const Now& began);
  std::set<std::uint64_t> pending_requests();
  void want_snapshots(const std::set<std::uint64_t>& requests, const Responses&);
  std::size_t snapshots_left(const Request&, const Catalog&) const;
  bool scheduled_point_is_due() const;
  bool has_news(const Responses&, std::uint64_t schema_version) const;

  Result<Responses> ask_leaders(LeaderStep, const Fill& fill = {});
  LeaderRequest request_for(LeaderStep, PartitionId) const;
  Result<Cut> find_cut();
  Result<void> check_leaders(const Responses&);
  Result<std::vector<Uploaded>> upload_logs(const Cut&);
  Result<void> publish(Point, const Now& began, const std::vector<Uploaded>&,
                       std::set<std::uint64_t> requests);

  void clean_up();

  // --- coordinator_repair.cpp ---
  void verify_in_background();
  void verify_for_requests();
  Result<void> verify_newest(const VerifyOptions&);
  Result<void> check_catalog_object(const Catalog&);
  void plan_repairs(const Catalog& verified, const Verification&);
  Cut intact_from(const Catalog&) const;
  void note_repairs(const Point&);
  void forget_verification();

  const Parts parts_;
  const Keys keys_;
  Repository repository_;
  const std::uint64_t token_;
  std::optional<StoredCatalog> stored_;  // absent: it must be read again
  std::map<std::uint64_t, Request> requests_;
  Status status_;
  std::optional<Instant> covered_until_;  // the same as in status_, by the steady clock
  std::optional<Instant> delayed_since_;  // the first attempt after the last that succeeded
  std::string snapshot_error_;
  bool has_new_request_ = false;
  std::uint64_t seen_id_ = 0, seen_generation_ = 0;  // of the last catalog in stored_
  bool must_reopen_ = false;                         // The bucket no longer has that catalog.
  std::optional<bool> is_fenced_;                    // The store honours conditional writes.
  std::set<std::uint64_t> neighbours_;  // the other clusters with a catalog at the destination
  bool owes_point_ = false;             // to show that this cluster is alive, or for the window
  Damage damage_;
  std::string verify_error_;
  Instant next_verification_;
  std::uint64_t verification_term_ = 0;  // It rises when the results so far stop counting.
  std::multiset<std::uint64_t> generations_being_verified_;
  io::Event requested_, attempted_;
  io::Group group_;
};

}  // namespace perdure::backup

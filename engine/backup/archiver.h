// The part of backup that runs on every shard. It answers the coordinator for the partitions that
// the shard leads, uploads their logs and snapshots, and rebuilds tables from the bucket.
//
// Nothing that serves a request waits for this class. The only effect of a slow or failed bucket is
// that the log is trimmed later, up to Options::backlog_bytes_max.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "engine/backup/message_recorder.h"
#include "engine/backup/snapshot_upload.h"
#include "engine/backup/upload_state.h"
#include "engine/base/usage.h"
#include "engine/replica/archive.h"
#include "engine/replica/replicas.h"

namespace perdure::backup {

class Archiver final : public replica::Archive {
 public:
  struct Parts {
    io::World& world;
    rpc::Rpc& rpc;
    const Options& options;
    const cluster::Layout& layout;
    io::Objects& bucket;
    replica::Checkpointer& checkpointer;
    std::uint32_t features = 0;                    // of this release
    std::function<bool(std::uint64_t)> fits = {};  // see RebuildTarget
  };
  explicit Archiver(const Parts& parts);
  ~Archiver() override;

  void start(const replica::Replicas& replicas);
  void stop();  // parks

  // The age of the oldest record on a leader of this shard that no restore point contains. It is
  // an upper bound, except that a leader which has not heard from the coordinator knows only how
  // long it has led.
  Duration lag() const;

  Limits trim_limits(PartitionId, std::uint64_t log_bytes) const override;
  Result<void> restore(PartitionId, Lsn at_least, tables::Snapshots& into) override;
  void closing(PartitionId) override;

  void check_invariants() const;

 private:
  struct Window {
    std::uint64_t id = 0;
    Epoch epoch;
    Instant expires;
    MessageRecorder recorder;
  };
  struct PartitionState {
    UploadState state;
    std::optional<Window> window;
    Instant covered_until;  // the catalog has everything that was applied before
    Epoch told_in;          // of the leader that the coordinator last reached here
    bool uploads_log = false, trims = false;
    std::string log_error, snapshot_error;
    Instant retry_snapshot_at;
    std::unique_ptr<SnapshotUpload> upload;
    std::uint64_t upload_catalog_id = 0;
  };

  Result<std::string> serve(std::string_view request);
  Result<void> adopt_catalog(std::uint64_t id);
  replica::Replica* leader_of(PartitionId) const;
  void learn(const LeaderRequest&, PartitionState&, Epoch);
  void trim_again(PartitionId, PartitionState&);
  std::uint64_t open_window(PartitionId, PartitionState&, processor::Partition&);
  Result<Timeline> close_window(std::uint64_t id, PartitionState&, processor::Partition&);

  void start_log_uploads();
  Result<void> upload_segment(PartitionId, PartitionState&);
  Result<void> skip_trimmed(PartitionId, PartitionState&);

  void upload_snapshots();
  Result<void> upload_snapshot_if_due(PartitionId, PartitionState&);
  Result<SnapshotRef> run_upload(PartitionId, SnapshotUpload&, tables::Snapshots&);
  void failed(PartitionId, std::string_view event, const Error&, std::string& last_error);

  const Parts parts_;
  const replica::Replicas* replicas_ = nullptr;
  const Keys keys_;
  Repository repository_;
  Throttle throttle_;
  std::uint64_t catalog_id_ = 0;  // 0: the coordinator has not been heard from
  std::map<PartitionId, PartitionState> partitions_;
  Usage<"backup.queued_uploads", std::deque<PartitionId>> log_queue_;
  Usage<"backup.uploads"> log_uploads_;
  std::optional<PartitionId> snapshot_of_;  // being uploaded, by a fiber of snapshot_group_
  std::optional<io::Group> snapshot_group_;
  io::Event requested_;
  io::Group group_;
};

}  // namespace perdure::backup

// One partition of a restore point in a bucket, as the source of a rebuild.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/backup/rebuild.h"
#include "engine/backup/repository.h"

namespace perdure::backup {

class BucketSource final : public Source {
 public:
  // Adds the number of bytes that it downloads to `*downloaded`, if given.
  BucketSource(Repository&, const Catalog&, const Point&, PartitionId,
               std::uint64_t* downloaded = nullptr);

  std::vector<Lsn> bases() const override;
  std::uint64_t bytes_of(std::size_t index) const override { return snapshots_.at(index).bytes; }
  Result<void> fetch(std::size_t index, tables::Snapshots& into) override;
  // Ends at the point's cut. Error: corrupt, if an object is damaged or missing.
  Result<Records> read(Lsn from) override;

 private:
  std::optional<Segment> segment_with(Lsn) const;
  Result<void> list_until_found(Lsn);
  Result<Records> read_ahead(Lsn from);
  void count(std::uint64_t bytes) const;

  Repository& repository_;
  const Keys keys_;
  const PartitionId partition_;
  const std::vector<SnapshotRef> snapshots_;
  const Lsn from_, cut_;
  std::uint64_t* const downloaded_;
  std::vector<Segment> segments_;  // none lies inside another, so `first` and `last` both rise
  std::vector<Segment> damaged_;
  std::size_t parallel_ = 1;  // segments to read at a time
};

}  // namespace perdure::backup

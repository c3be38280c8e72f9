// engine/wal/last_batch.h
//
// The copy of a batch that recovery is about to write once more (recovery.h).  Power that is lost
// while a sector is written may leave there neither what was nor what was to come, and the batch
// may have been acknowledged: it is overwritten only once a copy is durable beside it.  The copy
// before stays until then: a process that was killed may have left its batch half written.
//
//     hash, 8 | segment, 4 | byte in it, 4 | length, 4 | unused, 4 | its first page, the batch
//
// The file stays; what it holds is of the last recovery, and stands in its segment unless that
// recovery was interrupted.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/result.h"
#include "engine/io/disk.h"
#include "engine/wal/segments.h"

namespace perdure::wal {

class LastBatch {
 public:
  LastBatch(io::Disk& disk, std::string folder, std::uint64_t stream_id)
      : disk_(disk), folder_(std::move(folder)), stream_id_(stream_id) {}

  // Parks until the copy is durable. After an error, such as `full`, the batch must not be written.
  Result<void> keep(std::uint32_t segment, std::uint32_t at, std::string_view batch);
  // Where it does not stand in its segment, it is written there again.
  Result<void> put_back(Segments&);

 private:
  std::string path() const { return folder_ + "/last_batch"; }

  io::Disk& disk_;
  const std::string folder_;
  const std::uint64_t stream_id_;
};

}  // namespace perdure::wal

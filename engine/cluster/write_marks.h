// Decides whether a node's log has gone back in time. engine/node/rollback_watch.h does the I/O.
//
// A write mark is a counter in a stream of the WAL. It rises a few times a second while records
// are written, in this order:
//
//     durable in the stream ─► the file "write-marks" ─► the metadata store ─► the next count
//
// A stream with a lower count than either copy has lost writes. The counter rises only after that
// comparison has passed, so an old copy cannot catch up by being started again.
//
// Fixtures: tests/engine/cluster/write_marks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/log/chain.h"
#include "engine/membership/nodes.h"
#include "engine/wire/codec.h"

namespace perdure::cluster {

struct WriteMark {
  std::uint32_t stream = 0;  // the number of its folder, which a change of --shards does not reuse
  std::uint64_t count = 0;
  friend bool operator==(const WriteMark&, const WriteMark&) = default;
  static constexpr auto fields = wire::list(wire::field(1, "stream", &WriteMark::stream),
                                            wire::field(2, "count", &WriteMark::count));
};

struct WriteMarks {
  std::vector<WriteMark> marks;
  friend bool operator==(const WriteMarks&, const WriteMarks&) = default;
  static constexpr auto fields = wire::list(wire::field(1, "marks", &WriteMarks::marks));

  std::uint64_t count_of(std::uint32_t stream) const;
  void raise(const WriteMark& mark);
};

std::string write_marks_key(NodeId node);  // in the metadata store

// What one stream of the data directory holds.
struct StreamMarks {
  std::uint32_t stream = 0;
  std::uint32_t first_stream = 0, streams = 0;  // of the directory
  WriteMarks held;
  static constexpr auto fields = wire::list(
      wire::field(1, "stream", &StreamMarks::stream),
      wire::field(2, "first_stream", &StreamMarks::first_stream),
      wire::field(3, "streams", &StreamMarks::streams), wire::field(4, "held", &StreamMarks::held));

  // The first stream also answers for the streams that the directory does not have.
  bool answers_for(std::uint32_t other) const;
};

// A mark of `known` that the stream should have and lacks.
std::optional<WriteMark> missing_mark(const StreamMarks& stream, const WriteMarks& known);

// Whether the metadata store has lost a mark that it had acknowledged.
bool has_lost_marks(const WriteMarks& published, const StreamMarks& stream);

// The pause between two marks of a stream. Writes within it can be lost unnoticed.
Duration mark_interval(const membership::Nodes& nodes);

// A record of `loglet` shows that its writer had applied the log through `applied`. Returns the LSN
// from which `chain` has replaced some of those records, if it has.
std::optional<Lsn> replaced_from(const log::Chain& chain, LogletId loglet, Lsn applied);

}  // namespace perdure::cluster

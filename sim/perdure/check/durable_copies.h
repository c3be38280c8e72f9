// sim/perdure/check/durable_copies.h
//
// What a node would know of its copies of loglets if the power went now: the frames of its log
// that are durable, put together as a start would, and not asked of the log that runs there.
//
//     00000004.segment  [ roster | record 7:12 | seal 7 | ... | end, next 6 ]
//     00000006.segment  [ roster | record 9:1  | ...
//                                                ▲ as far as frames verify
//
// Behind a file without an end nothing is found again, whatever stands there.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/interval_set.h"
#include "engine/wal/frame.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/perdure/check/segment_frames.h"

namespace perdure::sim {

class DurableCopies {
 public:
  struct Copy {
    Offset trim_point, last;
    bool sealed = false;
    IntervalSet records;  // also those that are trimmed
    bool holds(Offset at) const { return at > trim_point && records.contains(at.raw()); }
  };
  using Copies = std::map<LogletId, Copy>;

  explicit DurableCopies(std::string folder) : folder_(std::move(folder)) {}

  // Reads what a sync made durable since the last look.
  void look(const DiskStore& disk);
  const Copies& copies() const { return copies_; }
  // The same, were that file gone as well.
  Copies without(std::string_view path) const;
  // Where the next frame would go.
  wal::Position end() const { return end_; }
  // A place in the middle of the newest file: a frame stands there, and one behind it was
  // written when this one was known durable.  Nothing: there is no such place.
  struct Spot {
    std::string path;
    std::uint32_t byte = 0;
  };
  std::optional<Spot> middle(std::uint64_t drawn) const;
  // The first byte of what each record says, in the same way, of all files.
  std::vector<Spot> words() const;

 private:
  struct Frame {
    wal::Kind kind = wal::Kind::record;
    LogletId loglet;
    Offset offset;
    std::uint32_t at = 0, batch = 0;  // bytes: where it begins, and its batch
    std::uint32_t length = 0;         // of what it says
    std::vector<wal::RosterLine> roster;
  };
  struct Segment {
    SegmentFrames reading;
    std::vector<Frame> frames;
    bool ended() const { return !frames.empty() && frames.back().kind == wal::Kind::end; }
  };

  static void take(const Frame& frame, Copies& copies);
  void put_together();

  const std::string folder_;
  std::map<std::string, Segment> segments_;  // by name, which is by number
  Copies copies_;
  std::map<std::string, std::size_t> taken_;  // frames of each that are in `copies_`
  wal::Position end_;
};

}  // namespace perdure::sim

// sim/perdure/check/segment_frames.h
//
// The frames of one file of a log, read from its bytes as far as they verify: how checkers
// look at a disk without asking the server that runs on it.
//
//     [ head | batch | batch | ...
//                            ▲ read up to here: the next look goes on from there
//
// A start may cut off a torn end that was read.  So before more is read in a file somebody asks
// whether the last frame still stands where it was; if not, the file is read anew.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "engine/wal/frame.h"

namespace perdure::sim {

class SegmentFrames {
 public:
  using See = std::function<void(const wal::Header&, std::uint32_t at, std::string_view bytes)>;

  // False: this is another file, or less of it, and reading begins anew.
  bool goes_on(const std::string& file);
  void read_on(const std::string& file, const See& see);

  std::uint32_t number() const { return number_; }
  std::uint32_t end() const { return read_; }  // the byte where the next frame would begin

 private:
  std::uint32_t number_ = 0;  // its life: a file that is used again begins anew
  std::uint32_t read_ = 0;    // bytes
  std::uint32_t last_ = 0;    // where the last frame begins; 0: none was read
};

}  // namespace perdure::sim

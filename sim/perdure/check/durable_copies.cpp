#include "sim/perdure/check/durable_copies.h"

#include <algorithm>
#include <set>

namespace perdure::sim {

void DurableCopies::look(const DiskStore& disk) {
  const std::vector<std::string> names = disk.list(folder_).value_or(std::vector<std::string>());
  std::set<std::string> there;
  bool others = false;  // than were put together
  for (const std::string& name : names) {
    if (!name.ends_with(".segment")) continue;
    const auto known = segments_.find(name);
    if (known != segments_.end() && known->second.ended()) {
      there.insert(name);
      continue;
    }
    const std::string* const bytes = disk.durable(folder_ + "/" + name);
    if (bytes == nullptr) continue;
    there.insert(name);
    Segment& segment = segments_[name];
    if (!segment.reading.goes_on(*bytes)) {
      others = others || !segment.frames.empty();
      segment.frames.clear();
    }
    segment.reading.read_on(
        *bytes, [&segment](const wal::Header& header, std::uint32_t at, std::string_view frame) {
          Frame read{.kind = header.kind,
                     .loglet = header.loglet,
                     .offset = header.offset,
                     .at = at,
                     .batch = at - header.since_durable,
                     .length = header.length,
                     .roster = {}};
          if (header.kind == wal::Kind::roster) {
            read.roster = wal::decode_roster(frame).value_or(std::vector<wal::RosterLine>());
          }
          segment.frames.push_back(std::move(read));
        });
  }
  others = std::erase_if(segments_, [&](const auto& s) { return !there.contains(s.first); }) > 0 ||
           others;
  if (others) copies_.clear(), taken_.clear();
  put_together();
}

void DurableCopies::put_together() {
  end_ = {};
  for (const auto& [name, segment] : segments_) {
    std::size_t& taken = taken_[name];
    for (; taken < segment.frames.size(); ++taken) take(segment.frames[taken], copies_);
    end_ = wal::position_of(segment.reading.number(), segment.reading.end());
    if (!segment.ended()) return;
  }
}

DurableCopies::Copies DurableCopies::without(std::string_view path) const {
  Copies copies;
  for (const auto& [name, segment] : segments_) {
    if (path == folder_ + "/" + name) continue;
    for (const Frame& frame : segment.frames) take(frame, copies);
    if (!segment.ended()) break;
  }
  return copies;
}

void DurableCopies::take(const Frame& frame, Copies& copies) {
  const auto trim = [](Copy& copy, Offset point) {
    copy.trim_point = std::max(copy.trim_point, point);
    copy.last = std::max(copy.last, point);
  };
  switch (frame.kind) {
    case wal::Kind::record:
    case wal::Kind::metadata: {
      Copy& copy = copies[frame.loglet];
      copy.records.insert(frame.offset.raw());
      copy.last = std::max(copy.last, frame.offset);
      return;
    }
    case wal::Kind::seal: copies[frame.loglet].sealed = true; return;
    case wal::Kind::trim: return trim(copies[frame.loglet], frame.offset);
    case wal::Kind::drop: copies.erase(frame.loglet); return;
    case wal::Kind::roster:
      for (const wal::RosterLine& line : frame.roster) {
        Copy& copy = copies[line.loglet];
        trim(copy, line.trim_point);
        copy.last = std::max(copy.last, line.last);
        copy.sealed = copy.sealed || line.sealed;
      }
      return;
    case wal::Kind::end: return;
  }
}

std::optional<DurableCopies::Spot> DurableCopies::middle(std::uint64_t drawn) const {
  const std::string* newest = nullptr;
  for (const auto& [name, segment] : segments_) {
    if (!segment.frames.empty()) newest = &name;
    if (!segment.ended()) break;
  }
  if (newest == nullptr) return std::nullopt;
  const std::vector<Frame>& frames = segments_.at(*newest).frames;
  std::vector<std::uint32_t> before;  // the last batch
  for (const Frame& frame : frames) {
    if (frame.at < frames.back().batch) before.push_back(frame.at);
  }
  if (before.empty()) return std::nullopt;
  return Spot{.path = folder_ + "/" + *newest, .byte = before[drawn % before.size()]};
}

std::vector<DurableCopies::Spot> DurableCopies::words() const {
  std::vector<Spot> spots;
  for (const auto& [name, segment] : segments_) {
    for (const Frame& frame : segment.frames) {
      if (frame.kind != wal::Kind::record || frame.length == 0) continue;
      if (frame.at >= segment.frames.back().batch) break;
      spots.push_back({.path = folder_ + "/" + name, .byte = frame.at + wal::header_bytes});
    }
  }
  return spots;
}

}  // namespace perdure::sim

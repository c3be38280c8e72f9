#include "engine/wal/loglets.h"

#include <algorithm>

namespace perdure::wal {
namespace {

std::unexpected<Error> contradiction(LogletId loglet, std::string_view what, Offset offset) {
  return fail(Code::corrupt, "loglet " + std::to_string(loglet.raw()) + ": " + std::string(what) +
                                 " " + std::to_string(offset.raw()));
}

}  // namespace

Result<void> Loglets::apply(const Header& header, std::string_view bytes, Place place) {
  switch (header.kind) {
    case Kind::record:
    case Kind::metadata: return put(header.loglet, header.offset, place);
    case Kind::seal: loglets_[header.loglet].sealed = true; return {};
    case Kind::trim:
      if (header.offset > offset_max) {
        return contradiction(header.loglet, "trim point out of range:", header.offset);
      }
      trim(loglets_[header.loglet], header.offset);
      return {};
    case Kind::drop: drop(header.loglet); return {};
    case Kind::roster: {
      TRY(lines, decode_roster(bytes));
      return merge(lines);
    }
    case Kind::end: return {};
  }
  return fail(Code::invalid, "the write-ahead log has a frame of type " +
                                 std::to_string(static_cast<unsigned>(header.kind)) +
                                 ", which this release does not support; use a newer release");
}

std::optional<LogletState> Loglets::find(LogletId id) const {
  const auto found = loglets_.find(id);
  if (found == loglets_.end()) return std::nullopt;
  const Loglet& loglet = found->second;
  return LogletState{
      .loglet = id, .trim_point = loglet.trim_point, .last = loglet.last, .sealed = loglet.sealed};
}

std::vector<LogletState> Loglets::all() const {
  std::vector<LogletState> states;
  states.reserve(loglets_.size());
  for (const auto& [id, loglet] : loglets_) states.push_back(*find(id));
  return states;
}

std::optional<LogletId> Loglets::after(LogletId id) const {
  const auto found = loglets_.upper_bound(id);
  return found == loglets_.end() ? std::nullopt : std::optional(found->first);
}

Place Loglets::place_of(LogletId id, Offset offset) const {
  const auto found = loglets_.find(id);
  return found == loglets_.end() ? Place() : found->second.places.at(offset);
}

std::uint64_t Loglets::missing(LogletId id) const {
  const auto found = loglets_.find(id);
  if (found == loglets_.end()) return 0;
  const Loglet& loglet = found->second;
  std::uint64_t here = 0;
  loglet.places.each(loglet.trim_point.next(), loglet.last, [&](Offset, Place) { ++here; });
  return (loglet.last - loglet.trim_point) - here;
}

Live Loglets::live_in(std::uint32_t segment) const {
  const auto found = live_.find(segment);
  return found == live_.end() ? Live() : found->second;
}

std::vector<Loglets::Found> Loglets::found_in(std::uint32_t segment) const {
  std::vector<Found> found;
  for (const auto& [id, loglet] : loglets_) {
    loglet.places.each(loglet.trim_point.next(), loglet.last, [&](Offset offset, Place place) {
      if (place.segment != segment) return;
      found.push_back({.loglet = id, .offset = offset, .place = place});
    });
  }
  return found;
}

std::vector<RosterLine> Loglets::roster() const {
  std::vector<RosterLine> lines;
  lines.reserve(loglets_.size());
  for (const auto& [id, loglet] : loglets_) {
    lines.push_back({.loglet = id,
                     .trim_point = loglet.trim_point,
                     .last = loglet.last,
                     .sealed = loglet.sealed});
  }
  return lines;
}

// A place that was known already is replaced: the later frame is the one that stays.
Result<void> Loglets::put(LogletId id, Offset offset, Place place) {
  if (offset == Offset(0) || offset > offset_max) {
    return contradiction(id, "invalid record offset", offset);
  }
  Loglet& loglet = loglets_[id];
  if (offset <= loglet.trim_point) return {};
  discount(loglet.places.put(offset, place));
  count(place);
  loglet.last = std::max(loglet.last, offset);
  return {};
}

void Loglets::trim(Loglet& loglet, Offset point) {
  if (point <= loglet.trim_point) return;
  loglet.trim_point = point;
  loglet.last = std::max(loglet.last, point);
  loglet.places.trim(point, [this](Place place) { discount(place); });
}

void Loglets::drop(LogletId id) {
  const auto found = loglets_.find(id);
  if (found == loglets_.end()) return;
  trim(found->second, found->second.last);
  loglets_.erase(found);
}

Result<void> Loglets::merge(const std::vector<RosterLine>& roster) {
  for (const RosterLine& line : roster) {
    if (line.last > offset_max || line.trim_point > line.last) {
      return contradiction(line.loglet, "the segment's list of loglets has the invalid last offset",
                           line.last);
    }
    Loglet& loglet = loglets_[line.loglet];
    trim(loglet, line.trim_point);
    loglet.last = std::max(loglet.last, line.last);
    loglet.sealed = loglet.sealed || line.sealed;
  }
  return {};
}

void Loglets::count(Place place) {
  if (place.segment == 0) return;
  const std::uint32_t bytes = frame_bytes(place.length);
  Live& live = live_[place.segment];
  ++live.frames, live.bytes += bytes;
  ++live_total_.frames, live_total_.bytes += bytes;
}

void Loglets::discount(Place place) {
  if (place.segment == 0) return;
  const std::uint32_t bytes = frame_bytes(place.length);
  const auto found = live_.find(place.segment);
  CHECK(found != live_.end());
  --live_total_.frames, live_total_.bytes -= bytes;
  found->second.bytes -= bytes;
  if (--found->second.frames == 0) live_.erase(found);
}

void Loglets::check_invariants() const {
  Live total;
  for (const auto& [id, loglet] : loglets_) {
    CHECK(loglet.trim_point <= loglet.last);
    loglet.places.check_invariants();
    loglet.places.each(Offset(0), offset_max, [&](Offset offset, Place place) {
      CHECK(offset > loglet.trim_point && offset <= loglet.last);
      ++total.frames, total.bytes += frame_bytes(place.length);
    });
  }
  CHECK(total.frames == live_total_.frames);
  CHECK(total.bytes == live_total_.bytes);
}

}  // namespace perdure::wal

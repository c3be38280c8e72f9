#include "engine/cluster/write_marks.h"

#include <algorithm>

#include "engine/base/check.h"

namespace perdure::cluster {

std::uint64_t WriteMarks::count_of(std::uint32_t stream) const {
  const auto found = std::ranges::find(marks, stream, &WriteMark::stream);
  return found == marks.end() ? 0 : found->count;
}

void WriteMarks::raise(const WriteMark& mark) {
  const auto found = std::ranges::find(marks, mark.stream, &WriteMark::stream);
  if (found == marks.end()) return marks.push_back(mark);
  found->count = std::max(found->count, mark.count);
}

std::string write_marks_key(NodeId node) { return "marks/" + std::to_string(node.raw()); }

bool StreamMarks::answers_for(std::uint32_t other) const {
  CHECK(first_stream <= stream && stream < first_stream + streams);
  const bool exists = first_stream <= other && other < first_stream + streams;
  return stream == (exists ? other : first_stream);
}

std::optional<WriteMark> missing_mark(const StreamMarks& stream, const WriteMarks& known) {
  for (const WriteMark& mark : known.marks) {
    if (stream.answers_for(mark.stream) && stream.held.count_of(mark.stream) < mark.count)
      return mark;
  }
  return std::nullopt;
}

// A crash may have come between the last mark and its publication.
bool has_lost_marks(const WriteMarks& published, const StreamMarks& stream) {
  return stream.held.count_of(stream.stream) > published.count_of(stream.stream) + 1;
}

// All streams of a cluster together publish at most one mark in 150 ms.
Duration mark_interval(const membership::Nodes& nodes) {
  std::uint32_t streams = 0;
  for (const membership::NodeEntry& node : nodes.nodes) {
    if (node.state != membership::NodeState::gone && node.has(membership::NodeRole::log))
      streams += node.streams;
  }
  return std::max(streams, 2U) * std::chrono::milliseconds(150);
}

// The chain may no longer list the loglet, or even its successor, but every later one begins after
// all that was committed in it.
std::optional<Lsn> replaced_from(const log::Chain& chain, LogletId loglet, Lsn applied) {
  const auto later = std::ranges::upper_bound(chain.loglets, loglet, {}, &log::Loglet::id);
  if (later == chain.loglets.end() || applied < later->base) return std::nullopt;
  return later->base;
}

}  // namespace perdure::cluster

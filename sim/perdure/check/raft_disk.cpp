#include "sim/perdure/check/raft_disk.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/metadata/raft_storage.h"

namespace perdure::sim {
namespace {

// As much of the forms in engine/metadata/raft_storage.cpp as is needed here.
struct KeptEntry {
  raft::Entry entry;
  static constexpr auto fields = wire::list(wire::field(1, "entry", &KeptEntry::entry));
};
struct KeptPart {
  std::uint64_t number = 0, parts = 0;
  raft::Snapshot part;
  static constexpr auto fields = wire::list(wire::field(1, "number", &KeptPart::number),
                                            wire::field(2, "parts", &KeptPart::parts),
                                            wire::field(3, "part", &KeptPart::part));
};

}  // namespace

std::string RaftDisk::lacks_entry(const raft::Raft& raft) {
  if (!has_entry(raft)) read_on();
  if (has_entry(raft)) return "";
  const Index last = raft.durable_last();
  return fmt::format("treats entry {}/t{} as durable, but a power loss would lose it", last.raw(),
                     raft.term_of(last).value_or(Term(0)).raw());
}

std::string RaftDisk::lacks_ballot(const raft::Envelope& said) {
  if (!has_ballot(said)) read_on();
  if (has_ballot(said)) return "";
  return fmt::format(
      "sent a message to n{} in term {}, but its disk has term {} and a vote for n{}",
      said.to.raw(), said.term.raw(), ballot_.term.raw(), ballot_.vote.value_or(NodeId(0)).raw());
}

bool RaftDisk::has_entry(const raft::Raft& raft) const {
  const Index last = raft.durable_last();
  return last <= snapshot_last_ || entries_.contains({last, raft.term_of(last).value_or(Term(0))});
}

// A later term protects as well: nobody votes in an earlier one again.
bool RaftDisk::has_ballot(const raft::Envelope& said) const {
  if (ballot_.term != said.term) return ballot_.term > said.term;
  const auto* const reply = std::get_if<raft::VoteReply>(&said.message);
  if (reply != nullptr && reply->granted && !reply->pre) return ballot_.vote == said.to;
  const auto* const request = std::get_if<raft::VoteRequest>(&said.message);
  return request == nullptr || request->pre || ballot_.vote == said.from;
}

void RaftDisk::read_on() {
  for (const std::string& name : disk_.list(folder_).value_or(std::vector<std::string>())) {
    const std::string* const bytes = disk_.durable(folder_ + "/" + name);
    if (!name.ends_with(".segment") || bytes == nullptr) continue;
    SegmentFrames& segment = segments_[name];
    (void)segment.goes_on(*bytes);
    segment.read_on(*bytes,
                    [this](const wal::Header& header, std::uint32_t, std::string_view frame) {
                      if (header.kind == wal::Kind::metadata) see(header.loglet, frame);
                    });
  }
}

// Old frames may be met again: the WAL moves those that keep a file from being freed.
void RaftDisk::see(LogletId loglet, std::string_view frame) {
  constexpr metadata::RaftLoglets loglets;
  if (loglet == loglets.entries) {
    const raft::Entry entry = wire::decode<KeptEntry>(frame).value().entry;
    entries_.emplace(entry.index, entry.term);
  } else if (loglet == loglets.snapshots) {
    const KeptPart kept = wire::decode<KeptPart>(frame).value();
    if (kept.number + 1 == kept.parts) snapshot_last_ = std::max(snapshot_last_, kept.part.last);
  } else if (loglet == loglets.ballots) {
    const raft::Ballot ballot = wire::decode<raft::Ballot>(frame).value();
    if (ballot.term > ballot_.term || (ballot.term == ballot_.term && ballot.vote))
      ballot_ = ballot;
  }
}

}  // namespace perdure::sim

// engine/query/index_reader.h
//
// Walks the indexes of completed invocations (tables/index.h) of all partitions, from their section
// summaries down to their entries, and leaves out what a plan's condition excludes.
//
// The reads see different moments, so an invocation can move between them:
//
//     live ──► tail ──► block
//
// The reader reads in the same order, so that it misses none. It would meet some twice, but only in
// the tail or in a block that was sealed after it began. It drops those entries by their ids, and
// marks the summaries that may include them as recent.
//
// A partition with many dormant invocations (tables/live_index.h) is read as of one moment instead.
// Their spans become nodes, and what has completed since that moment is left out.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "engine/query/invocation_filter.h"
#include "engine/query/scopes.h"

namespace perdure::query {

class IndexReader {
 public:
  struct Group {
    std::size_t number = 0;  // counts from 0, in the order in which the reader met the groups
    Invocation example;      // completed or dormant, with only the fields that the group determines
    std::vector<Possible> values;
    bool can_match = false;
  };
  // The invocations of one group below a node.
  struct Part {
    const Group* group = nullptr;
    std::uint64_t count = 0;
    tables::TimeSpan created, completed;  // `completed` of dormant ones is their last change
    // None of them has expired, is excluded by its times, or may have been met before.
    bool is_whole = false;
  };
  struct Node {
    PartitionId partition;
    tables::IndexPlace place;
    bool is_section = false;
    std::uint64_t last_block = 0;
    std::vector<Part> parts;                       // never empty
    std::optional<tables::DormantSpan> span = {};  // in place of `place`
  };
  struct Entry {
    const Group* group = nullptr;
    CompletedPlace place;
    WallTime created, completed;
  };
  struct Found {
    std::vector<Node> nodes;
    std::vector<Entry> entries;
  };
  using SeeRow = std::function<void(Invocation&)>;

  IndexReader(const Reading&, const ScanPlan&);

  // Parks. Passes the live invocations that can match to `see`, which may move from them, and
  // returns the roots. If the plan names a key with few invocations, `see` gets the completed ones
  // too. Errors: the Source's; that of scan_instead() while a partition is being back-filled.
  Result<Found> open(const SeeRow& see);
  // Parks. Returns what is directly below the nodes, for the groups of their parts.
  Result<Found> expand(std::span<const Node>);

  // All entries of the partitions that open() has read, whether they match or not.
  std::uint64_t size() const { return size_; }

 private:
  struct Partition {
    LiveInvocations live;
    std::uint64_t first_recent_block = 0;
    std::vector<wire::InvocationId> tail;       // sorted
    std::optional<LiveSummary> summary = {};    // if it is read as of one moment
    std::set<wire::InvocationId> holders = {};  // passed to `see`, and no longer counted by spans
  };

  bool is_wanted(Invocation& invocation) const {
    return admit(reading_, invocation) && filter_.can_match(invocation);
  }
  Result<void> open_partition(PartitionId, const SeeRow& see, Found&);
  Result<void> read_live(Partition&, const SeeRow& see);
  Result<void> read_running(Partition&, const SeeRow& see);
  bool take_from_spans(Partition&, const Invocation& holder) const;
  void add_spans(PartitionId, Found&);
  Result<void> expand_span(const Node&, Found&);
  tables::Axis axis_of(std::string_view group) const;
  Group& dormant_group(std::string_view encoded);
  void add_tail(PartitionId, std::string_view row, Found&);
  Result<bool> read_few_completed(PartitionId, const SeeRow& see);
  Result<void> read_roots(PartitionId, Found&);
  Result<void> expand_section(const Node&, Found&);
  Result<void> expand_block(const Node&, Found&);
  void add_node(Node, const tables::Summary&, const Node* parent, Found&);
  void add_entries(PartitionId, std::span<const tables::IndexEntry>, const Node* parent, Found&);
  Group* wanted_group(std::string_view encoded, const Node* parent);

  const Reading reading_;
  const ScanPlan& plan_;
  const InvocationFilter filter_;
  const PlannedReads reads_;
  const PartitionKeys keys_;
  const With with_;
  const bool wants_live_, wants_completed_, summarizes_live_;
  std::map<PartitionId, Partition> partitions_;
  std::map<std::string, Group, std::less<>> groups_, dormant_groups_;
  std::uint64_t size_ = 0;
};

// The error by which a cursor has the query run again: first without the spans of dormant
// invocations, and then without any index.
std::unexpected<Error> scan_instead(const Reading&);

}  // namespace perdure::query

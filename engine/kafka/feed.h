// Decides what a consumer of one topic partition sends to each of Perdure's partitions (the
// destinations), where it starts, and which offset it may commit. A decision without I/O.
//
//     marks ──► Feed ──► add() each record ──► take(destination) ──► applied(destination)
//
// A destination drops every record below its mark, so a record that overtook an earlier one would
// make that one disappear. These invariants prevent it, however many consumers run at once:
//
//     1. A feed starts at the lowest mark, and is given every record from there on, in order.
//        A mark counts as high as another one that shows no record for its destination in between.
//     2. A destination has at most one batch in flight, which is repeated until it is applied.
//     3. A batch holds every record for its destination between the last mark and its own.
//
// Fixtures: tests/engine/kafka/feed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/kafka.h"
#include "engine/kafka/properties.h"
#include "engine/wire/kafka.h"

namespace perdure::kafka {

// The metadata of a subscription's commits. It lets a cluster that was restored to a time before
// its first mark find the origin again.
std::string commit_metadata(std::string_view subscription, std::uint64_t origin);

// The first offset of a subscription that has no marks. Error: invalid, for Reset::error.
// `at_subscribing` is where Reset::latest starts, if that is not the high watermark.
Result<std::uint64_t> choose_origin(std::string_view subscription,
                                    const std::optional<io::KafkaCommit>& committed,
                                    io::KafkaWatermarks watermarks, Reset reset,
                                    std::optional<std::int64_t> at_subscribing = {});

// Whether the record at `offset` was applied before an import, although no mark says so.
bool is_in_head_start(const std::vector<wire::TopicHeadStart>& head_starts, std::uint32_t partition,
                      std::uint64_t offset, std::uint64_t partition_key);

class Feed {
 public:
  using Marks = std::vector<std::optional<wire::TopicMark>>;  // by destination

  // What a feed finds when it compares its marks with the topic's watermarks.
  enum class Range {
    readable,
    deleted,   // retention has removed records from position() on
    replaced,  // the topic ends below a mark: it was truncated, or deleted and created again
  };

  struct Limits {
    std::size_t records = 0;
    std::size_t bytes = 0;  // a single record may exceed this
  };
  struct Batch {
    wire::TopicMark mark;
    std::vector<std::uint64_t> offsets;
    std::string commands;  // as given to add(), concatenated
  };

  // Precondition: at least one destination has a mark. The others are at its origin.
  explicit Feed(const Marks& marks);

  // Returns one mark for any number of new destinations, and updates `head_starts` with what the
  // old ones have beyond it. Precondition: nothing was added.
  wire::TopicMark merge(std::uint32_t partition,
                        std::vector<wire::TopicHeadStart>& head_starts) const;

  Range check(io::KafkaWatermarks watermarks) const;
  // Where to read from: a little before position(), so that an anchor is seen again.
  std::uint64_t seek_offset(io::KafkaWatermarks watermarks) const;
  // False if a mark remembers a different record at this offset.
  bool recognizes(wire::TopicAnchor record) const;

  // False if the marks are of a topic with another id. Marks without one take this id.
  bool is_of_topic(const std::string& id);
  bool knows_topic() const { return !topic_id_.empty(); }

  // Precondition of both: the offset is not below position().
  void add(wire::TopicAnchor record, PartitionId destination, std::string command);
  void skip(wire::TopicAnchor record);
  // There are no records to deliver between position() and `offset`.
  void advance(std::uint64_t offset);

  // Asks for a batch, perhaps an empty one, for every destination whose mark is behind position().
  // Without this, a destination that gets no records would hold back the next start.
  void flush();
  void flush(PartitionId destination);
  bool has_batch(PartitionId destination) const;
  Batch take(PartitionId destination, Limits limits);  // Precondition: has_batch().
  void applied(PartitionId destination);

  std::uint64_t origin() const { return origin_; }
  std::uint64_t position() const { return position_; }  // of the next record to add
  std::uint64_t delivered() const;  // every record below it is applied, so it may be committed
  std::size_t bytes() const { return bytes_; }  // of commands that are not applied yet
  bool is_idle() const;                         // no batch is due or in flight
  void check_invariants() const;

 private:
  struct Waiting {
    wire::TopicAnchor record;
    std::string command;
  };
  struct InFlight {
    std::optional<std::uint64_t> first;
    std::uint64_t next = 0;
    std::size_t bytes = 0;
  };
  struct Destination {
    std::uint64_t next = 0;  // its mark is known to be at least this
    std::deque<Waiting> waiting;
    std::optional<InFlight> in_flight;
    std::uint64_t flush_to = 0;
    std::uint64_t none_from = 0;  // as in TopicMark
  };

  std::vector<Destination> destinations_;
  std::map<std::uint64_t, std::uint64_t> anchors_;  // hashes by offset
  std::string topic_id_;
  std::uint64_t origin_ = 0;
  std::uint64_t position_ = 0;
  std::optional<wire::TopicAnchor> last_;  // the last record below position_
  std::size_t bytes_ = 0;
};

}  // namespace perdure::kafka

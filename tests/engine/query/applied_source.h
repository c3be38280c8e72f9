// A Source whose rows come from applied records, so that they include the index and the histories.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "engine/processor/departures.h"
#include "engine/query/source.h"
#include "engine/tables/rows.h"
#include "tests/engine/processor/partition_rows.h"

namespace tests {

class AppliedSource : public query::Source {
 public:
  static constexpr std::uint64_t count = 3;

  AppliedSource() {
    for (std::uint64_t i = 0; i < count; ++i) partitions_.push_back(std::make_unique<Partition>(i));
  }

  // Each record is applied with nothing in memory, so a read that was not announced fails a CHECK.
  void apply(PartitionId id, std::vector<wire::Command> commands, bool is_by_leader = true) {
    Partition& partition = *partitions_[id.raw()];
    wire::Record record{.at = now, .commands = std::move(commands)};
    partition.lsn = partition.lsn.next();
    if (is_by_leader) {
      record.producer =
          wire::SelfProducer{.epoch = epoch_, .seq = partition.lsn.raw(), .applied = partition.lsn};
    }
    Rows departed;
    partition.rows.departures = &departed;
    CHECK(partition.rows.apply(partition.lsn, record).has_value());
    partition.rows.departures = nullptr;
    partition.departures.watch(Instant());
    if (keeps_departures) partition.departures.add(partition.lsn, departed, Instant());
  }
  void apply(const wire::InvocationId& id, wire::Command command, bool is_by_leader = true) {
    apply(wire::partition_of(id.partition_key, count), {std::move(command)}, is_by_leader);
  }
  void announce(std::uint32_t features) {
    epoch_ = epoch_.next();
    for (std::uint64_t i = 0; i < count; ++i) {
      apply(PartitionId(i), {{wire::AnnounceLeader{.epoch = epoch_, .features = features}}}, false);
    }
  }
  void seal_all() {
    for (std::uint64_t i = 0; i < count; ++i) apply(PartitionId(i), {{wire::SealIndex{}}});
  }
  const tests::Rows& stored(PartitionId id) const {
    return partitions_[id.raw()]->rows.family.rows;
  }
  std::size_t rows_of_kind(tables::Kind kind) const {
    std::size_t found = 0;
    for (std::uint64_t i = 0; i < count; ++i) {
      for (const auto& [key, value] : stored(PartitionId(i))) {
        found += static_cast<tables::Kind>(key.front()) == kind ? 1 : 0;
      }
    }
    return found;
  }

  std::uint64_t partitions() const override { return count; }
  wire::Schema schema() const override { return {}; }
  Result<void> confirm(PartitionId, Instant) override { return {}; }
  Result<Rows> rows(PartitionId id, const tables::KeyRange& range, Instant) override {
    if (before_read) before_read(id);
    const tests::Rows& all = stored(id);
    Rows piece;
    for (auto row = all.lower_bound(range.from);
         row != all.end() && row->first < range.to && piece.size() < rows_of_a_piece; ++row) {
      piece.emplace_back(*row);
      ++rows_read[static_cast<tables::Kind>(row->first.front())];
    }
    return piece;
  }
  Result<std::optional<Moment>> moment(PartitionId id, std::span<const std::string> keys,
                                       const tables::KeyRange& range, Instant) override {
    if (before_read) before_read(id);
    const tests::Rows& all = stored(id);
    Moment found{.values = {},
                 .piece = {.rows = {all.lower_bound(range.from), all.lower_bound(range.to)},
                           .is_last = true}};
    for (const std::string& key : keys)
      found.values.push_back(all.contains(key) ? all.at(key) : "");
    return found;
  }
  Result<Rows> departures(PartitionId id, const tables::KeyRange& range, Lsn after,
                          Instant) override {
    return partitions_[id.raw()]->departures.after(after, range);
  }
  Result<std::vector<query::Attempt>> attempts(PartitionId, std::optional<wire::InvocationId>,
                                               Instant) override {
    return running;
  }

  WallTime now;  // of the next record
  std::vector<query::Attempt> running;
  bool keeps_departures = true;
  std::size_t rows_of_a_piece = 7;
  std::map<tables::Kind, std::size_t> rows_read;
  std::function<void(PartitionId)> before_read;

 private:
  struct Partition {
    explicit Partition(std::uint64_t number)
        : rows({.partition = PartitionId(number), .partitions = count}) {}
    PartitionRows rows;
    Lsn lsn;
    processor::Departures departures;
  };
  std::vector<std::unique_ptr<Partition>> partitions_;
  Epoch epoch_;
};

}  // namespace tests

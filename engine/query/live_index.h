// Reads the index of a partition's unfinished invocations (tables/live_index.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/query/table.h"
#include "engine/tables/live_index.h"

namespace perdure::query {

// Everything but the entries of dormant invocations, as of one moment.
struct LiveSummary {
  struct Series {
    tables::Axis axis = tables::Axis::created;
    std::string group;
    std::vector<tables::DormantSpan> spans = {};  // never empty
  };

  tables::PartitionRow partition;
  std::string completed_tail;                  // the row of tables::index_tail_key()
  std::map<wire::InvocationId, bool> running;  // and whether each is also dormant
  std::map<std::uint64_t, Series> series;
  std::uint64_t dormant = 0;
};

// Parks. Absent if the partition has no index yet, or if a scan of its rows is about as quick.
Result<std::optional<LiveSummary>> read_live_summary(const Reading& reading, PartitionId partition);

// Parks. The entries that the span had when `applied` was its partition's last record, without
// those of `skipped`, which its count leaves out too. Absent if that can no longer be told.
Result<std::optional<std::vector<tables::DormantEntry>>> read_span(
    const Reading& reading, PartitionId partition, const tables::DormantSpan& span, Lsn applied,
    const std::set<wire::InvocationId>& skipped = {});

}  // namespace perdure::query

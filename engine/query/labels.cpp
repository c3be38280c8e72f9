#include "engine/query/labels.h"

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/query/parallel.h"
#include "engine/query/raw_rows.h"
#include "engine/query/scan_plan.h"
#include "engine/tables/labels.h"

namespace perdure::query {
namespace {

// A more frequent value is found by a scan, which needs no memory for the ids.
constexpr std::size_t labelled_ids_max = 100'000;

}  // namespace

Result<void> learn_labelled_ids(const Reading& reading, const Wanted& wanted) {
  if (wanted.id || wanted.plan == nullptr || wanted.plan->ids()) return {};
  const std::vector<std::string>& values = wanted.plan->label_values;
  if (values.empty() || reading.known.labelled_ids.contains(values)) return {};
  const std::size_t ids_max = knob("query.labelled_ids_max", labelled_ids_max);
  std::vector<wire::InvocationId> ids;
  const auto read_partition = [&](std::size_t partition) -> Result<void> {
    for (const std::string& value : values) {
      RawRows rows(reading, PartitionId(partition), tables::label_range(value));
      while (ids.size() <= ids_max) {
        TRY(row, rows.next());
        if (row == nullptr) break;
        ids.push_back(tables::id_in_label(row->first));
      }
    }
    return {};
  };
  TRY_VOID(in_parallel(reading, reading.source.partitions(), read_partition));
  auto& known = reading.known.labelled_ids[values];
  if (ids.size() > ids_max) return {};
  PROBE_IF(!ids.empty(), "query.label_looked_up");
  std::ranges::sort(ids);
  ids.erase(std::ranges::unique(ids).begin(), ids.end());
  known = std::move(ids);
  return {};
}

const std::vector<wire::InvocationId>* labelled_ids(const Reading& reading, const ScanPlan& plan) {
  const auto found = reading.known.labelled_ids.find(plan.label_values);
  return found != reading.known.labelled_ids.end() && found->second ? &*found->second : nullptr;
}

}  // namespace perdure::query

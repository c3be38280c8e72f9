#include "sim/perdure/check/feature_level_rules.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/tables/flow.h"
#include "engine/tables/rows.h"

namespace perdure::sim {

std::string exceeds_feature_level(const wire::Record& record, const std::set<std::string>& written,
                                  const std::map<std::string, std::string, std::less<>>& rows) {
  const auto stored = rows.find(std::string_view(tables::partition_row_key()));
  if (stored == rows.end()) return "the partition has no row of its own";
  const auto partition = wire::decode<tables::PartitionRow>(stored->second);
  if (!partition) return "the partition's own row cannot be decoded";
  const std::uint32_t level = std::max(partition->features, wire::release_1);
  if (level < wire::release_9 && (!record.compressed.empty() || record.free_slot))
    return fmt::format("the log has a compressed payload or a free slot at feature level {}",
                       level);
  for (const wire::Command& command : record.commands) {
    if (wire::feature_level_of(command) <= level) continue;
    return fmt::format("the log has {} at feature level {}", wire::name_of(command), level);
  }
  for (const std::string& key : written) {
    if (!rows.contains(key)) continue;
    const tables::RowKind* kind = tables::find_row_kind(tables::kind_of(key));
    if (kind == nullptr) return "a row of an undeclared kind was written";
    if (kind->feature_level <= level) continue;
    return fmt::format("a row of kind {} was written at feature level {}", kind->name, level);
  }
  return "";
}

}  // namespace perdure::sim

#include "sim/perdure/check/scoped_state_rules.h"

#include <algorithm>

#include "engine/tables/scoped_state.h"

namespace perdure::sim {

std::string wrong_scoped_state(const wire::Record& record, const std::set<std::string>& changed,
                               const tables::AllRows& rows) {
  const auto is_scoped_state = [](const std::string& key) {
    const tables::Kind kind = tables::kind_of(key);
    return kind == tables::scoped_state_kind ||
           (kind == tables::Kind::state && !tables::object_in(key).scope.empty());
  };
  const auto may_complete_index = [](const wire::Command& command) {
    return std::holds_alternative<wire::AnnounceLeader>(command.body) ||
           std::holds_alternative<wire::IndexScopedState>(command.body);
  };
  if (std::ranges::none_of(changed, is_scoped_state) &&
      std::ranges::none_of(record.commands, may_complete_index))
    return "";

  std::set<std::string> expected;
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::Kind::state)) {
    const tables::ObjectName object = tables::object_in(key);
    if (!object.scope.empty())
      expected.insert(tables::scoped_state_key(object, tables::state_key_in(key, object)).str());
  }
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::scoped_state_kind)) {
    if (expected.erase(key) == 0) return "the index of scoped state has an entry that is gone";
  }
  const auto partition =
      wire::decode<tables::PartitionRow>(rows.at(tables::partition_row_key().str()));
  return expected.empty() || !tables::is_scoped_state_indexed(partition.value())
             ? ""
             : "the index of scoped state lacks an entry";
}

}  // namespace perdure::sim

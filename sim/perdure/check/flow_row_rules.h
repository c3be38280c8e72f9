// Checks after every record that the rows of flow control (engine/tables/flow.h) agree with the
// live rows:
//
//   - A waiting invocation has its waiting row, one with a slot has its slot row, and there are no
//     other rows of these kinds.
//   - The stage fits the status, and a new ticket is higher than all earlier ones.
//   - The leader is told about every change of a waiting row, a slot row or a permit row.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "engine/processor/changes.h"
#include "engine/tables/rows.h"

namespace perdure::sim {

class FlowRowRules {
 public:
  using Rows = std::map<std::string, std::string, std::less<>>;
  // Borrows the rows.
  FlowRowRules(PartitionId partition, const Rows& rows) : partition_(partition), rows_(rows) {}

  // Describes the first rule that the record has broken; empty if there is none.
  std::string broken_after(const std::set<std::string>& written, const processor::Changes& changes);
  std::string broken_at_start();  // for rows that an import has written

 private:
  struct Expected {
    std::uint64_t ticket = 0;
    std::string key;  // of its waiting row or slot row; empty if it has neither
  };

  const std::string* row_at(std::string_view key) const;
  std::string follow_live_row(const std::string& key, std::uint64_t last_ticket);
  std::string compare(const std::string& key) const;

  const PartitionId partition_;
  const Rows& rows_;
  std::map<wire::InvocationId, Expected> invocations_;
  std::map<std::string, std::string> expected_;  // the waiting rows and slot rows
  std::map<std::string, std::string> told_;      // the rows as a leader knows them
  std::set<std::string> to_compare_;
  std::uint64_t last_ticket_ = 0;
  std::uint64_t waiting_ = 0;
};

}  // namespace perdure::sim

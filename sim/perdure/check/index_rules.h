// sim/perdure/check/index_rules.h
//
// Checks after every record that the rows which queries use instead of a scan agree with the rows
// that a scan would read: the index of completed invocations (engine/tables/index.h), and each
// invocation's history (engine/tables/history.h).
//
// It looks only at what the record wrote, and at all rows after a record that drops hours or ends
// the back-fill.
#pragma once

#include <map>
#include <set>
#include <string>

#include "engine/tables/index.h"
#include "engine/wire/command.h"

namespace perdure::sim {

class IndexRules {
 public:
  using Rows = std::map<std::string, std::string, std::less<>>;
  explicit IndexRules(const Rows& rows) : rows_(rows) {}  // borrows them

  // The first rule that is broken after a record that wrote these keys, or an empty string.
  std::string broken_after(const wire::Record&, const std::set<std::string>& written);

 private:
  std::string_view row(std::string_view key) const;  // empty if there is none
  std::string check_key(const std::string& key);
  std::string check_entry_of(const wire::InvocationId&);
  std::string check_history_of(const wire::InvocationId&) const;
  std::string check_entries(std::string_view entries) const;
  std::string check_block(tables::IndexPlace) const;
  std::string check_section(tables::IndexPlace) const;
  std::size_t count_entries(const wire::InvocationId&, tables::IndexPlace) const;

  const Rows& rows_;
  tables::PartitionRow partition_;
  std::map<wire::InvocationId, tables::IndexPlace> places_;  // where each was indexed last
  WallTime latest_;                                          // of all records so far
  Lsn history_since_;  // the first record after which `release_4` was in use
};

}  // namespace perdure::sim

// Builds the index of completed invocations (tables/index.h) during an import. They arrive by id,
// so it sorts them by time in batches, which keeps the time span of a block narrow.
#pragma once

#include <deque>
#include <set>
#include <string>

#include "engine/tables/index.h"
#include "engine/tables/store.h"

namespace perdure::migration {

class IndexBuilder {
 public:
  // flush() writes the `ended` row, because that names the block.
  void add(const wire::InvocationId& id, const tables::InvocationRow& row,
           const tables::EndedRow& ended);
  bool is_full() const;
  void flush(tables::Store& store, tables::PartitionRow& partition);

 private:
  struct Pending {
    tables::IndexEntry entry;
    std::string ended;  // encoded, which is smaller
  };
  std::deque<Pending> pending_;
  std::set<std::string> groups_;  // which the entries borrow
  std::size_t bytes_ = 0;
};

}  // namespace perdure::migration

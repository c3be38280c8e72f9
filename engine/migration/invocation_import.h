// The part of importer.h that writes the rows of one invocation. It only writes, and never parks.
#pragma once

#include <string>

#include "engine/migration/index_builder.h"
#include "engine/migration/items.h"
#include "engine/tables/store.h"

namespace perdure::migration {

struct NewPartition {
  tables::Store& store;
  tables::PartitionRow row;
  IndexBuilder index = {};
};

// Errors: invalid.
class InvocationWriter {
 public:
  InvocationWriter(NewPartition& partition, Invocation item);

  Result<void> append(Entry entry);
  Result<void> finish(tables::Store& permits);

 private:
  std::string_view contradiction() const;
  bool is_large(std::size_t bytes) const;
  std::uint64_t put_payload(std::string payload);
  void put_unfinished();
  void put_flow(tables::FlowState& flow, tables::Store& permits);
  void put_completed(const Completion& completion);

  NewPartition& partition_;
  Invocation item_;
  std::string tail_;
  std::uint32_t entries_ = 0, commands_ = 0;
};

}  // namespace perdure::migration

// Turns items into the rows of any number of partitions. Its memory is that of the scratch tables,
// one item, and the queue of one object.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/migration/invocation_import.h"
#include "engine/migration/items.h"
#include "engine/migration/scratch_tables.h"

namespace perdure::migration {

class Importer {
 public:
  // Precondition: the tables are open and empty.
  Importer(ScratchTables& scratch, std::uint64_t payload_bytes_min);

  // Parks. Errors: invalid, if the item contradicts earlier ones; those of the tables.
  Result<void> add(Item item);

  bool has_ended() const { return has_ended_; }  // The tables are then complete and flushed.
  const wire::Schema& schema() const { return cluster_.value().schema; }
  Lsn applied() const { return cluster_.value().generation.next(); }  // of every partition

 private:
  struct OpenLock {
    std::string key, row;
  };

  Result<void> take(Cluster& item);
  Result<void> take(Invocation& item);
  Result<void> take(Entry& item);
  Result<void> take(const Turn& item);
  Result<void> take(const Lock& item);
  Result<void> take(const Queued& item);
  Result<void> take(State& item);
  Result<void> take(const Promise& item);
  Result<void> take(const PromiseExpiry& item);
  Result<void> take(const StateExpiry& item);
  Result<void> take(const LastUse& item);
  Result<void> take(const wire::MarkRate& item);
  Result<void> take(const Schedule& item);
  Result<void> take(const TopicPosition& item);
  Result<void> take(const End& item);
  static Result<void> take(const Omission& /*item*/) { return {}; }
  static Result<void> take(std::monostate /*item*/) { UNREACHABLE(); }

  NewPartition& owner_of(std::uint64_t partition_key);
  Result<tables::InvocationRow> unfinished(const wire::InvocationId& id);
  Result<tables::InvocationRow> user_of_lock(const wire::InvocationId& id);
  Result<wire::StateTtl> state_ttl_of(const std::string& service) const;

  ScratchTables& scratch_;
  std::vector<NewPartition> partitions_;
  std::optional<Cluster> cluster_;
  std::optional<InvocationWriter> invocation_;
  std::optional<OpenLock> lock_;
  NewPartition* last_indexed_ = nullptr;
  // Invocations that a later item must still name.
  std::int64_t without_turn_ = 0, without_lock_ = 0;
  bool has_ended_ = false;
};

}  // namespace perdure::migration

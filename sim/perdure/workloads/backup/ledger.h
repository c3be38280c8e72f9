// The history of every partition of one cluster, as the backup checks need it. It is derived from
// the rows that replicas write, and shares no code with engine/backup.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/processor/witness.h"
#include "sim/perdure/check/replicas.h"

namespace perdure::sim {

class Ledger {
 public:
  // The state of a partition after one record.
  struct Entry {
    std::uint64_t record = 0, rows = 0;  // hashes
    std::uint64_t outbox_head = 1, outbox_next = 1;
    std::map<PartitionId, std::uint64_t> received;  // the highest seq, by sender
  };
  struct Place {
    PartitionId partition;
    Lsn lsn;
  };

  Ledger();
  ~Ledger();

  // Records what `host` applies, and passes it on to `next`. Both outlive the Ledger's use.
  processor::Witness& witness(Host& host, processor::Witness& next);

  const Entry* at(PartitionId, Lsn) const;  // null for LSN 0, and beyond the last record
  // The record that created the invocation with this idempotency key.
  std::optional<Place> place_of(const std::string& idempotency_key) const;
  // Empty if the partitions at these LSNs agree about their messages; otherwise a disagreement.
  std::string inconsistency(const std::vector<Lsn>& cut) const;

 private:
  class Tee;
  struct Partition {
    MirrorRows rows;
    std::vector<Entry> entries;
    std::map<std::uint64_t, PartitionId> receivers;  // by outbox seq
  };

  void add(PartitionId, Lsn, const wire::Record&, const processor::RowsWritten&);

  std::map<PartitionId, Partition> partitions_;
  std::map<std::string, Place> places_;
  std::map<std::string, std::unique_ptr<Tee>> tees_;  // by host
};

}  // namespace perdure::sim

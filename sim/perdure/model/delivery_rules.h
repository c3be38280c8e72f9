// sim/perdure/model/delivery_rules.h
//
// A second implementation of the rules by which a partition drops records, and of the promise of
// the outbox.  It shares no code with the processor, so the reference replay cannot hide a bug
// here.
//
//     a leader's record   counts if it has the announced epoch and a new sequence number
//     a request           counts once
//     an outbox message   arrives once and in order, and its row stays until it has arrived
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "sim/perdure/check/replicas.h"

namespace perdure::sim {

class DeliveryRules {
 public:
  // Takes each record once, in the order of its log.  Returns the rule that it breaks, or nothing.
  std::string broken_by(const CommittedRecord& committed);
  // Describes a message that has not arrived yet; empty if all have.
  std::string undelivered() const;

 private:
  struct PartitionState {
    Epoch epoch;
    std::uint64_t leader_seq = 0;
    std::set<std::pair<wire::Uuid, WallTime>> requests;
    std::map<wire::Uuid, Lsn> last_request_at;
    std::map<wire::InvocationId, Lsn> last_start_at;
    std::map<PartitionId, std::uint64_t> source_seqs;
    std::map<PartitionId, std::deque<std::uint64_t>> outgoing;  // not arrived, by destination
  };

  bool counts_request(const CommittedRecord& committed, const wire::RequestProducer& request);
  std::string of_verdict(const CommittedRecord& committed);
  std::string of_arrivals(PartitionId to, const wire::SourceProducer& source);
  std::string of_outbox(const CommittedRecord& committed);

  std::map<PartitionId, PartitionState> partitions_;
};

}  // namespace perdure::sim

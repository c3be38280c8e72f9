#include "sim/perdure/model/delivery_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "engine/tables/keys.h"
#include "engine/tables/rows.h"
#include "sim/perdure/model/lifecycle_rules.h"
#include "sim/perdure/model/reference/model.h"

namespace perdure::sim {

std::string DeliveryRules::broken_by(const CommittedRecord& committed) {
  if (std::string broken = of_verdict(committed); !broken.empty()) return broken;
  PartitionState& state = partitions_[committed.partition];
  if (committed.model != nullptr) {
    for (const reference::Arrival& arrival : committed.model->effects().arrivals) {
      if (arrival.is_new) state.last_start_at[arrival.request.id] = committed.lsn;
    }
  }
  for (const processor::Change& change : committed.changes.list) {
    const auto* announced = std::get_if<processor::LeaderAnnounced>(&change);
    if (announced == nullptr) continue;
    if (announced->epoch <= state.epoch) {
      return fmt::format("epoch {} replaced epoch {}", announced->epoch.raw(), state.epoch.raw());
    }
    state.epoch = announced->epoch;
    state.leader_seq = 0;
  }
  const auto* source = std::get_if<wire::SourceProducer>(&committed.record.producer);
  std::string broken = source != nullptr ? of_arrivals(committed.partition, *source) : "";
  return broken.empty() ? of_outbox(committed) : broken;
}

// A job derives a request id from an invocation id. With another time, that request id is new only
// for a later generation of the invocation.
bool DeliveryRules::counts_request(const CommittedRecord& committed,
                                   const wire::RequestProducer& request) {
  PartitionState& state = partitions_[committed.partition];
  if (!state.requests.emplace(request.id(), request.first_attempt).second) return false;
  const Lsn earlier = std::exchange(state.last_request_at[request.id()], committed.lsn);
  return earlier == Lsn() || std::ranges::any_of(subjects_of(committed.record.commands.at(0)),
                                                 [&](const wire::InvocationId& id) {
                                                   return state.last_start_at[id] > earlier;
                                                 });
}

std::string DeliveryRules::of_verdict(const CommittedRecord& committed) {
  PartitionState& state = partitions_[committed.partition];
  const auto& producer = committed.record.producer;
  const processor::Verdict verdict = committed.changes.verdict;
  bool counts = verdict != processor::Verdict::refused;  // The reference model checks refusals.
  if (const auto* leader = std::get_if<wire::SelfProducer>(&producer)) {
    counts = leader->epoch == state.epoch && leader->seq > state.leader_seq;
    if (counts) state.leader_seq = leader->seq;
  } else if (const auto* source = std::get_if<wire::SourceProducer>(&producer)) {
    counts = source->seq > state.source_seqs[source->partition];
  } else if (const auto* request = std::get_if<wire::RequestProducer>(&producer)) {
    counts = verdict != processor::Verdict::refused && counts_request(committed, *request);
  }
  if (counts == (verdict == processor::Verdict::applied)) return "";
  return counts ? fmt::format("a new record was dropped as {}", name_of(verdict))
                : "a duplicate, or a record of a replaced leader, was applied";
}

std::string DeliveryRules::of_arrivals(PartitionId to, const wire::SourceProducer& source) {
  std::uint64_t& last = partitions_[to].source_seqs[source.partition];
  std::deque<std::uint64_t>& expected = partitions_[source.partition].outgoing[to];
  for (const std::uint64_t seq : source.seqs.empty() ? std::vector{source.seq} : source.seqs) {
    if (seq <= last) continue;
    if (expected.empty() || expected.front() != seq) {
      return fmt::format("message {} of partition {} arrived, but the next one is {}", seq,
                         source.partition.raw(),
                         expected.empty() ? "not written yet" : std::to_string(expected.front()));
    }
    expected.pop_front();
    last = seq;
  }
  return "";
}

std::string DeliveryRules::of_outbox(const CommittedRecord& committed) {
  auto& outgoing = partitions_[committed.partition].outgoing;
  for (const processor::Change& change : committed.changes.list) {
    const auto* grew = std::get_if<processor::OutboxGrew>(&change);
    if (grew == nullptr) continue;
    const auto row = committed.rows.find(std::string_view(tables::outbox_key(grew->seq)));
    if (row == committed.rows.end()) return fmt::format("message {} has no row", grew->seq);
    const auto message = wire::decode<tables::OutboxRow>(row->second);
    if (message) outgoing[message->to].push_back(grew->seq);
  }
  for (const auto& [to, seqs] : outgoing) {
    if (seqs.empty()) continue;
    if (committed.rows.contains(std::string_view(tables::outbox_key(seqs.front())))) continue;
    return fmt::format("message {} left the outbox before partition {} applied it", seqs.front(),
                       to.raw());
  }
  return "";
}

std::string DeliveryRules::undelivered() const {
  for (const auto& [from, state] : partitions_) {
    for (const auto& [to, seqs] : state.outgoing) {
      if (seqs.empty()) continue;
      return fmt::format("message {} of partition {} has not reached partition {}", seqs.front(),
                         from.raw(), to.raw());
    }
  }
  return "";
}

}  // namespace perdure::sim

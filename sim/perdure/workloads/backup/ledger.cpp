#include "sim/perdure/workloads/backup/ledger.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/bytes.h"
#include "engine/tables/rows.h"

namespace perdure::sim {

class Ledger::Tee final : public processor::Witness {
 public:
  Tee(Ledger& ledger, Host& host, processor::Witness& next)
      : ledger_(ledger), host_(host), next_(next) {}

  void opened(const processor::Owner& owner, Lsn applied) override { next_.opened(owner, applied); }
  void applied(const processor::Owner& owner, Lsn lsn, const wire::Record& record,
               const processor::RowsWritten& written) override {
    next_.applied(owner, lsn, record, written);
    if (!host_.dying()) ledger_.add(owner.partition, lsn, record, written);
  }

 private:
  Ledger& ledger_;
  Host& host_;
  processor::Witness& next_;
};

Ledger::Ledger() = default;
Ledger::~Ledger() = default;

processor::Witness& Ledger::witness(Host& host, processor::Witness& next) {
  std::unique_ptr<Tee>& tee = tees_[host.name()];
  if (!tee) tee = std::make_unique<Tee>(*this, host, next);
  return *tee;
}

void Ledger::add(PartitionId id, Lsn lsn, const wire::Record& record,
                 const processor::RowsWritten& written) {
  Partition& partition = partitions_[id];
  if (lsn.raw() != partition.entries.size() + 1) return;  // another replica was first
  Entry entry = partition.entries.empty() ? Entry() : partition.entries.back();
  for (const auto& [from, to] : written.erased) partition.rows.erase(from, to);
  for (const auto& [key, value] : written.rows) {
    partition.rows.set(key, value);
    if (value == nullptr) continue;
    const auto kind = static_cast<tables::Kind>(key.front());
    if (kind == tables::Kind::partition) {
      const tables::PartitionRow row = wire::decode<tables::PartitionRow>(*value).value();
      entry.outbox_head = row.outbox_head;
      entry.outbox_next = row.outbox_next;
    } else if (kind == tables::Kind::source) {
      entry.received[PartitionId(get_be<std::uint64_t>(key.substr(1)))] =
          get_be<std::uint64_t>(*value);
    } else if (kind == tables::Kind::outbox) {
      partition.receivers[tables::seq_in_outbox(key)] = wire::decode<tables::OutboxRow>(*value)->to;
    }
  }
  entry.record = hash64(wire::encode(record));
  entry.rows = partition.rows.digest();
  partition.entries.push_back(std::move(entry));
  for (const wire::Command& command : record.commands) {
    const auto* invoke = std::get_if<wire::Invoke>(&command.body);
    if (invoke == nullptr || !invoke->idempotency_key) continue;
    // Apply refuses a submission that is too old, and the ingress need not succeed with another.
    const std::string row = tables::live_key(invoke->id).str();
    if (std::ranges::any_of(written.rows, [&row](const auto& each) { return each.first == row; }))
      places_.emplace(*invoke->idempotency_key, Place{.partition = id, .lsn = lsn});
  }
}

const Ledger::Entry* Ledger::at(PartitionId id, Lsn lsn) const {
  const auto found = partitions_.find(id);
  if (found == partitions_.end() || lsn == Lsn(0)) return nullptr;
  const std::vector<Entry>& entries = found->second.entries;
  return lsn.raw() <= entries.size() ? &entries[lsn.raw() - 1] : nullptr;
}

std::optional<Ledger::Place> Ledger::place_of(const std::string& idempotency_key) const {
  const auto found = places_.find(idempotency_key);
  return found == places_.end() ? std::nullopt : std::optional(found->second);
}

std::string Ledger::inconsistency(const std::vector<Lsn>& cut) const {
  for (std::size_t p = 0; p < cut.size(); ++p) {
    if (at(PartitionId(p), cut[p]) != nullptr) continue;
    return fmt::format("no replica of partition {} has applied LSN {}", p, cut[p].raw());
  }
  for (std::size_t p = 0; p < cut.size(); ++p) {
    const PartitionId sender(p);
    const Entry& sent = *at(sender, cut[p]);
    for (const auto& [seq, receiver] : partitions_.at(sender).receivers) {
      const auto& received = at(receiver, cut[receiver.raw()])->received;
      const bool has_arrived = received.contains(sender) && received.at(sender) >= seq;
      const bool is_early = has_arrived && seq >= sent.outbox_next;
      if (!is_early && (has_arrived || seq >= sent.outbox_head)) continue;
      return fmt::format(
          "message {} from partition {} (LSN {}) to partition {} (LSN {}) {}", seq, p, cut[p].raw(),
          receiver.raw(), cut[receiver.raw()].raw(),
          is_early ? "has arrived but was not sent" : "has left the outbox but has not arrived");
    }
  }
  return {};
}

}  // namespace perdure::sim

// sim/tools/service_test/invocations.h
//
// The state of all invocations and timers in the cluster, taken from the rows that each record
// writes when the first replica applies it. It is therefore never behind a client or an attempt,
// and faults do not affect it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/processor/witness.h"
#include "engine/tables/rows.h"
#include "engine/wire/schedule.h"

namespace perdure::sim::service_test {

struct Invocation {
  std::uint32_t number = 0;  // from 1, in order of creation
  wire::InvocationId id;
  wire::Target target;
  const Invocation* caller = nullptr;
  // Identifies the invocation by who called it at which step. Unlike the id, it stays the same when
  // faults are removed, so random choices that are derived from it survive shrinking.
  std::uint64_t lineage = 0;
  Lsn born;

  tables::Status status;
  std::vector<wire::Waiter> waiters;
  bool ended = false;
  wire::Outcome outcome;
  std::uint32_t timers_fired = 0;  // by it and by its callers, since count_timers()
  std::uint32_t entries = 0;       // of its journal
  bool waits_for_limit = false;
  bool from_client = false;   // Neither a handler nor a schedule has started it.
  std::uint32_t ordinal = 0;  // among the invocations of its handler

  bool descends_from(const Invocation& other) const;  // or is it
  std::string fault_site() const;                     // the address of its point faults
  std::string name() const;                           // "Account/alice/deposit #12"
  std::string handler() const;                        // "Account/deposit"
};

class Invocations final : public processor::Witness {
 public:
  void opened(const processor::Owner&, Lsn) override {}
  void applied(const processor::Owner& owner, Lsn lsn, const wire::Record& record,
               const processor::RowsWritten& written) override;

  // The latest one with this id or idempotency key, or null. Pointers stay valid.
  const Invocation* find(const wire::InvocationId& id) const;
  const Invocation* find_by_key(const std::string& idempotency_key) const;
  // The callee, at any depth, that first threw the terminal error of `failed`. May be `failed`.
  const Invocation& origin_of_failure(const Invocation& failed) const;
  const std::map<std::uint32_t, Invocation*>& unfinished() const { return unfinished_; }
  const std::deque<Invocation>& all() const { return all_; }
  std::size_t size() const { return all_.size(); }

  // Whether all messages between partitions have arrived.
  bool delivered() const;
  // The earliest sleep or delayed call.
  std::optional<tables::Timer> next_timer() const;
  // When a schedule next has something to do.
  std::optional<WallTime> next_tick(WallTime now) const;
  // When no rate limit holds anything back any more.
  WallTime rates_refilled() const { return rates_refilled_; }
  std::uint64_t client_calls_ended() const { return client_calls_ended_; }
  // Grows whenever an invocation changes.
  std::uint64_t changes() const { return changes_; }
  void count_timers() { counts_timers_ = true; }

 private:
  void see_command(const wire::Command& command);
  void see_row(const wire::InvocationId& id, const std::string& bytes);
  void end(Invocation& invocation, const wire::Record* record);
  Invocation* find_unfinished(const wire::InvocationId& id);

  std::deque<Invocation> all_;
  std::map<wire::InvocationId, Invocation*> by_id_;
  std::map<std::string, const Invocation*> by_key_;
  std::map<std::uint32_t, Invocation*> unfinished_;       // by number
  std::map<wire::InvocationId, std::uint64_t> lineages_;  // of callees that do not exist yet
  std::map<std::string, std::uint32_t> counts_;           // by handler
  std::set<tables::Timer> timers_;
  std::map<PartitionId, Lsn> applied_;
  struct Channel {
    std::uint64_t sent = 0, received = 0;  // sequence numbers of the sender's outbox
  };
  std::map<std::pair<PartitionId, PartitionId>, Channel> channels_;  // by sender and receiver
  std::map<std::string, wire::ScheduleRow> schedules_;               // by the row's key
  WallTime rates_refilled_;
  std::uint64_t changes_ = 0, client_calls_ended_ = 0;
  bool counts_timers_ = false;
};

}  // namespace perdure::sim::service_test

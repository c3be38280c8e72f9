// sim/perdure/model/timeline.h
//
// What was durably true of each invocation, and when.  It is built from the committed records, and
// is the model against which handlers, leaders and API responses are checked.
//
//     committed record ─► delivery_rules.h    record-counts-once
//                      ─► lifecycle_rules.h   invocation-lifecycle
//                      ─► the states and journals of invocations
//     a handler is given an entry ─► is it in a durable journal, at that place?   told-is-durable
//
// A state begins when the first replica applies its record, which is before any server can act on
// it.  An id can have several generations, each with its own journal.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/framework/world/universe.h"
#include "sim/perdure/check/replicas.h"
#include "sim/perdure/fakes/handlers/watch.h"
#include "sim/perdure/model/delivery_rules.h"
#include "sim/perdure/model/lifecycle_rules.h"

namespace perdure::sim {

class Timeline final : public HandlerWatch {
 public:
  using Id = wire::InvocationId;

  // Observes `replicas` from now on.  Findings go to the universe's loop.
  Timeline(Universe& universe, Replicas& replicas);

  const Replicas& replicas() const { return replicas_; }
  // The states that `id` had at some time in [from, now], oldest first; never empty.
  std::span<const InvocationState> states_since(const Id& id, Nanos from) const;
  const InvocationState& state_at(const Id& id, Lsn applied) const;
  const std::set<Id>& live_in(PartitionId partition) { return partitions_[partition].live; }
  const std::string& service_of(const Id& id) const { return invocations_.at(id).service; }
  std::vector<Id> all_of(std::string_view service) const;  // that ever existed
  // When the requests with this command, such as "Kill", took effect on `id`.
  std::span<const Nanos> requests(const Id& id, std::string_view command) const;
  // Describes a message that has not arrived or a timer due before `due_before`; empty if none is.
  std::string overdue(WallTime due_before) const;

  void replayed(std::string_view invocation, std::string_view frames) override;
  void notified(std::string_view invocation, std::uint32_t replayed, std::uint32_t nth,
                std::string_view frame) override;
  void acknowledged(std::string_view invocation, std::uint32_t command) override;
  void mismatched(std::string_view invocation, std::string_view detail) override;
  void ran(std::string_view, std::string_view) override {}
  void awakeable(std::string_view, std::string_view) override {}
  void ended(std::string_view) override {}

 private:
  struct Entry {
    wire::MessageType type = wire::MessageType::input_command;
    std::uint64_t hash = 0;  // of the payload; 0: the entry came with the invocation
  };
  struct Generation {
    std::vector<Entry> journal;
    std::uint32_t commands = 1;
  };
  struct Invocation {
    std::string service, lock;  // `lock` is the key of its object's lock row, if it needs one
    std::string held_queue;     // the key of that row, which need not exist
    std::vector<InvocationState> states = {{}};
    std::vector<Generation> generations;
    std::map<std::string, std::vector<Nanos>, std::less<>> requests;
  };
  struct Partition {
    const std::map<std::string, std::string, std::less<>>* rows = nullptr;
    std::set<Id> live;
    WallTime latest;  // of its records
  };

  void follow(const CommittedRecord& committed);
  void follow_import(const CommittedRecord& committed);
  void follow_changes(const CommittedRecord& committed);
  void follow_rows(const CommittedRecord& committed, const Id& id);
  void check_turn(const CommittedRecord& committed, const Id& id, Lsn queued_at);
  std::span<const Generation> generations_of(std::string_view invocation) const;
  void fail(std::string check, const CommittedRecord& committed, const std::string& detail);
  void fail_told(std::string_view invocation, const std::string& what);

  Universe& universe_;
  const Replicas& replicas_;
  DeliveryRules deliveries_;
  std::map<Id, Invocation> invocations_;
  std::map<PartitionId, Partition> partitions_;
  const InvocationState absent_ = {};
};

}  // namespace perdure::sim

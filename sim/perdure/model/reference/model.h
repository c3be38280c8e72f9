// The reference model: a second implementation of what the records of a partition mean.
//
//     committed record ─┬─► processor::apply ─► rows  ─┬─► comparison.h
//                       └─► Model::apply     ─► State ─┘
//
// A replay with the engine's own code repeats the engine's bugs. The model shares only encodings
// with it: records, ids, the names of objects, and the hash that is an object's version. Each
// command needs an overload of `on`, so a new one does not link until the model knows it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/tables/all_rows.h"
#include "sim/perdure/model/reference/state.h"

namespace perdure::sim::reference {

class Model {
 public:
  Model(PartitionId partition, std::uint64_t partitions)
      : partition_(partition), partitions_(partitions) {}

  // Takes each record of the log once, in order, from the first.
  void apply(const wire::Record& record);
  // Instead of the first records: takes its share of the partitions that were exported.
  void inherit(const std::vector<const Model*>& exported, const tables::AllRows& rows);
  bool has_received(PartitionId from, std::uint64_t seq) const {
    return source_seqs_.contains(from) && source_seqs_.at(from) >= seq;
  }

  std::uint32_t feature_level() const { return feature_level_; }
  const State& state() const { return state_; }
  const Effects& effects() const { return effects_; }

 private:
#define PERDURE_ON(name, number, level) void on(const wire::name& command);
  PERDURE_COMMANDS(PERDURE_ON)
#undef PERDURE_ON
  void on(std::monostate) {}

  // model.cpp
  bool accept_record();
  bool accept_request(const wire::RequestProducer& request);
  void advance_request_window();
  void remember_request(const wire::Invoke& request);
  bool is_removed_request(const wire::Invoke& request) const;
  void run(const wire::Command& command);
  const wire::SelfProducer* leader() const;
  void require(bool holds, std::string_view subject, std::string_view violation);
  void send(const Id& to, wire::CommandBody command);
  void send_by_outbox(const Id& to, wire::CommandBody command);
  void respond(const wire::Waiter& waiter, wire::NotificationResult result);
  void add_timer(const Timer& timer, ExpiringPromise promise = {});
  void remove_timers(const Id& id, wire::TimerKind kind);

  // repartition.cpp
  bool owns(std::uint64_t key) const { return wire::partition_of(key, partitions_) == partition_; }
  void inherit_invocations(const State& old, const tables::AllRows& rows);
  void inherit_objects(const State& old);
  void inherit_permits(const State& old, const tables::AllRows& rows);

  // invocations.cpp
  Invocation* find(const Id& id);
  Invocation* find_attempted(const Id& id);
  const Retained* find_result(const Id& id) const;
  bool is_from_earlier_attempt(const Invocation& invocation) const;
  bool has_begun(const Invocation& invocation);
  void create(const wire::Invoke& request);
  void admit(Invocation& invocation);
  void resume(Invocation& invocation);
  void finish(Invocation& invocation, wire::Outcome outcome, bool may_retain,
              wire::HookEvent if_failed = wire::HookEvent::failed);
  void send_result(const Id& id, const wire::Waiter& waiter);  // of a retained invocation
  void forget(const Id& id);

  // repairs.cpp
  void report(const Invocation& invocation, wire::HookEvent event, const wire::Failure* error);
  void report_overdue(Invocation& invocation);
  void set_deadline(const Invocation& invocation);
  std::map<std::string, WallTime> open_deadlines(const Invocation& invocation) const;
  bool accept_restart(const wire::Invoke& request);
  bool has_expected_object(const wire::Retry& command, const wire::Target& target);
  void keep_for_retry(const wire::Signal& signal);
  void delay_start(Invocation& invocation);
  bool retry(const wire::Retry& command);  // Returns whether it took effect.
  void reopen(Invocation& invocation, const wire::Reopened& step);

  // journals.cpp
  bool append(Invocation& invocation, wire::MessageType type, std::string_view payload) const;
  void notify(Invocation& invocation, wire::MessageType type, const wire::Notification& message);
  void complete(Invocation& invocation, wire::MessageType type, std::uint32_t completion_id,
                wire::NotificationResult result);
  template <class Call>
  wire::Invoke request_of(Invocation& caller, const Call& call, const wire::Callee& callee);
  void call(Invocation& caller, const wire::Entry& entry);
  void attach(Invocation& invocation, const wire::Entry& entry);
  void signal(const wire::Entry& entry);
  void sleep(Invocation& invocation, const wire::SleepCommand& command);

  // objects.cpp
  Object& object(const ObjectName& name);
  bool waits_for_lock(const Invocation& invocation);
  void release_lock(const Invocation& invocation);
  void pass_lock_on(const ObjectName& name);
  bool joins_held_queue(const Invocation& invocation);
  void check_turn(const Invocation& invocation);
  void patch(const wire::PatchState& command);
  void note_use(const ObjectName& name);
  void use_state(Invocation& invocation, const wire::Entry& entry);
  void use_promise(Invocation& invocation, const wire::Entry& entry);
  bool has_run(const ObjectName& workflow) const;
  void expire_promise(Timer timer, const ExpiringPromise& expiring);
  void clear_workflow(const wire::Target& target);

  // slots.cpp
  void ask_for_slot(Invocation& invocation);
  void join_lane(Invocation& invocation);
  void set_aside(Invocation& invocation, bool releases_lock);
  void give_slot(Invocation& invocation);
  void release_slot(Invocation& invocation);
  void end_backoff(Invocation& invocation);

  // sources.cpp
  bool is_repeated_kafka_record(std::size_t index) const;
  Schedule* change_schedule(const Id& id);
  void start_run(const std::string& name, const wire::ScheduledRun& run,
                 const wire::SchedulePayload& payload, bool is_manual);
  void check_ticks(const Schedule& schedule, const wire::AdvanceSchedule& command);
  void end_run(const wire::Waiter& waiter);

  const PartitionId partition_;
  const std::uint64_t partitions_;
  State state_;
  Epoch epoch_;
  std::uint32_t feature_level_ = 0;
  std::uint64_t leader_seq_ = 0, last_message_ = 0, last_ticket_ = 0, last_admission_ = 0;
  std::uint64_t last_arrival_ = 0;  // of a delayed start
  std::map<PartitionId, std::uint64_t> source_seqs_;
  std::set<std::pair<WallTime, wire::Uuid>> requests_;
  std::set<std::tuple<WallTime, Id, std::uint64_t>> removed_requests_;  // with their seeds
  WallTime requests_from_;

  // These describe the record that is being applied.
  const wire::Record* record_ = nullptr;
  Lsn lsn_;
  Effects effects_;
  std::deque<wire::Command> local_messages_;
  std::map<Id, std::size_t> open_calls_before_;
};

// Converts between the variants of results. An empty one becomes Void.
template <class To = wire::NotificationResult, class From>
To result_as(const From& from) {
  if (const auto* value = std::get_if<wire::Value>(&from)) return *value;
  if (const auto* failure = std::get_if<wire::Failure>(&from)) return *failure;
  return wire::Void{};
}

// A leader proposes only entries that it could decode.
template <class Message>
Message decoded(std::string_view payload) {
  Result<Message> message = wire::decode<Message>(payload);
  CHECK(message.has_value());
  return std::move(*message);
}

// Whether the entry is the input of this call to a hook, apart from the step that it names. The
// model's reports name none. Usually the engine's arrives by the log, but not during an import.
bool is_same_report(const Invocation& model, const wire::FrameView& entry);

}  // namespace perdure::sim::reference

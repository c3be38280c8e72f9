// engine/processor/context.h
//
// One record while it is applied: the rows it has in hand, and the moves that several
// commands share.
//
//     live row ── decoded once a record ──► Live ──► commands change it ──► put() once
//
// What a command sends to an invocation of this partition is carried out within the same record
// (`pending_`), what goes elsewhere is put in the outbox.  The chain is short, so a record ends:
//
//     Invoke, Attach ─► Respond        Respond, Signal ─► nothing
//
// Cancels and kills always go through the outbox, even to this partition.  They may end an
// invocation, which touches many rows, and its `reads` could not have said which in advance.
#pragma once

#include <algorithm>
#include <list>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/processor/apply.h"
#include "engine/tables/live_index.h"
#include "engine/tables/lock.h"
#include "engine/tables/rows.h"
#include "engine/wire/scope.h"

namespace perdure::processor {

// A live invocation, decoded.
struct Live {
  wire::InvocationId id;
  bool exists = false;
  bool changed = false;
  tables::InvocationRow row;
  std::optional<std::size_t> stored;  // index in Changes::list of its Stored, once there is one
  wire::Outcome large_output = {};    // the value in `row.output_payload`, if this record stored it
  // As the row was before the record.
  bool existed = false;
  std::optional<tables::Dormant> was_dormant = {};
};

class Gather;  // gather.h

enum class Keep { as_retained, nothing };

class Context {
 public:
  Context(const wire::Record& record, const Owner& of, tables::Store& rows,
          tables::PartitionRow& partition_row, Changes& made)
      : at(record.at),
        by_leader(std::get_if<wire::SelfProducer>(&record.producer)),
        is_single_command(record.commands.size() == 1),
        owner(of),
        store(rows),
        partition(partition_row),
        changes(made) {}

  const WallTime at;
  const wire::SelfProducer* const by_leader;  // who proposed the record; null: it was submitted
  const bool is_single_command;
  const Owner& owner;
  tables::Store& store;
  tables::PartitionRow& partition;
  Changes& changes;
  // The payload of the current command, if the record also has it compressed.
  const wire::CompressedPayload* compressed = nullptr;
  std::string_view uncompressed;
  std::optional<wire::FreeSlot> free_slot;  // for the invocation that the record begins
  std::uint64_t delayed_starts = 0;         // that the record has scheduled so far

  bool uses(std::uint32_t feature) const { return partition.features >= feature; }

  // --- rows ---------------------------------------------------------------------------
  Live* live(const wire::InvocationId&);  // null: there is none
  // For what its handler said.  Null also when no attempt can be running, or when an earlier one
  // said it: see is_outdated().
  Live* attempted(const wire::InvocationId&);
  bool is_outdated(const Live&) const;     // the record was proposed before it began or resumed
  Live& begin(const wire::InvocationId&);  // there was none
  tables::InvocationRow& change(Live&);    // its row, to be written at the end
  std::optional<tables::EndedRow> ended(const wire::InvocationId&);
  bool kept(const wire::InvocationId&, const tables::EndedRow&) const;  // its retention is not over
  // For another invocation, which thereby consumes a failure.
  wire::Outcome outcome_of(const wire::InvocationId&, const tables::EndedRow&);
  void put_rows();  // at the end of the record

  // --- journal ---------------------------------------------------------------------------
  void append_command(Live&, wire::MessageType, std::string_view payload);
  // A completion that is there already changes nothing.  Wakes who waited for it.
  void notify(Live&, wire::MessageType, const wire::Notification&);
  void complete(Live&, wire::MessageType, std::uint32_t completion_id, wire::NotificationResult);
  void drop_journal(const wire::InvocationId&, std::uint32_t chunks);
  void take_journal(Live&, const std::string& frames,
                    std::span<const std::uint64_t> times = {});  // of another; it has none yet

  // --- the invocation's life ------------------------------------------------------------------
  void admit(Live&);         // now, or when its turn comes
  bool queued(const Live&);  // it waits for its object
  void resume(Live&);        // an attempt is due, from wherever it was
  void finish(Live&, wire::Outcome, Keep, wire::HookEvent if_failed = wire::HookEvent::failed);
  void kill_calls(const Live&);
  void forget(const wire::InvocationId&, const tables::EndedRow&);  // what is kept of it
  // The part of forget() that erases its result and its journal.
  void erase_completion(const wire::InvocationId&, const tables::EndedRow&);

  // --- objects -----------------------------------------------------------------------------------
  void patch_state(const wire::PatchState&);
  void clear_state(const tables::ObjectName&);
  void let_next_in(const tables::ObjectName&);  // Precondition: its lock has no holder.

  // --- timers ------------------------------------------------------------------------------------
  void add_timer(const tables::Timer&);
  void remove_timer(const tables::Timer&);

  // --- to other invocations ----------------------------------------------------------------------
  void send(const wire::InvocationId& to, wire::Command);
  void send_by_outbox(const wire::InvocationId& to, wire::Command);
  void respond(const wire::Waiter&, wire::NotificationResult);
  std::optional<wire::Command> take_pending();

 private:
  // `buffer`, if it is not null, holds the payload and may be moved from.
  void append_frame(Live&, wire::MessageType, std::string_view payload,
                    std::string* buffer = nullptr);
  void leave_lock(Live&);
  void keep(Live&, wire::Outcome&, WallTime kept_until,
            std::chrono::milliseconds journal_retention);

  std::map<wire::InvocationId, Live> lives_;  // of this record; also what ended in it
  std::list<wire::Command> pending_;          // mostly empty, and then it allocates nothing
};

// Who may do what with an object's state.
inline bool has_lock(const wire::Target& target) {
  return target.handler_type == wire::HandlerType::exclusive;
}
inline bool is_workflow_run(const wire::Target& target) {
  return target.handler_type == wire::HandlerType::workflow;
}
inline bool has_state(const wire::Target& target) {
  return target.service_type != wire::ServiceType::service;
}
inline bool writes_state(const wire::Target& target) {
  return has_state(target) && (has_lock(target) || is_workflow_run(target));
}

// Whose state a patch replaces; borrows the patch.
inline tables::ObjectName object_of(const wire::PatchState& patch) {
  return {.partition_key = wire::partition_key_of(patch.target.scope, patch.target.key),
          .service = patch.target.service,
          .key = patch.target.key,
          .scope = patch.target.scope};
}

// A date that a handler said, in ms.  It may be any number: what no clock will ever show is alike.
inline WallTime date_of(std::uint64_t ms) {
  constexpr std::uint64_t latest = std::uint64_t{1} << 52;
  return WallTime(std::chrono::milliseconds(static_cast<std::int64_t>(std::min(ms, latest))));
}

void forget_cancel(tables::JournalRow& journal);

wire::NotificationResult as_result(const wire::Outcome&);
wire::Failure canceled();
wire::Failure killed();
wire::Failure not_found();
wire::Failure already_invoked();

}  // namespace perdure::processor

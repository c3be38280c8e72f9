// How a Partition appends records: those that others submit, and those that its leader proposes.
#include <algorithm>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/io/admission.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/processor/leader.h"
#include "engine/processor/partition.h"
#include "engine/processor/records.h"
#include "engine/wire/compression.h"

namespace perdure::processor {
namespace {

constexpr Duration long_after = std::chrono::seconds(1);  // what was begun may have ended by then
// A full disk still takes such a record, so that operators can kill, purge and clear state.
constexpr std::size_t small_record_bytes = 4 << 10;

Result<void> check_feature_level(const wire::Record& record, std::uint32_t in_use) {
  const std::uint32_t level = feature_level_of(record);
  if (level <= std::max(in_use, wire::release_1)) return {};
  return fail(Code::retry_later,
              "the partition does not use feature level " + std::to_string(level) + " yet");
}

// The record ends its attempt, or has the output, after which only the end can follow.
bool stores_no_step(const wire::Record& record) {
  bool has_step = false;
  for (const wire::Command& command : record.commands) {
    const auto* entry = std::get_if<wire::Entry>(&command.body);
    if (entry != nullptr && entry->type == wire::MessageType::output_command) return true;
    has_step |= entry != nullptr || std::holds_alternative<wire::CompleteRun>(command.body);
  }
  return !has_step;
}

}  // namespace

bool Partition::is_disk_full() const {
  return !handlers_.check_disks(owner_.partition, 0, /*is_new_work=*/true);
}

Result<void> Partition::admit(const wire::Record& record, std::size_t bytes) const {
  if (begins_work(record) || bytes > small_record_bytes) {
    TRY_VOID(handlers_.check_disks(owner_.partition, bytes, begins_work(record)));
  }
  if (!begins_work(record)) return {};
  // A large one would wait for ever for a moment in which nothing else is on its way.
  const std::size_t counts_as = std::min(bytes, options_.pending_bytes_max / 2);
  const bool too_many_bytes = pending_bytes_ + counts_as > options_.pending_bytes_max;
  if (!admits_new_work_ ||
      pending_.size() >= knob("processor.pending_records_max", options_.pending_records_max) ||
      too_many_bytes) {
    return fail(Code::retry_later, "the partition is busy");
  }
  return {};
}

Result<Submitted> Partition::submit(std::string bytes, Instant deadline,
                                    const wire::InvocationId* unseen, bool is_call) {
  if (!leads() || log_ended()) return std::unexpected(elsewhere());
  auto decoded = wire::decode<wire::Record>(bytes);
  if (!decoded)
    return fail(Code::invalid, "cannot decode the submitted record: " + decoded.error().detail);
  return submit(std::move(bytes), std::move(*decoded), deadline, unseen, is_call);
}

Result<Submitted> Partition::submit(std::string bytes, wire::Record record, Instant deadline,
                                    const wire::InvocationId* unseen, bool is_call) {
  if (!leads() || log_ended()) return std::unexpected(elsewhere());
  TRY_VOID(check_submitted(record));
  TRY_VOID(check_feature_level(record, features_));
  if (leaves_it_to_the_handler(record)) return Submitted{.lsn = applied_};
  TRY_VOID(admit(record, bytes.size()));
  if (unseen) {
    store_.know_absent(tables::live_key(*unseen));
    store_.know_absent(tables::ended_key(*unseen));
  }
  TRY_VOID(make_ready(record));  // here, so that the loop need not park for it
  if (!leads() || log_ended()) return std::unexpected(elsewhere());
  take_pauses_back(record);
  if (const wire::Schema* schema = handlers_.schema();
      schema != nullptr && add_trigger_labels(record, *schema))
    bytes = wire::encode(record);
  record.at = world_.clock.wall();
  if (features_ >= wire::release_9)
    record.free_slot = leader_->dispatcher()->free_slot_for(record, pending_.size());
  wire::encode_to(bytes, wire::Stamp{.at = record.at, .free_slot = record.free_slot});
  const std::size_t size = bytes.size();
  compress_payloads(record, size);
  if (!record.compressed.empty()) bytes = wire::encode_for_log(record);
  TRY(lsn, log_->append(std::move(bytes), begins_work(record) ? wal::Admission::ordinary
                                                              : wal::Admission::finishing));
  Ticket<Submitted> ticket(world_.fibers);
  pending_.push_back({.lsn = lsn,
                      .record = std::move(record),
                      .bytes = size,
                      .appended = world_.clock.steady(),
                      .ticket = &ticket,
                      .is_call = is_call});
  pending_bytes_ += size;
  return wait_for(ticket, lsn, deadline);
}

// A record near the log's size limit stays as it is, so that the limit does not depend on the load.
void Partition::compress_payloads(wire::Record& record, std::size_t bytes) {
  const std::size_t bytes_min = options_.bounds.payload_bytes_min;
  if (features_ < wire::release_9 || bytes < bytes_min || bytes > log_->record_bytes_max() / 2)
    return;
  for (std::uint32_t i = 0; i < record.commands.size(); ++i) {
    const std::string* const payload = wire::payload_of(record.commands[i]);
    if (payload == nullptr || payload->size() < bytes_min) continue;
    std::optional<std::string> block = world_.trace.rarely("processor.compresses_anything")
                                           ? wire::compress(*payload)
                                           : compressor_.compress(*payload);
    if (!block) continue;
    record.compressed.push_back({.command = i,
                                 .size = static_cast<std::uint32_t>(payload->size()),
                                 .block = std::move(*block)});
  }
}

// An operator's Pause must not cut a step short, which would then be done twice.  So while a
// handler runs it is asked to suspend, and nothing is appended yet.  If this leader dies first the
// wish is forgotten: the operator sees that the invocation still runs, and can ask again.
bool Partition::leaves_it_to_the_handler(const wire::Record& record) {
  if (record.commands.size() != 1) return false;
  const auto* pause = std::get_if<wire::Pause>(&record.commands.front().body);
  return pause && !pause->last_failure && handlers_.ask_to_pause(pause->id);
}

// A resume or a cancel is later than the pause that was asked for, and replaces it.
void Partition::take_pauses_back(const wire::Record& record) {
  for (const wire::Command& command : record.commands) {
    const auto* resume = std::get_if<wire::Resume>(&command.body);
    const auto* cancel = std::get_if<wire::Cancel>(&command.body);
    const auto* signal = std::get_if<wire::Signal>(&command.body);
    const auto* number = signal ? std::get_if<std::uint32_t>(&signal->signal) : nullptr;
    if (resume) handlers_.take_pause_back(resume->id);
    if (cancel) handlers_.take_pause_back(cancel->id);
    if (number && *number == wire::cancel_signal) handlers_.take_pause_back(signal->id);
  }
}

Result<Submitted> Partition::wait_for(Ticket<Submitted>& ticket, Lsn lsn, Instant deadline) {
  ++waiting_;
  auto submitted = ticket.wait(deadline);
  --waiting_;
  if (!pending_.empty() && pending_.front().lsn <= lsn && lsn <= pending_.back().lsn) {
    PROBE("processor.submitter_gave_up");
    pending_[lsn - pending_.front().lsn].ticket = nullptr;  // we gave up; it goes on
  }
  if (!submitted) return submitted;
  const bool late = world_.trace.rarely("processor.answer_lost_late");
  if (late) {
    TRY_VOID(world_.fibers.sleep_until(std::min(deadline, world_.fibers.now() + long_after)));
  }
  if (late || world_.trace.rarely("processor.answer_lost")) {
    return fail(Code::timed_out,
                "the record was applied, but its response was not delivered in time");
  }
  return submitted;
}

Result<Lsn> Partition::append_own(std::vector<wire::Command>&& commands,
                                  std::optional<wire::InvocationId> about) {
  if (!leads() || log_ended())
    return fail(Code::fenced, "this node is no longer the partition's leader");
  if (world_.trace.rarely("processor.proposal_waits"))
    return fail(Code::retry_later, "the proposal was delayed by a buggify point");
  wire::Record record{
      .at = world_.clock.wall(),
      .producer = wire::SelfProducer{.epoch = epoch_, .seq = next_seq_, .applied = applied_},
      .commands = std::move(commands)};
  const std::size_t size = wire::encoded_size(record);
  Result<void> space =
      about ? handlers_.admit_step(owner_.partition, *about, size, stores_no_step(record))
            : Result<void>();
  // An attempt goes by the node list, which reaches a new level before the partition does.
  if (about && space) space = check_feature_level(record, features_);
  // The log's window counts compressed bytes, so it does not bound the records in memory.
  if (about && pending_bytes_ >= options_.bounds.append_bytes)
    space = fail(Code::retry_later, "the partition is busy");
  if (space) compress_payloads(record, size);
  Result<Lsn> lsn = space ? log_->append(wire::encode_for_log(record), wal::Admission::finishing)
                          : std::unexpected(space.error());
  if (!lsn) {
    commands = std::move(record.commands);  // not taken
    const Code why = lsn.error().code;
    if (why == Code::invalid) return lsn;  // too large, which ends no leadership
    const bool busy = why == Code::retry_later || why == Code::full;
    return fail(busy ? Code::retry_later : Code::fenced, lsn.error().detail);
  }
  ++next_seq_;
  pending_.push_back({.lsn = *lsn,
                      .record = std::move(record),
                      .bytes = size,
                      .appended = world_.clock.steady(),
                      .about = about});
  pending_bytes_ += size;
  return lsn;
}

Result<Lsn> Partition::propose(const wire::InvocationId& about,
                               std::vector<wire::Command>&& commands) {
  return append_own(std::move(commands), about);
}

Result<Lsn> Partition::propose(std::vector<wire::Command>&& commands) {
  return append_own(std::move(commands), std::nullopt);
}

Result<Lsn> Partition::record_failure(wire::RecordFailure failure) {
  CHECK(features_ >= wire::release_4);
  std::vector<wire::Command> commands;
  commands.push_back({.body = std::move(failure)});
  return append_own(std::move(commands), std::nullopt);
}

Result<void> Partition::wait_applied(Lsn lsn, Instant deadline) {
  while (applied_ < lsn) {
    if (!leads()) return fail(Code::fenced, "this node is no longer the partition's leader");
    TRY_VOID(applied_grew_.wait(deadline));
  }
  return {};
}

}  // namespace perdure::processor

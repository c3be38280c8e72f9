#include "engine/migration/invocation_import.h"

#include <utility>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/processor/compressor.h"
#include "engine/processor/context.h"
#include "engine/tables/labels.h"
#include "engine/tables/payloads.h"
#include "engine/wire/compression.h"

namespace perdure::migration {
namespace {

constexpr std::size_t imported_chunk_bytes = 32u << 10;

bool is_output_with(const Entry& entry, const wire::Outcome& outcome) {
  const auto* const value = std::get_if<wire::Value>(&outcome);
  if (entry.type != wire::MessageType::output_command || value == nullptr) return false;
  const auto output = wire::decode<wire::OutputCommand>(entry.payload);
  const auto* const stored = output ? std::get_if<wire::Value>(&output->result) : nullptr;
  return stored != nullptr && stored->content == value->content;
}

}  // namespace

InvocationWriter::InvocationWriter(NewPartition& partition, Invocation item)
    : partition_(partition), item_(std::move(item)) {
  tables::InvocationRow& row = item_.row;
  row.journal.chunks = 0;
  row.journal.times = row.journal.payloads = {};
  row.output_payload = 0;
  row.resumed = {};
  partition.row.has_scopes |= !row.target.scope.empty();
}

bool InvocationWriter::is_large(std::size_t bytes) const {
  return partition_.row.payload_bytes_min > 0 && bytes >= partition_.row.payload_bytes_min;
}

std::uint64_t InvocationWriter::put_payload(std::string payload) {
  const wire::CompressedPayload compressed{.size = static_cast<std::uint32_t>(payload.size()),
                                           .block = wire::compress(payload)};
  if (compressed.block.size() * 100 <= payload.size() * processor::useful_block_percent)
    payload = tables::compressed_payload_row("", compressed);
  partition_.store.put(tables::payload_key(++partition_.row.last_payload), std::move(payload));
  return partition_.row.last_payload;
}

Result<void> InvocationWriter::append(Entry entry) {
  const bool is_valid =
      wire::is_command(entry.type) ||
      (wire::is_notification(entry.type) && wire::decode<wire::Notification>(entry.payload));
  if (!is_valid || (entries_ == 0) != (entry.type == wire::MessageType::input_command))
    return fail(Code::invalid,
                "entry " + std::to_string(entries_) + " of " + item_.id.text() + " is not valid");
  tables::JournalRow& journal = item_.row.journal;
  ++entries_;
  commands_ += wire::is_command(entry.type) ? 1 : 0;
  if (is_large(entry.payload.size())) {
    const bool is_result = is_output_with(entry, item_.row.output);
    const std::uint64_t number = put_payload(std::move(entry.payload));
    tables::put_reference(tail_, entry.type, number);
    tables::append_payload_number(journal.payloads, number);
    if (is_result) item_.row.output_payload = number;
  } else {
    wire::put_frame(tail_, entry.type, entry.payload);
  }
  if (entry.at) {
    tables::append_entry_time(journal.times, item_.row.times.created, *entry.at);
  } else {
    journal.times.clear();  // They belong to the last entries.
  }
  if (tail_.size() < knob("migration.chunk_bytes", imported_chunk_bytes)) return {};
  partition_.store.put(
      tables::chunk_times_key(item_.id, journal.chunks),
      wire::encode(tables::ChunkTimesRow{entries_, std::exchange(journal.times, {})}));
  partition_.store.put(tables::journal_chunk_key(item_.id, journal.chunks++),
                       std::exchange(tail_, {}));
  return {};
}

std::string_view InvocationWriter::contradiction() const {
  const tables::InvocationRow& row = item_.row;
  if (item_.completed.has_value() != (row.status.index() == 0))
    return "needs either a status or 'completed'";
  if (item_.completed && row.output.index() == 0) return "has completed without an output";
  if (item_.completed && !item_.completed->journal_until)
    return entries_ == 0 && item_.events.empty() ? "" : "has a journal, but no 'journal_until'";
  if (entries_ == 0 || entries_ != row.journal.entries || commands_ != row.journal.commands)
    return "has other entries than its details count";
  if (row.flow && (row.flow->stage != tables::FlowStage::idle) !=
                      std::holds_alternative<tables::Active>(row.status))
    return "has a stage of flow control that does not fit its status";
  if (std::holds_alternative<tables::Suspended>(row.status) &&
      !wire::decode<tables::InvocationRow>(wire::encode(row)))
    return "awaits a future that is nested too deeply";
  return "";
}

Result<void> InvocationWriter::finish(tables::Store& permits) {
  if (const std::string_view why = contradiction(); !why.empty())
    return fail(Code::invalid,
                "the preceding invocation " + item_.id.text() + " " + std::string(why));
  for (const tables::EventRow& event : item_.events)
    partition_.store.put(tables::event_key(item_.id, event.number), wire::encode(event));
  for (const std::uint64_t hash : tables::label_hashes(item_.row.labels))
    partition_.store.put(tables::label_key(hash, item_.id), {});
  if (item_.row.output_payload != 0) item_.row.output = wire::Value();
  if (item_.completed) {
    put_completed(*item_.completed);
    return {};
  }
  if (item_.row.flow) put_flow(*item_.row.flow, permits);
  put_unfinished();
  return {};
}

void InvocationWriter::put_unfinished() {
  tables::Store& store = partition_.store;
  for (const tables::OpenSleep& sleep : item_.row.open_sleeps)
    store.put(tables::timer_key({sleep.due, wire::TimerKind::sleep, item_.id, sleep.completion_id}),
              {});
  if (const auto* scheduled = std::get_if<tables::Scheduled>(&item_.row.status))
    store.put(tables::timer_key(
                  {scheduled->due, wire::TimerKind::start, item_.id, 0, scheduled->arrival}),
              {});
  if (const auto& deadline = item_.row.deadline; deadline && deadline->next != WallTime())
    store.put(tables::timer_key({deadline->next, wire::overdue_timer, item_.id}), {});
  store.put(tables::journal_tail_key(item_.id), std::move(tail_));
  store.put(tables::live_key(item_.id), wire::encode(item_.row));
}

// No message is on its way, so a permit is granted exactly if its invocation runs.
void InvocationWriter::put_flow(tables::FlowState& flow, tables::Store& permits) {
  using enum tables::FlowStage;
  const bool has_slot = flow.stage == requesting || flow.stage == running;
  if (flow.stage == waiting) flow.ticket = 0;  // Its Turn gives it one.
  if (flow.ticket != 0 || has_slot) flow.ticket = ++partition_.row.last_ticket;
  if (flow.stage == backing_off)
    partition_.store.put(tables::timer_key({flow.retry_at, wire::TimerKind::retry, item_.id}), {});
  if (!has_slot) return;
  const wire::Target& target = item_.row.target;
  const wire::PermitGroup group{target.service, target.handler,
                                flow.deployment.value_or(wire::DeploymentId()), !flow.has_started};
  tables::SlotRow slot{.ticket = flow.ticket, .scope = target.scope, .limit_key = target.limit_key};
  if (flow.stage == requesting) slot.requesting = group;
  partition_.store.put(tables::slot_key(item_.id), wire::encode(slot));
  if (!flow.has_permit) return;
  PROBE("migration.permit_imported");
  const wire::RequestPermit request{
      .id = item_.id,
      .ticket = flow.ticket,
      .group = group,
      .waiting_since = target.scope.empty() ? item_.row.times.created : WallTime()};
  permits.put(tables::permit_key(item_.id, flow.ticket),
              wire::encode(tables::PermitRow{request, flow.stage == running}));
}

void InvocationWriter::put_completed(const Completion& completion) {
  tables::Store& store = partition_.store;
  tables::InvocationRow& row = item_.row;
  const auto* const value = std::get_if<wire::Value>(&row.output);
  if (value != nullptr && is_large(value->content.size()))
    row.output_payload = put_payload(
        wire::encode(wire::OutputCommand{.result = std::exchange(row.output, wire::Value())}));
  tables::EndedRow ended{.kept_until = completion.kept_until,
                         .journal_until = completion.journal_until,
                         .chunks = row.journal.chunks,
                         .payloads = std::exchange(row.journal.payloads, {}),
                         .output_payload = row.output_payload,
                         .labels = tables::label_hashes(row.labels)};
  if (processor::is_workflow_run(row.target)) ended.workflow = row.target;
  if (completion.journal_until) {
    const tables::Bucket journal_hour = tables::bucket_of(*completion.journal_until);
    ended.events = row.journal.events;
    store.put(tables::kept_key(journal_hour, item_.id), std::move(tail_));
    if (ended.chunks > 0 || ended.events > 0)
      store.put(tables::long_kept_key(journal_hour, item_.id), {});
    for (const std::uint64_t number : tables::decode_payload_numbers(ended.payloads)) {
      if (number != row.output_payload)
        store.put(tables::payload_expiry_key(journal_hour, number), {});
    }
  }
  const tables::Bucket hour = tables::bucket_of(completion.kept_until);
  if (row.output_payload != 0) store.put(tables::payload_expiry_key(hour, row.output_payload), {});
  partition_.index.add(item_.id, row, ended);
  if (partition_.index.is_full()) partition_.index.flush(store, partition_.row);
  const WallTime completed_at = row.times.modified;
  store.put(
      tables::completed_key(hour, item_.id),
      wire::encode(tables::CompletedRow{std::move(row), completed_at, completion.kept_until}));
}

}  // namespace perdure::migration

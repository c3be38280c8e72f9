#include "engine/processor/apply.h"

#include <algorithm>

#include "engine/base/bytes.h"
#include "engine/base/match.h"
#include "engine/processor/commands.h"
#include "engine/processor/on_topic.h"
#include "engine/processor/requests.h"
#include "engine/wire/compression.h"

namespace perdure::processor {
namespace {

// What this build cannot apply must stop the replica before anything of it is applied.
Result<void> all_known(Lsn lsn, const wire::Record& record, std::uint32_t features) {
  for (const auto& command : record.commands) {
    const auto* announce = std::get_if<wire::AnnounceLeader>(&command.body);
    if (announce && announce->features > features) {
      return fail(Code::invalid, "log record " + std::to_string(lsn.raw()) +
                                     " enables feature level " +
                                     std::to_string(announce->features) +
                                     ", but this release supports only level " +
                                     std::to_string(features) + "; use a newer release");
    }
    if (command.body.index() == 0) {
      return fail(Code::invalid,
                  "record " + std::to_string(lsn.raw()) +
                      " has a command that this release does not support; use a newer release");
    }
    const auto* entry = std::get_if<wire::Entry>(&command.body);
    if (entry && name_of(entry->type) == "unknown") {
      return fail(
          Code::invalid,
          "record " + std::to_string(lsn.raw()) +
              " has a journal entry that this release does not support; use a newer release");
    }
  }
  return {};
}

Result<tables::PartitionRow> partition_row(const Owner& owner, tables::Store& store) {
  const std::string* bytes = store.get(tables::partition_row_key());
  if (!bytes) {
    return tables::PartitionRow{.partition = owner.partition, .partitions = owner.partitions};
  }
  TRY(row, wire::decode<tables::PartitionRow>(*bytes));
  if (row.partition != owner.partition || row.partitions != owner.partitions) {
    return fail(Code::conflict, "the tables belong to a different partition: number " +
                                    std::to_string(row.partition.raw()) + " of " +
                                    std::to_string(row.partitions));
  }
  if (row.storage > tables::storage_version) {
    return fail(Code::invalid, "the tables have storage version " + std::to_string(row.storage) +
                                   ", but this release supports only version " +
                                   std::to_string(tables::storage_version));
  }
  if (row.features > owner.features) {
    return fail(Code::invalid, "the tables use feature level " + std::to_string(row.features) +
                                   ", but this release supports only level " +
                                   std::to_string(owner.features) + "; use a newer release");
  }
  return row;
}

Verdict fence(const wire::SelfProducer& self, tables::PartitionRow& partition) {
  if (self.epoch != partition.epoch) return Verdict::fenced;
  if (self.seq <= partition.self_mark) return Verdict::duplicate;
  partition.self_mark = self.seq;
  return Verdict::applied;
}

std::uint64_t source_mark(const wire::SourceProducer& source, tables::Store& store) {
  const std::string* mark = store.get(tables::source_key(source.partition));
  return mark ? get_be<std::uint64_t>(*mark) : 0;
}

// Seqs start at 1, so a mark of 0 is "nothing yet".
Verdict fence(const wire::SourceProducer& source, std::uint64_t mark, tables::Store& store) {
  if (source.seq <= mark) return Verdict::duplicate;
  std::string bytes;
  put_be(bytes, source.seq);
  store.put(tables::source_key(source.partition), std::move(bytes));
  return Verdict::applied;
}

// An id is kept while its first attempt lies in the window; who comes from outside of it
// is refused, because nobody could tell whether he was here before.
// The window is around the latest time that ids were dropped for: a clock that was ahead
// of others for a while leaves it there until they have caught up.
Verdict fence(const wire::RequestProducer& request, WallTime at, tables::PartitionRow& partition,
              tables::Store& store, Changes& changes) {
  prune_requests(at, partition, store);
  const WallTime now = std::max(at, partition.requests_pruned + request_window);
  if (request.first_attempt < now - request_window ||
      request.first_attempt > now + request_window) {
    changes.request_time = now;
    return Verdict::refused;
  }
  const tables::Key key = tables::request_key(request.first_attempt, request.id());
  if (store.get(key)) return Verdict::duplicate;
  store.put(key, {});
  return Verdict::applied;
}

void find_compressed(Context& context, const wire::Record& record, std::size_t command) {
  const auto found =
      std::ranges::lower_bound(record.compressed, command, {}, &wire::CompressedPayload::command);
  context.compressed = nullptr;
  if (found == record.compressed.end() || found->command != command) return;
  context.compressed = &*found;
  context.uncompressed = *wire::payload_of(record.commands[command]);
  CHECK(context.uncompressed.size() == found->size);
}

void apply_command(Context& context, const wire::Command& command) {
  match(
      command.body, [](const std::monostate&) { UNREACHABLE(); },
      [&](const auto& body) { on(context, body); });
}

}  // namespace

Result<void> apply(Lsn lsn, const wire::Record& record, const Owner& owner, tables::Store& store,
                   Changes& changes) {
  TRY_VOID(all_known(lsn, record, owner.features));
  TRY(partition, partition_row(owner, store));
  std::uint64_t mark = 0;  // commands of a source up to here are skipped
  changes.verdict = match(
      record.producer,
      [&](const std::monostate&) {
        if (!may_be_forgotten(record, partition)) return Verdict::applied;
        changes.request_time = partition.requests_pruned + request_window;
        return Verdict::refused;
      },
      [&](const wire::SelfProducer& self) { return fence(self, partition); },
      [&](const wire::SourceProducer& source) {
        mark = source_mark(source, store);
        return fence(source, mark, store);
      },
      [&](const wire::RequestProducer& request) {
        return fence(request, record.at, partition, store, changes);
      });
  partition.applied = lsn;
  if (changes.verdict == Verdict::applied) {
    const auto* source = std::get_if<wire::SourceProducer>(&record.producer);
    Context context(record, owner, store, partition, changes);
    context.free_slot = record.free_slot;
    const std::size_t repeated = repeated_kafka_records(record, store);
    for (std::size_t i = 0; i < record.commands.size(); ++i) {
      if (i > 0 && i <= repeated) continue;
      if (source && i < source->seqs.size() && source->seqs[i] <= mark) continue;
      find_compressed(context, record, i);
      apply_command(context, record.commands[i]);
      while (const auto sent = context.take_pending()) apply_command(context, *sent);
    }
    context.put_rows();
  }
  std::string& row = store.edit(tables::partition_row_key());
  row.clear();
  wire::encode_to(row, partition);
  return {};
}

std::string_view name_of(Verdict verdict) {
  switch (verdict) {
    case Verdict::applied: return "applied";
    case Verdict::duplicate: return "duplicate";
    case Verdict::fenced: return "fenced";
    case Verdict::refused: return "refused";
  }
  return "?";
}

}  // namespace perdure::processor

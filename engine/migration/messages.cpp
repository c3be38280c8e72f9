#include "engine/migration/messages.h"

#include "engine/base/bytes.h"
#include "engine/base/probe.h"
#include "engine/processor/apply.h"
#include "engine/tables/rows.h"

namespace perdure::migration {
namespace {

Result<bool> has_arrived(RowSource& source, PartitionId from, std::uint64_t seq, PartitionId to) {
  TRY(mark, source.value(to, tables::source_key(from)));
  return mark && get_be<std::uint64_t>(*mark) >= seq;
}

Result<void> apply_next(ScratchTables& scratch, PartitionId partition, const wire::Record& record) {
  TRY(row, scratch.decoded<tables::PartitionRow>(partition, tables::partition_row_key()));
  const processor::Owner owner{.partition = partition, .partitions = scratch.partitions()};
  tables::Store& store = scratch.store(partition);
  tables::Pins pins(store);
  while (true) {
    tables::Reads missing;
    processor::missing_for(record, owner, store, missing);
    if (missing.keys.empty() && missing.ranges.empty()) break;
    TRY_VOID(store.prepare(missing, pins));
  }
  processor::Changes changes;
  TRY_VOID(processor::apply(row.applied.next(), record, owner, store, changes));
  CHECK(changes.verdict == processor::Verdict::applied);
  return {};
}

Result<void> deliver(ScratchTables& scratch, PartitionId from, std::uint64_t seq,
                     std::string_view row, WallTime at) {
  TRY(message, wire::decode<tables::OutboxRow>(row));
  TRY(is_duplicate, has_arrived(scratch, from, seq, message.to));
  PROBE_IF(is_duplicate, "migration.message_had_arrived");
  if (is_duplicate) return {};
  PROBE("migration.message_delivered");
  TRY_VOID(apply_next(scratch, message.to,
                      {.at = at,
                       .producer = wire::SourceProducer{.partition = from, .seq = seq},
                       .commands = {std::move(message.command)}}));
  return scratch.relieve();
}

}  // namespace

Result<void> deliver_messages(ScratchTables& scratch, WallTime at) {
  std::vector<tables::KeyRange> unsent(scratch.partitions(), tables::all_of(tables::Kind::outbox));
  for (bool may_have_more = true; std::exchange(may_have_more, false);) {
    for (std::uint64_t p = 0; p < unsent.size(); ++p) {
      TRY_VOID(
          scratch.each_row(PartitionId(p), unsent[p], [&](std::string_view key, std::string& row) {
            may_have_more = true;
            unsent[p].from = std::string(key) + '\0';
            return deliver(scratch, PartitionId(p), tables::seq_in_outbox(key), row, at);
          }));
    }
  }
  return scratch.flush();
}

Result<void> check_no_messages(RowSource& source) {
  for (std::uint64_t p = 0; p < source.partitions(); ++p) {
    const auto check = [&](std::string_view key, std::string& row) -> Result<void> {
      TRY(message, wire::decode<tables::OutboxRow>(row));
      TRY(is_there, has_arrived(source, PartitionId(p), tables::seq_in_outbox(key), message.to));
      if (is_there) return {};
      return fail(Code::conflict, "a message of partition " + std::to_string(p) +
                                      " is on its way to partition " +
                                      std::to_string(message.to.raw()));
    };
    TRY_VOID(source.each_row(PartitionId(p), tables::all_of(tables::Kind::outbox), check));
  }
  return {};
}

}  // namespace perdure::migration

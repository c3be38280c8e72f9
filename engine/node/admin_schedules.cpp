#include "engine/node/admin_schedules.h"

#include <span>
#include <string>
#include <utility>

#include "engine/tables/rows.h"
#include "engine/tables/schedules.h"
#include "engine/wire/features.h"

namespace perdure::node {

bool AdminSchedules::is_enabled() const { return state_.nodes().features >= wire::release_6; }

PartitionId AdminSchedules::partition_of(std::string_view name) const {
  return wire::partition_of(wire::schedule_id(name).partition_key, source_.partitions());
}

Result<std::optional<std::string>> AdminSchedules::read(PartitionId partition, std::string_view key,
                                                        Instant deadline) {
  const std::string only(key);
  TRY(values, source_.values(partition, std::span(&only, 1), deadline));
  return std::move(values.front());
}

Result<void> AdminSchedules::read_all(PartitionId partition, Instant deadline,
                                      std::vector<wire::ScheduleRow>& rows) {
  tables::KeyRange range = tables::all_of(tables::schedule_kind);
  while (true) {
    TRY(piece, source_.piece(partition, range, deadline));
    for (const auto& [key, value] : piece.rows) {
      TRY(row, wire::decode<wire::ScheduleRow>(value));
      rows.push_back(std::move(row));
    }
    if (piece.is_last) return {};
    range.from = piece.rows.back().first + '\0';
  }
}

Result<std::optional<admin::Schedules::Stored>> AdminSchedules::get(std::string_view name,
                                                                    Instant deadline) {
  const PartitionId partition = partition_of(name);
  const wire::InvocationId id = wire::schedule_id(name);
  TRY_VOID(source_.confirm(partition, deadline));
  TRY(row_bytes, read(partition, tables::schedule_key(id), deadline));
  if (!row_bytes) return std::nullopt;
  TRY(payload_bytes, read(partition, tables::schedule_payload_key(id), deadline));
  if (!payload_bytes) return std::nullopt;  // It was deleted between the two reads.
  TRY(row, wire::decode<wire::ScheduleRow>(*row_bytes));
  TRY(payload, wire::decode<wire::SchedulePayload>(*payload_bytes));
  return Stored{.row = std::move(row), .payload = std::move(payload)};
}

Result<std::vector<wire::ScheduleRow>> AdminSchedules::list(Instant deadline) {
  std::vector<wire::ScheduleRow> rows;
  for (std::uint64_t partition = 0; partition < source_.partitions(); ++partition) {
    TRY_VOID(source_.confirm(PartitionId(partition), deadline));
    TRY_VOID(read_all(PartitionId(partition), deadline, rows));
  }
  return rows;
}

// A leader announces a new feature level shortly after the cluster has enabled it.
Result<std::size_t> AdminSchedules::prepare_to_create(std::string_view name, Instant deadline) {
  constexpr Duration poll = std::chrono::milliseconds(100);
  const PartitionId partition = partition_of(name);
  while (true) {
    TRY(bytes, read(partition, tables::partition_row_key(), deadline));
    TRY(row, wire::decode<tables::PartitionRow>(bytes.value_or("")));
    if (row.features >= wire::release_6) break;
    if (fibers_.now() + poll >= deadline) {
      return fail(Code::timed_out, "its leader has not enabled feature level 6 yet");
    }
    TRY_VOID(fibers_.sleep_until(fibers_.now() + poll));
  }
  std::vector<wire::ScheduleRow> rows;
  TRY_VOID(read_all(partition, deadline, rows));
  return rows.size();
}

}  // namespace perdure::node

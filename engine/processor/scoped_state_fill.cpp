#include "engine/processor/scoped_state_fill.h"

#include <string>
#include <utility>
#include <vector>

#include "engine/tables/rows.h"
#include "engine/tables/scan.h"

namespace perdure::processor {
namespace {

constexpr Duration state_fill_pause = std::chrono::milliseconds(200);

Result<Lsn> propose_state_piece(tables::Store& store, Proposer& proposer, const std::string& from,
                                std::size_t bytes) {
  if (proposer.is_disk_full()) return fail(Code::retry_later, "the disk is full");
  TRY(scan, store.scan(from, tables::all_of(tables::Kind::state).to));
  TRY(rows, scan->next(bytes));
  wire::IndexScopedState command;
  if (!rows.empty()) command.resume_at = rows.back().first + '\0';
  for (const auto& [key, value] : rows) {
    if (!tables::object_in(key).scope.empty()) command.keys.push_back(key);
  }
  std::vector<wire::Command> commands;
  commands.push_back({.body = std::move(command)});
  return proposer.propose(std::move(commands));
}

}  // namespace

Result<void> fill_scoped_state_index(io::Fibers& fibers, tables::Store& store, Proposer& proposer,
                                     std::size_t piece_bytes) {
  while (true) {
    TRY(bytes, store.read(tables::partition_row_key()));
    TRY(partition, wire::decode<tables::PartitionRow>(bytes.value_or("")));
    if (partition.unindexed_state.empty()) return {};
    TRY_VOID(wait_while_paused(proposer, fibers));
    const Result<Lsn> lsn =
        propose_state_piece(store, proposer, partition.unindexed_state, piece_bytes);
    if (lsn) {
      TRY_VOID(proposer.wait_applied(*lsn));
    } else if (lsn.error().code == Code::invalid && piece_bytes > 1) {
      piece_bytes /= 2;  // The record is too large for the log.
    } else if (lsn.error().code != Code::retry_later) {
      return std::unexpected(lsn.error());
    }
    TRY_VOID(fibers.sleep_until(fibers.now() + state_fill_pause));
  }
}

}  // namespace perdure::processor

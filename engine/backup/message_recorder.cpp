#include "engine/backup/message_recorder.h"

#include <algorithm>
#include <string>

#include "engine/base/bytes.h"
#include "engine/tables/rows.h"
#include "engine/tables/scan.h"

namespace perdure::backup {
namespace {

constexpr std::size_t scan_bytes = 256u << 10;

PartitionId receiver_of(const std::string& outbox_row) {
  const Result<tables::OutboxRow> row = wire::decode<tables::OutboxRow>(outbox_row);
  CHECK(row.has_value());
  return row->to;
}

tables::PartitionRow stored_partition_row(tables::Store& store) {
  const std::string* const bytes = store.get(tables::partition_row_key());
  return bytes != nullptr ? wire::decode<tables::PartitionRow>(*bytes).value()
                          : tables::PartitionRow();
}

template <class See>
Result<void> for_each_row(tables::Store& store, tables::Kind kind, See see) {
  const tables::KeyRange range = tables::all_of(kind);
  TRY(scan, store.scan(range.from, range.to));
  while (true) {
    TRY(rows, scan->next(scan_bytes));
    if (rows.empty()) return {};
    for (const auto& [key, value] : rows) see(std::string_view(key), value);
  }
}

}  // namespace

MessageRecorder::MessageRecorder(tables::Store& store) : store_(store) {
  const tables::PartitionRow row = stored_partition_row(store);
  timeline_.first = timeline_.last = row.applied;
  timeline_.next_seq = row.outbox_next;
}

Result<void> MessageRecorder::load_earlier_messages() {
  CHECK(timeline_.first == timeline_.last);
  TRY_VOID(for_each_row(store_, tables::Kind::source, [this](auto key, const std::string& mark) {
    timeline_.received.push_back({.lsn = timeline_.first,
                                  .peer = PartitionId(get_be<std::uint64_t>(key.substr(1))),
                                  .seq = get_be<std::uint64_t>(mark)});
  }));
  return for_each_row(store_, tables::Kind::outbox, [this](auto key, const std::string& row) {
    in_outbox_.push_back(
        {.lsn = timeline_.first, .peer = receiver_of(row), .seq = tables::seq_in_outbox(key)});
  });
}

void MessageRecorder::applied(Lsn lsn, const wire::Record& record,
                              const processor::Changes& changes) {
  CHECK(lsn == timeline_.last.next());
  timeline_.last = lsn;
  // A message that the timeline lacks would not constrain the cut.
  const auto is_message = [](const processor::Change& change) {
    return std::holds_alternative<processor::OutboxGrew>(change);
  };
  const auto new_messages =
      static_cast<std::size_t>(std::ranges::count_if(changes.list, is_message));
  CHECK(timeline_.next_seq + timeline_.sent.size() + new_messages ==
        stored_partition_row(store_).outbox_next);
  if (changes.verdict != processor::Verdict::applied) return;
  if (const auto* source = std::get_if<wire::SourceProducer>(&record.producer)) {
    timeline_.received.push_back({.lsn = lsn, .peer = source->partition, .seq = source->seq});
  }
  for (const processor::Change& change : changes.list) {
    const auto* grew = std::get_if<processor::OutboxGrew>(&change);
    if (grew == nullptr) continue;
    const std::string* const row = store_.get(tables::outbox_key(grew->seq));
    CHECK(row != nullptr);
    timeline_.sent.push_back({.lsn = lsn, .peer = receiver_of(*row), .seq = grew->seq});
    in_outbox_.push_back(timeline_.sent.back());
  }
  for (const wire::Command& command : record.commands) {
    const auto* truncate = std::get_if<wire::TruncateOutbox>(&command.body);
    if (truncate == nullptr) continue;
    for (; !in_outbox_.empty() && in_outbox_.front().seq <= truncate->through;
         in_outbox_.pop_front()) {
      timeline_.deleted.push_back(
          {.lsn = lsn, .peer = in_outbox_.front().peer, .seq = in_outbox_.front().seq});
    }
  }
}

}  // namespace perdure::backup

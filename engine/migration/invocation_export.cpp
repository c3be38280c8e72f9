#include "engine/migration/invocation_export.h"

#include <algorithm>
#include <deque>
#include <set>
#include <tuple>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/processor/context.h"
#include "engine/tables/payloads.h"

namespace perdure::migration {
namespace {

constexpr std::size_t invocations_per_read = 128;

// The invocations of one partition.
class InvocationExporter {
 public:
  InvocationExporter(RowSource& source, PartitionId partition, const Sink& sink)
      : source_(source), partition_(partition), sink_(sink) {}

  Result<void> run() {
    TRY(row, source_.decoded<tables::PartitionRow>(partition_, tables::partition_row_key()));
    dropped_buckets_ = row.dropped_buckets;
    TRY_VOID(in_batches(tables::Kind::live, &InvocationExporter::unfinished));
    return in_batches(tables::Kind::ended, &InvocationExporter::completed);
  }

 private:
  using Batch = std::span<const RowSource::Rows::value_type>;

  Result<void> in_batches(tables::Kind kind, Result<void> (InvocationExporter::*take)(Batch)) {
    for (tables::KeyRange range = tables::all_of(kind);;) {
      TRY(rows, source_.rows(partition_, range));
      if (rows.empty()) return {};
      for (std::size_t i = 0; i < rows.size(); i += invocations_per_read)
        TRY_VOID(
            (this->*take)(Batch(rows).subspan(i, std::min(invocations_per_read, rows.size() - i))));
      range.from = rows.back().first + '\0';
    }
  }

  Result<void> unfinished(Batch batch) {
    std::vector<std::string> keys;
    for (const auto& [key, row] : batch)
      keys.push_back(tables::journal_tail_key(tables::id_in_live(key)).str());
    TRY(tails, source_.values(partition_, keys));
    for (std::size_t i = 0; i < batch.size(); ++i) {
      TRY(row, wire::decode<tables::InvocationRow>(batch[i].second));
      TRY_VOID(send({.id = tables::id_in_live(batch[i].first), .row = std::move(row)},
                    tails[i].value_or("")));
    }
    return {};
  }

  Result<void> completed(Batch batch) {
    std::vector<tables::EndedRow> ended;
    std::vector<std::string> keys;
    for (const auto& [key, bytes] : batch) {
      TRY(row, wire::decode<tables::EndedRow>(bytes));
      const wire::InvocationId id = tables::id_in_live(key);
      keys.push_back(tables::completed_key(tables::bucket_of(row.kept_until), id).str());
      keys.push_back(
          tables::kept_key(tables::bucket_of(row.journal_until.value_or(WallTime())), id).str());
      ended.push_back(std::move(row));
    }
    TRY(rows, source_.values(partition_, keys));
    for (std::size_t i = 0; i < batch.size(); ++i)
      TRY_VOID(send_completed(tables::id_in_live(batch[i].first), ended[i], rows[2 * i],
                              rows[2 * i + 1]));
    return {};
  }

  Result<void> send_completed(const wire::InvocationId& id, const tables::EndedRow& ended,
                              const std::optional<std::string>& result,
                              const std::optional<std::string>& tail) {
    if (!result) {
      // A clock that was ahead has dropped its hour. A workflow's state must still expire.
      if (!ended.workflow) return {};
      return sink_(Invocation{.id = id,
                              .row = {.target = *ended.workflow, .output = processor::not_found()},
                              .completed = Completion{.kept_until = tables::end_of(0)}});
    }
    TRY(row, wire::decode<tables::CompletedRow>(*result));
    TRY(has_payloads, has_all_payloads(ended));
    const Completion completion{
        .kept_until = ended.kept_until,
        .journal_until = tail && has_payloads ? ended.journal_until : std::nullopt};
    return send({.id = id, .row = std::move(row.invocation), .completed = completion},
                tail.value_or(""));
  }

  Result<bool> has_all_payloads(const tables::EndedRow& ended) {
    if (!ended.journal_until || tables::bucket_of(*ended.journal_until) >= dropped_buckets_)
      return true;
    for (const std::uint64_t number : tables::decode_payload_numbers(ended.payloads)) {
      TRY(payload, source_.value(partition_, tables::payload_key(number)));
      if (!payload) return false;
    }
    return true;
  }

  Result<void> send(Invocation item, const std::string& tail) {
    tables::InvocationRow& row = item.row;
    if (const std::uint64_t number = std::exchange(row.output_payload, 0); number != 0) {
      TRY(payload, source_.value(partition_, tables::payload_key(number)));
      TRY(output, payload ? tables::outcome_in_payload(*payload)
                          : Result<wire::Outcome>(processor::not_found()));
      row.output = std::move(output);
    }
    const std::uint32_t chunks = std::exchange(row.journal.chunks, 0);
    const std::string times = std::exchange(row.journal.times, {});
    row.journal.payloads.clear();
    row.resumed = {};
    row.submitted_at = {};
    if (row.flow) row.flow->ticket = std::min<std::uint64_t>(row.flow->ticket, 1);
    if (auto* active = std::get_if<tables::Active>(&row.status)) active->queued_at = 0;
    if (item.completed && !item.completed->journal_until) return sink_(std::move(item));
    if (row.journal.events > 0) TRY_VOID(read_events(item));

    const wire::InvocationId id = item.id;
    const WallTime created = row.times.created;
    unsent_ = std::move(item);
    unsent_bytes_ = 0;
    for (std::uint32_t chunk = 0; chunk < chunks; ++chunk) {
      TRY(frames, required(tables::journal_chunk_key(id, chunk)));
      TRY(timed,
          source_.decoded<tables::ChunkTimesRow>(partition_, tables::chunk_times_key(id, chunk)));
      TRY_VOID(add_entries(frames, tables::decode_entry_times(timed.times, created)));
    }
    TRY_VOID(add_entries(tail, tables::decode_entry_times(times, created)));
    return send_unsent();
  }

  Result<void> read_events(Invocation& item) {
    return source_.each_row(partition_, tables::event_range(item.id),
                            [&item](std::string_view, std::string& row) -> Result<void> {
                              TRY(event, wire::decode<tables::EventRow>(row));
                              item.events.push_back(std::move(event));
                              return {};
                            });
  }

  // The times belong to the last frames.
  Result<void> add_entries(std::string_view frames, const std::vector<WallTime>& times) {
    std::size_t left = 0;
    for (std::string_view rest = frames; wire::next_frame(rest);) ++left;
    for (; const auto frame = wire::next_frame(frames); --left) {
      TRY(payload, payload_of(*frame));
      Entry entry{.type = frame->header.type, .payload = std::move(payload)};
      if (left <= times.size()) entry.at = times[times.size() - left];
      unsent_bytes_ += sizeof entry + entry.payload.size();
      if (unsent_ &&
          unsent_bytes_ <= knob("migration.inline_entries_bytes", inline_entries_bytes)) {
        unsent_->entries.push_back(std::move(entry));
        continue;
      }
      PROBE("migration.journal_continued");
      TRY_VOID(send_unsent());
      TRY_VOID(sink_(std::move(entry)));
    }
    return {};
  }

  Result<std::string> payload_of(const wire::FrameView& frame) {
    const std::optional<std::uint64_t> number = tables::referenced_payload(frame);
    if (!number) return std::string(frame.payload);
    TRY(row, required(tables::payload_key(*number)));
    std::string buffer;
    TRY(payload, tables::payload_in_row(row, buffer));
    return std::string(payload);
  }

  Result<std::string> required(std::string_view key) {
    TRY(row, source_.value(partition_, key));
    if (row) return std::move(*row);
    return fail(Code::corrupt,
                "a part of a journal is missing in partition " + std::to_string(partition_.raw()));
  }

  Result<void> send_unsent() {
    return unsent_ ? sink_(std::exchange(unsent_, std::nullopt).value()) : Result<void>();
  }

  RowSource& source_;
  const PartitionId partition_;
  const Sink& sink_;
  std::uint64_t dropped_buckets_ = 0;
  std::optional<Invocation> unsent_;
  std::size_t unsent_bytes_ = 0;
};

// The waiting rows of one partition, in order.
struct LaneCursor {
  struct Waiting {
    std::string lane;
    WallTime since;
    wire::InvocationId id;
    friend auto operator<=>(const Waiting&, const Waiting&) = default;
  };
  tables::KeyRange unread = tables::all_of(tables::waiting_kind);
  std::deque<Waiting> read;

  Result<void> refill(RowSource& source, PartitionId partition) {
    TRY(rows, source.rows(partition, unread));
    if (rows.empty()) return {};
    rows.resize(std::min(rows.size(), invocations_per_read));
    unread.from = rows.back().first + '\0';
    std::vector<std::string> keys;
    for (const auto& [key, bytes] : rows) {
      TRY(row, wire::decode<tables::WaitingRow>(bytes));
      keys.push_back(tables::live_key(row.id).str());
    }
    TRY(live, source.values(partition, keys));
    for (std::size_t i = 0; i < rows.size(); ++i) {
      TRY(row, wire::decode<tables::InvocationRow>(live[i].value_or("")));
      if (!row.flow) return fail(Code::corrupt, "a lane has an invocation that does not wait");
      read.push_back({std::string(tables::lane_prefix_in(rows[i].first)), row.flow->since,
                      tables::id_in_live(keys[i])});
    }
    return {};
  }
};

}  // namespace

Result<void> export_invocations(RowSource& source, const Sink& sink) {
  for (std::uint64_t p = 0; p < source.partitions(); ++p)
    TRY_VOID(InvocationExporter(source, PartitionId(p), sink).run());
  return {};
}

Result<void> export_turns(RowSource& source, const Sink& sink) {
  std::vector<LaneCursor> cursors(source.partitions());
  std::set<LaneCursor::Waiting> heads;  // one for each partition
  const auto advance = [&](PartitionId partition) -> Result<void> {
    LaneCursor& cursor = cursors[partition.raw()];
    if (cursor.read.empty()) TRY_VOID(cursor.refill(source, partition));
    if (cursor.read.empty()) return {};
    heads.insert(std::move(cursor.read.front()));
    cursor.read.pop_front();
    return {};
  };
  for (std::uint64_t p = 0; p < cursors.size(); ++p) TRY_VOID(advance(PartitionId(p)));
  while (!heads.empty()) {
    PROBE_IF(heads.size() > 1 && heads.begin()->lane == std::next(heads.begin())->lane,
             "migration.lanes_merged");
    const wire::InvocationId id = heads.extract(heads.begin()).value().id;
    TRY_VOID(sink(Turn{id}));
    TRY_VOID(advance(wire::partition_of(id.partition_key, cursors.size())));
  }
  return {};
}

}  // namespace perdure::migration

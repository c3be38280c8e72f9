#include "engine/scrub/eraser.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/probe.h"
#include "engine/io/tables.h"
#include "engine/io/trace.h"

namespace perdure::scrub {
namespace {

constexpr int ticks = 16, ticks_until_compaction = 8, ticks_per_log_erasure = 4;
// Two replace those that are kept. By the third, the followers have checkpointed too.
constexpr int snapshots_per_change = 3;
// The log's live records are copied at about 32 MiB a second.
constexpr std::uint64_t moved_bytes_per_pause = 256 << 10;
constexpr Duration moving_pause = std::chrono::milliseconds(8);

}  // namespace

Eraser::Eraser(const Needs& needs, Duration within)
    : needs_(needs), tick_(within / ticks), group_(needs.world.fibers) {
  CHECK(tick_ > Duration::zero());
}

void Eraser::start() {
  group_.start("eraser.tables", [this] { tend_tables(); }, io::Stack::large);
  for (const auto& [stream, wal] : needs_.wals)
    group_.start("eraser.log", [this, stream, &wal = *wal] { tend_stream(stream, wal); });
}

bool Eraser::wait_for_tick(Instant& last) {
  last = std::max(last + tick_, needs_.world.fibers.now());
  return needs_.world.fibers.sleep_until(last).has_value();
}

void Eraser::report(const io::Field& subject, const Error& why) {
  if (why.code == Code::cancelled) return;
  needs_.world.trace.event(io::Level::warn, "erase.postponed", {subject, {"why", why.detail}});
}

// The partitions are spread over the tick, so that their snapshots and compactions are too.
void Eraser::tend_tables() {
  io::Fibers& fibers = needs_.world.fibers;
  std::map<PartitionId, Tables> known;
  for (Instant tick = fibers.now(); wait_for_tick(tick);) {
    std::map<PartitionId, Tables> earlier = std::exchange(known, {});
    for (const auto& [id, replica] : needs_.replicas.all()) known[id] = std::move(earlier[id]);
    const Duration gap = tick_ / 2 / static_cast<std::int64_t>(known.size() + 1);
    for (auto& [id, tables] : known) {
      if (const Result<void> tended = tend_partition(id, tables); !tended)
        report({"partition", id.raw()}, tended.error());
      if (!fibers.sleep_until(fibers.now() + gap)) return;
    }
  }
}

// A full disk is compacted by the checkpointer, in steps that fit.
Result<void> Eraser::tend_partition(PartitionId partition, Tables& tables) {
  const auto found = needs_.replicas.all().find(partition);
  if (found == needs_.replicas.all().end() || found->second->partition() == nullptr) return {};
  const Lsn applied = found->second->partition()->last_change();
  const auto family = found->second->family();
  if (!needs_.state.disk().is_full()) {
    TRY_VOID(family->compact_older_than(
        std::chrono::ceil<std::chrono::seconds>(tick_ * ticks_until_compaction)));
  }
  TRY(files, family->files());
  if (applied != tables.applied || files != tables.files)
    tables = {applied, std::move(files), snapshots_per_change};
  if (tables.snapshots_owed == 0) return {};
  --tables.snapshots_owed;
  needs_.checkpointer.ask(partition);
  return {};
}

void Eraser::tend_stream(std::uint32_t stream, wal::Wal& wal) {
  io::Fibers& fibers = needs_.world.fibers;
  std::uint64_t moved_bytes = 0;
  const wal::Wal::Evacuation evacuation = {
      .fetch_copy = [](LogletId /*loglet*/, Offset /*offset*/) -> Result<std::string> {
        return fail(Code::corrupt, "a record is corrupt; the scrubber repairs it");
      },
      .moved = [&](std::uint64_t bytes) -> Result<void> {
        moved_bytes += bytes;
        if (moved_bytes < moved_bytes_per_pause) return {};
        moved_bytes = 0;
        return fibers.sleep_until(fibers.now() + moving_pause);
      }};
  // A trim changes one of these, also after as many bytes were appended as it has freed.
  std::optional<std::pair<std::uint64_t, std::uint64_t>> erased_at;
  int ticks_left = 1;  // An earlier process may have left trimmed records.
  for (Instant tick = fibers.now(); wait_for_tick(tick);) {
    const std::pair contents(wal.records_appended(), wal.live_bytes());
    ticks_left = std::max(ticks_left - 1, 0);
    if (ticks_left > 0 || erased_at == contents) continue;
    const Result<void> erased = needs_.state.disk().is_full() || wal.is_full()
                                    ? fail(Code::full, "the disk is full")
                                    : wal.erase_trimmed(evacuation);
    if (!erased) {
      report({"stream", stream}, erased.error());
      continue;
    }
    PROBE("scrub.log_erased");
    erased_at = contents;
    ticks_left = ticks_per_log_erasure;
  }
}

}  // namespace perdure::scrub

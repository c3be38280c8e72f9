#include "engine/processor/history.h"

#include <algorithm>
#include <utility>

#include "engine/processor/commands.h"
#include "engine/processor/gather.h"

namespace perdure::processor {

void record_entry_time(const Context& context, Live& live) {
  if (!context.uses(wire::release_4)) return;
  tables::append_entry_time(live.row.journal.times, live.row.times.created, context.at);
}

void move_times_to_chunk(Context& context, Live& live) {
  if (!context.uses(wire::release_4)) return;
  tables::JournalRow& journal = live.row.journal;
  const tables::ChunkTimesRow row{.entries = journal.entries,
                                  .times = std::exchange(journal.times, {})};
  context.store.put(tables::chunk_times_key(live.id, journal.chunks - 1), wire::encode(row));
}

void drop_chunk_times(Context& context, const wire::InvocationId& id, std::uint32_t chunks) {
  if (!context.uses(wire::release_4)) return;
  for (std::uint32_t chunk = 0; chunk < chunks; ++chunk) {
    context.store.erase(tables::chunk_times_key(id, chunk));
  }
}

// As in Restate, an event does not change the invocation's `modified` time.
void record_event(Context& context, Live& live, tables::EventType type,
                  std::optional<wire::AttemptError> error) {
  if (!context.uses(wire::release_4)) return;
  tables::JournalRow& journal = live.row.journal;
  const tables::EventRow event{.number = journal.events++,
                               .at = context.at,
                               .after_entry = std::max(journal.entries, 1U) - 1,
                               .type = type,
                               .error = std::move(error)};
  context.store.put(tables::event_key(live.id, event.number), wire::encode(event));
  live.changed = true;
}

void drop_events(Context& context, const wire::InvocationId& id, std::uint64_t events) {
  for (std::uint64_t number = 0; number < std::min(events, tables::events_kept); ++number) {
    context.store.erase(tables::event_key(id, number));
  }
}

void reads(Gather& gather, const wire::RecordFailure& failure) {
  gather.have(tables::live_key(failure.id));
}

void on(Context& context, const wire::RecordFailure& failure) {
  Live* live = context.attempted(failure.id);
  if (live == nullptr) return;
  record_event(context, *live, tables::EventType::transient_error, failure.error);
}

}  // namespace perdure::processor

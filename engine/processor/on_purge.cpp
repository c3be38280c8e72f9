// Purge: what is kept of completed invocations goes.  Single ones when somebody asks; by
// the hour when retention is over: the leader first names those whose ended rows (and
// long journals, and workflow state) go one by one, and then drops the hour whole.  A name
// whose time is over is free, so it may have begun anew and ended again since the leader
// looked: what is kept of that is not swept along.
#include <algorithm>
#include <utility>

#include "engine/processor/commands.h"
#include "engine/processor/gather.h"
#include "engine/processor/history.h"
#include "engine/processor/indexing.h"
#include "engine/processor/payloads.h"
#include "engine/tables/index.h"

namespace perdure::processor {
namespace {

void purge_journal(Context& context, const wire::InvocationId& id, tables::EndedRow ended) {
  if (!ended.journal_until) return;
  const tables::Bucket bucket = tables::bucket_of(*ended.journal_until);
  context.store.erase(tables::kept_key(bucket, id));
  if (ended.chunks > 0) {
    context.store.erase(tables::long_kept_key(bucket, id));
    context.drop_journal(id, ended.chunks);
  }
  if (ended.events > 0) context.store.erase(tables::long_kept_key(bucket, id));
  drop_events(context, id, std::exchange(ended.events, 0));
  purge_journal_payloads(context, ended);
  ended.payloads.clear();
  ended.journal_until.reset();
  ended.chunks = 0;
  context.store.put(tables::ended_key(id), wire::encode(ended));
}

void drop_hours(Context& context, tables::Bucket through) {
  if (context.at < tables::end_of(through)) return;
  for (const auto kind : {tables::Kind::completed, tables::Kind::kept, tables::Kind::long_kept}) {
    const tables::KeyRange range = tables::buckets_through(kind, through);
    context.store.erase_range(range.from, range.to);
  }
  drop_index_hours(context, through);
  auto& dropped = context.partition.dropped_buckets;
  dropped = std::max(dropped, std::uint64_t{through} + 1);
}

bool is_over(const Context& context, const tables::EndedRow& ended, bool journal_only) {
  return (journal_only ? ended.journal_until.value_or(context.at) : ended.kept_until) <= context.at;
}

}  // namespace

void reads(Gather& gather, const wire::Purge& purge) {
  for (const auto& id : purge.ids) gather.have(tables::ended_key(id));
  if (purge.hours_through > 0) gather.have(tables::index_tail_key());
  if (purge.journal_only) return;
  for (const auto& id : purge.ids) {
    const auto ended = decoded<tables::EndedRow>(gather.row_in_memory(tables::ended_key(id)));
    if (ended) gather.leaves_index(*ended);
  }
}

void on(Context& context, const wire::Purge& purge) {
  for (const auto& id : purge.ids) {
    const auto ended = context.ended(id);
    if (!ended) continue;
    if (context.by_leader && !is_over(context, *ended, purge.journal_only)) continue;
    if (purge.journal_only) {
      purge_journal(context, id, *ended);
    } else {
      context.forget(id, *ended);
    }
  }
  if (purge.hours_through > 0) drop_hours(context, purge.hours_through);
  if (!purge.payloads.empty()) purge_expired_payloads(context, purge.payload_hour, purge.payloads);
}

}  // namespace perdure::processor

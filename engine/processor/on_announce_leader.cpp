// AnnounceLeader: a node begins to lead.  From here on only its Self records count, and
// their numbering starts anew.
#include <algorithm>

#include "engine/processor/commands.h"
#include "engine/processor/gather.h"

namespace perdure::processor {

void reads(Gather&, const wire::AnnounceLeader&) {}

void on(Context& context, const wire::AnnounceLeader& announce) {
  if (announce.epoch <= context.partition.epoch) return;
  context.partition.epoch = announce.epoch;
  context.partition.leader = announce.node;
  context.partition.incarnation = announce.incarnation;
  context.partition.self_mark = 0;
  if (context.partition.has_scopes && !context.uses(wire::release_9) &&
      announce.features >= wire::release_9)
    context.partition.unindexed_state = tables::all_of(tables::Kind::state).from;
  context.partition.features = std::max(context.partition.features, announce.features);
  if (context.uses(wire::release_5)) {
    context.partition.payload_bytes_min = announce.payload_bytes_min;
  }
  // Nothing has completed before the first record, so the index needs no back-fill.
  if (context.uses(wire::release_4) && context.partition.applied == Lsn(1)) {
    context.partition.is_indexed = true;
    if (context.uses(wire::row_indexes))
      context.partition.indexed_before = tables::all_rows_indexed;
  }
  context.changes.list.push_back(LeaderAnnounced{.epoch = announce.epoch,
                                                 .node = announce.node,
                                                 .incarnation = announce.incarnation,
                                                 .features = context.partition.features});
}

}  // namespace perdure::processor

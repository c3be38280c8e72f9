// PatchState: somebody replaces the whole state of one object.  It takes its turn in the
// object's queue, so it never changes what a running handler has read.
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"

namespace perdure::processor {

void reads(Gather& gather, const wire::PatchState& patch) {
  const tables::ObjectName object = object_of(patch);
  gather.have(tables::lock_key(object));
  gather.state_expiry().object_use(object);
  if (!patch.expected_version.empty()) gather.have_range(tables::state_range(object));
}

void on(Context& context, const wire::PatchState& patch) {
  if (!has_state(patch.target)) return;
  if (!patch.target.scope.empty()) context.partition.has_scopes = true;
  const tables::Key key = tables::lock_key(object_of(patch));
  if (!context.store.get(key)) return context.patch_state(patch);
  tables::LockEdit(context.store.edit(key)).push(tables::Waiting::patch, wire::encode(patch));
}

}  // namespace perdure::processor

#include "engine/cluster/lost_records.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/cluster/write_marks.h"

namespace perdure::cluster {

bool is_within(const log::Chain& chain, LogletId loglet, Offset last) {
  const auto listed = std::ranges::find(chain.loglets, loglet, &log::Loglet::id);
  return listed != chain.loglets.end() && !replaced_from(chain, loglet, log::lsn_of(*listed, last));
}

std::optional<LostRecords> lost_records(const log::Chain& chain, LogletId loglet, Epoch epoch,
                                        Lsn applied) {
  const std::optional<Lsn> first = replaced_from(chain, loglet, applied);
  if (!first) return std::nullopt;
  return LostRecords{.loglet = loglet, .epoch = epoch, .first = *first, .last = applied};
}

// A replica that has applied a later leader's announcement has followed the new history.
bool has_applied(const LostRecords& lost, Epoch epoch, Lsn applied) {
  CHECK(lost.first <= lost.last);
  return epoch <= lost.epoch && applied >= lost.first;
}

}  // namespace perdure::cluster

#include "sim/tools/upgrade_check/random_seeds.h"

#include "engine/base/bytes.h"
#include "net/migration/restate_seeds.h"

namespace perdure::sim::upgrade_check {

std::vector<std::uint64_t> possible_seeds(const StoredJournal& journal) {
  if (journal.random_seed) return {*journal.random_seed};
  const std::uint64_t of_perdures_callees = hash64(journal.id.bytes());
  return {migration::seed_of_id_and_time(journal.id, journal.created_at.value_or(WallTime())),
          migration::seed_of_id(journal.id), of_perdures_callees};
}

}  // namespace perdure::sim::upgrade_check

#include "sim/perdure/cluster/restart_settings.h"

#include <algorithm>

#include "sim/perdure/check/reshard_rules.h"

namespace perdure::sim {

bool restarts_change_settings(Experiment& experiment) {
  const std::uint64_t drawn = experiment.dice("node.restarts").below(2);
  return experiment.extra("limit.restarts_change_settings", drawn) != 0;
}

bool draw_restarts_change_settings(Experiment& experiment) {
  const bool changes = restarts_change_settings(experiment);
  if (changes) check_resharding(experiment.universe());
  return changes;
}

void change_settings(Universe& universe, Host& host, node::Options& options) {
  Dice dice =
      universe.dice("node.restart", std::uint64_t{host.number()} << 32 | host.incarnation());
  host.use_shards(static_cast<std::uint32_t>(dice.between(1, restart_shards_max)));
  if (host.incarnation() == 1) return;
  const auto scale = [&dice]<class Value>(Value& value) {
    const auto factor = static_cast<std::uint32_t>(dice.between(1, 4));
    value = std::max<Value>(dice.below(2) == 0 ? value * factor : value / factor, 2);
  };
  scale(options.checkpoint_log_bytes);
  scale(options.dirty_bytes_max);
  scale(options.concurrent_invocations_max);
  scale(options.snapshot_piece_bytes);
  scale(options.metadata_log_bytes);
  scale(options.bounds.timers);
  scale(options.bounds.outbox_messages);
  scale(options.bounds.outbox_batch);
  scale(options.bounds.replay_bytes);
  // An existing cluster keeps its own number.
  options.partitions += static_cast<std::uint32_t>(dice.below(2));
}

}  // namespace perdure::sim

#include "sim/framework/world/failing_sites.h"

#include <fmt/format.h>

#include <string>

#include "engine/base/bytes.h"
#include "sim/framework/world/ledger.h"
#include "sim/framework/world/shard.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

Result<void> draw_site_error(Shard& shard, std::string_view operation, std::string_view path) {
  Universe& universe = shard.universe();
  if (universe.failing_sites_percent == 0 || universe.weather.write_error == 0) return {};
  if (shard.host().helper() || shard.dead()) return {};
  const std::string site = fmt::format("{}/{}/{}", shard.scheduler().name_of(shard.fibers().self()),
                                       operation, kind_of_file(std::string(path)));
  if (hash64(site, universe.seed()) % 100 >= universe.failing_sites_percent) return {};
  if (!universe.mishaps.fails(site)) return {};
  universe.recorder.count("mishap.failing_sites", 1);
  return fail(Code::failed, fmt::format("{} failed: input/output error", operation));
}

}  // namespace perdure::sim

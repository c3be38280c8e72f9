#include "engine/cluster/loss_reports.h"

#include <algorithm>

#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/metadata/metadata_update.h"

namespace perdure::cluster {

Result<void> report_loss(io::World& world, metadata::Metadata& store, const std::string& report) {
  const auto with_report = [&](LossReports known) -> Result<LossReports> {
    if (std::ranges::count(known.reports, report) > 0) return known;
    world.trace.event(io::Level::error, "node.data_lost", {{"why", report}});
    if (known.reports.size() < LossReports::reports_max) known.reports.push_back(report);
    return known;
  };
  TRY_VOID(metadata::update<LossReports>(world, store, loss_reports_key,
                                         world.clock.steady() + std::chrono::seconds(30),
                                         with_report));
  return {};
}

}  // namespace perdure::cluster

// Reports that acknowledged data was lost. They are kept in the metadata store, so that every node
// shows them until an operator clears them.
#pragma once

#include <string>
#include <vector>

#include "engine/io/world.h"
#include "engine/metadata/metadata.h"
#include "engine/wire/codec.h"

namespace perdure::cluster {

inline constexpr std::string_view loss_reports_key = "data-loss";

struct LossReports {
  static constexpr std::size_t reports_max = 64;  // Later ones are only logged.
  std::vector<std::string> reports;
  friend bool operator==(const LossReports&, const LossReports&) = default;
  static constexpr auto fields = wire::list(wire::field(1, "reports", &LossReports::reports));
};

// Logs and stores the report, unless it is stored already. Parks. Errors: the store's.
Result<void> report_loss(io::World& world, metadata::Metadata& store, const std::string& report);

}  // namespace perdure::cluster

// The sources of `perdure export`: a server, a backup, or the data directories of a stopped
// cluster.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "net/world.h"

namespace perdure::net {

struct ExportSource {
  std::vector<std::string> from;
  std::string point, ingress;
  bool is_dry_run = false;
  std::string pause_file = {};         // of --pause
  std::string undone_pause_file = {};  // of --undo-pause
};

// Error: invalid, if the arguments do not fit together.
Result<void> check_export_source(const ExportSource& source);

// Passes on each line, up to that of `end`. `process` has an empty directory for temporary tables.
// Parks. Error: conflict, if the source is not at rest.
using LineSink = std::function<Result<void>(std::string_view line)>;
Result<void> read_export_source(Process& process, const ExportSource& source, const LineSink& sink);

// Does what --undo-pause says, and returns a line for the operator. Parks.
Result<std::string> undo_pause(Process& process, const ExportSource& source);

}  // namespace perdure::net

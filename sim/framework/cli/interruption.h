// Lets SIGINT and SIGTERM end a campaign early, so that it still prints and writes its reports.
#pragma once

namespace perdure::sim::cli {

// A second signal ends the process at once.
void catch_interruptions();
// The signal that has arrived, or 0. Forked processes see their parent's too.
int interruption();

}  // namespace perdure::sim::cli

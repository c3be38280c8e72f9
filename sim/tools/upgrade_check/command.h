// `perdure-sim check-upgrade` replays stored journals against new code. It simulates nothing.
//
//     a server or files ── sources ──► stored journal ── replay ──► findings
#pragma once

namespace perdure::sim::upgrade_check {

// Call it once, before sim::program().
void add_command();

}  // namespace perdure::sim::upgrade_check

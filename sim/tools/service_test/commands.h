// sim/tools/service_test/commands.h
//
// `perdure-sim test` runs a simulated cluster against the real endpoint of any SDK.
//
//     campaign ── fork ──► simulation:  clients ──► n1 n2 n3 ──► proxy ── HTTP ──► endpoint
//        │                                                         │
//        └── shrinks a failure ──► recording ◄── every response ───┘
//
// Read simulation.h for one run, proxy.h for one attempt, and triage.h for how many runs share an
// endpoint. docs/design/service_tests.md gives the reasons.
#pragma once

namespace perdure::sim::service_test {

// Adds `test` and `serve`, and lets `replay`, `shrink`, `trace` and `why` read recordings. Call it
// once, before sim::program().
void add_commands();

}  // namespace perdure::sim::service_test

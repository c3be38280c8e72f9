// PROBE marks a rare branch that the simulator must reach:
//
//     if (from <= trim_point_) {
//       PROBE("log.read.trimmed_meanwhile");
//
// The linker collects the names, so the simulator also knows the probes that it never reached. It
// can inject a fault at each (sim/framework/world/probes.h). A probe needs no io::Trace, so a state
// machine without I/O may have one. In a server it only tests a null pointer.
#pragma once

namespace perdure {

[[gnu::weak]] void probe_reached(const char* mark);  // Only the simulator defines it.

}  // namespace perdure

// `name` is a literal. The assembler stores it, because g++ ignores a section attribute in a
// template.
#define PROBE(name)                                                                    \
  do {                                                                                 \
    asm(".pushsection perdure_probes, \"a\"; .asciz \"probe." name "\"; .popsection"); \
    if (::perdure::probe_reached != nullptr) ::perdure::probe_reached("probe." name);  \
  } while (false)

// `condition` must have no side effects, and a server does not evaluate it.
#define PROBE_IF(condition, name)                                        \
  do {                                                                   \
    if (::perdure::probe_reached != nullptr && (condition)) PROBE(name); \
  } while (false)

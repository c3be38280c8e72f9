#include "sim/framework/world/probes.h"

#include <ranges>
#include <set>
#include <vector>

#include "engine/base/probe.h"

namespace perdure::sim {

// The linker defines these if the program has a probe.
[[gnu::weak]] extern const char probe_section_begin[] asm("__start_perdure_probes");
[[gnu::weak]] extern const char probe_section_end[] asm("__stop_perdure_probes");

namespace {

thread_local io::Trace* probe_trace = nullptr;

std::vector<std::string_view> read_probe_section() {
  std::set<std::string_view> marks;  // The compiler may have copied a probe.
  for (const auto mark :
       std::views::split(std::string_view(probe_section_begin, probe_section_end), '\0')) {
    if (!mark.empty()) marks.emplace(mark.begin(), mark.end());
  }
  return {marks.begin(), marks.end()};
}

}  // namespace

std::span<const std::string_view> probe_marks() {
  static const std::vector<std::string_view> marks = read_probe_section();
  return marks;
}

void send_probes_to(io::Trace* trace) { probe_trace = trace; }

}  // namespace perdure::sim

void perdure::probe_reached(const char* mark) {
  if (sim::probe_trace != nullptr) sim::probe_trace->event(io::Level::debug, mark);
}

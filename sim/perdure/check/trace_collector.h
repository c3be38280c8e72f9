// A simulated OTLP collector that keeps the spans it accepts, and misbehaves on request.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "engine/io/http.h"
#include "engine/io/world.h"

namespace perdure::sim {

class TraceCollector {
 public:
  enum class Mode {
    healthy,
    flaky,        // any of the modes below, or healthy, for each request
    unavailable,  // responds with 503
    refusing,     // responds with 400
    rejecting,    // accepts the request, but rejects all of its spans
    hanging,      // never responds
    forgetful,    // accepts the spans, and resets the stream
  };
  struct Span {
    std::string parent, name;
    bool failed = false;
    std::uint64_t copies = 0;  // how often it was accepted
  };
  using Trace = std::map<std::string, Span>;  // by span id; all ids are in hex

  // Serves port 4318 until the fiber is cancelled.
  void run(io::World& world);

  Mode mode = Mode::healthy;
  std::map<std::string, Trace> traces;  // by trace id
  std::uint64_t largest_batch = 0;
  std::uint64_t undecodable = 0;  // requests

 private:
  void serve(io::World& world, io::Exchange& exchange);
};

}  // namespace perdure::sim

// Logs failed attempts and pauses, and summarises repeats. Of each kind, which is an event, a
// handler and an error code, the first five in ten seconds are warnings. The others are logged at
// the debug level, and one warning at the end of the ten seconds counts them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "engine/io/fibers.h"
#include "engine/io/trace.h"
#include "engine/io/world.h"
#include "engine/wire/invocation.h"

namespace perdure::invoker {

class FailureLog {
 public:
  explicit FailureLog(io::World& world) : world_(world), summarising_(world.fibers) {}

  void attempt_failed(const wire::InvocationId& id, const wire::Target& target,
                      std::string_view code, std::string_view why);
  void paused(const wire::InvocationId& id, const wire::Target& target, std::string_view why);
  void stop() { summarising_.stop(); }  // Parks.

 private:
  struct Kind {
    bool is_pause = false;
    std::string handler, code;
    friend auto operator<=>(const Kind&, const Kind&) = default;
  };
  struct Repeats {
    std::uint64_t count = 0;  // with those that were warnings
    std::string last_why;
  };

  io::Level count(Kind kind, std::string_view why);
  void summarise();

  io::World& world_;
  std::map<Kind, Repeats> window_;
  Instant window_ends_;
  bool has_repeats_ = false;
  io::Group summarising_;
};

}  // namespace perdure::invoker

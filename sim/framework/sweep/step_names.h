// Describes the steps of a run so that equal descriptions mean much the same thing:
//
//     n2 receives log seal request from n3
//     n2: sync wal/#/#.segment, after log seal request
//
// All writes to one file look alike, so a description also names what prompted the step: the host's
// latest log event or message that is not routine.
#pragma once

#include <map>
#include <string>

#include "sim/framework/world/io_step.h"
#include "sim/framework/world/recorder.h"

namespace perdure::sim {

class StepNames {
 public:
  struct Name {
    std::string text;
    bool is_routine = false;  // Such steps also occurred just before the procedure.
  };

  void begin_procedure(Nanos now);
  void logged(const TraceEvent& event);
  Name describe(const IoStep& step, Nanos now);  // as the message is sent, or the call is made
  void received(const IoStep& message);

 private:
  struct Prompt {
    std::string of_writes;  // until the next sync
    std::string event;
    Nanos event_at = 0;
  };

  bool has_begun_ = false;
  std::map<std::string, Nanos> routine_;  // kinds of steps and events, and when they last occurred
  std::map<std::string, Prompt, std::less<>> prompts_;  // by host
};

}  // namespace perdure::sim

// Infers from the messages of an open attempt whether the handler is working or waits for the
// server. It has no I/O.
//
// A wrong guess changes only the timing: the proxy ends the request of every attempt that seems to
// wait, and reads the rest of its messages, before time skips or a verdict is given.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "engine/wire/service_protocol.h"

namespace perdure::sim::service_test {

enum class Activity {
  waiting,           // It has said that it waits, for all of its open steps.
  probably_waiting,  // It waits for something, but another of its tasks may be working.
  has_open_steps,    // It has not said whether it waits for them.
  in_closure,
  working,  // or it waits for a signal without saying so
};

class HandlerActivity {
 public:
  void sent(const wire::FrameView& frame);  // to the handler, as a part of its journal or later
  void received(const wire::FrameView& frame);
  Activity activity() const;
  // Several of its tasks have waited at once. One may then miss the input that another has read.
  bool has_several_tasks() const { return has_several_tasks_; }

 private:
  void open_step(const wire::FrameView& command);

  std::set<std::uint32_t> open_, closures_;  // completion ids; closures that have not returned
  std::set<std::uint32_t> completed_;
  std::uint32_t acks_due_ = 0;
  bool has_several_tasks_ = false;
  std::optional<std::set<std::uint32_t>> awaited_;  // if the last message was AwaitingOn
};

}  // namespace perdure::sim::service_test

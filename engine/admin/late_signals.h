// Finds the signals that belong to a prefix of a journal although they come after it.
//
// A signal that the outside sent because of the prefix will not be sent again. Journals do not
// record the creation of an awakeable, so the signal must have arrived before any later command
// could have caused it, or the prefix must show its id. SDKs number them in order.
#pragma once

#include <cstdint>

#include "engine/wire/ids.h"
#include "engine/wire/service_protocol.h"

namespace perdure::admin {

class LateSignals {
 public:
  explicit LateSignals(const wire::InvocationId& id) : id_(id) {}

  void see_in_prefix(const wire::FrameView& frame);
  // Call it for each later frame, in order.
  bool belongs_to_prefix(const wire::FrameView& frame);

 private:
  const wire::InvocationId id_;
  bool is_known_outside_ = false, has_later_cause_ = false;
  std::uint32_t highest_ = 0;
};

}  // namespace perdure::admin

// The rows of schedules. They need `release_6`, and a schedule has one of each kind.
//
//   kind  name              key after the kind     value
//   26    schedule          wire::schedule_id()    wire::ScheduleRow
//   27    schedule payload  wire::schedule_id()    wire::SchedulePayload
#pragma once

#include <cstdint>

#include "engine/tables/keys.h"

namespace perdure::tables {

inline Key schedule_key(const wire::InvocationId& schedule) {
  return Key().be(static_cast<std::uint8_t>(schedule_kind)).id(schedule);
}

inline Key schedule_payload_key(const wire::InvocationId& schedule) {
  return Key().be(static_cast<std::uint8_t>(schedule_payload_kind)).id(schedule);
}

}  // namespace perdure::tables

#include "engine/admin/late_signals.h"

#include <algorithm>

namespace perdure::admin {
namespace {

// Whether the command can expose an awakeable's id outside its invocation.
bool may_hand_out(wire::MessageType type) {
  using enum wire::MessageType;
  return type == run_command || type == call_command || type == one_way_call_command ||
         type == set_state_command || type == complete_promise_command ||
         type == send_signal_command || type == complete_awakeable_command;
}

// The highest awakeable of that invocation whose id is in `payload` as text; 0 if there is none.
std::uint32_t highest_awakeable_in(std::string_view payload, const wire::InvocationId& id) {
  constexpr std::string_view start = "sign_1";
  const std::size_t size = wire::AwakeableId().text().size();
  std::uint32_t highest = 0;
  for (std::size_t at = 0; (at = payload.find(start, at)) != std::string_view::npos; ++at) {
    const auto awakeable = wire::AwakeableId::from_text(payload.substr(at, size));
    if (awakeable && awakeable->invocation == id) highest = std::max(highest, awakeable->signal);
  }
  return highest;
}

}  // namespace

void LateSignals::see_in_prefix(const wire::FrameView& frame) {
  is_known_outside_ |= may_hand_out(frame.header.type);
  highest_ = std::max(highest_, highest_awakeable_in(frame.payload, id_));
}

bool LateSignals::belongs_to_prefix(const wire::FrameView& frame) {
  has_later_cause_ |= may_hand_out(frame.header.type);
  if (!is_known_outside_ || frame.header.type != wire::MessageType::signal_notification)
    return false;
  const auto signal = wire::decode<wire::Notification>(frame.payload);
  if (!signal) return false;
  const auto* const number = std::get_if<2>(&signal->id);
  if (number == nullptr) return !has_later_cause_;
  if (*number < wire::first_awakeable_signal) return false;
  if (!has_later_cause_) highest_ = std::max(highest_, *number);
  return *number <= highest_;
}

}  // namespace perdure::admin

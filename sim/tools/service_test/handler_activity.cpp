#include "sim/tools/service_test/handler_activity.h"

#include <algorithm>
#include <utility>

#include "sim/tools/service_test/journal.h"

namespace perdure::sim::service_test {
namespace {

void collect_completions(const wire::Future& future, std::set<std::uint32_t>& ids) {
  ids.insert(future.completions.begin(), future.completions.end());
  for (const wire::Future& nested : future.nested) collect_completions(nested, ids);
}

}  // namespace

void HandlerActivity::open_step(const wire::FrameView& command) {
  const std::uint32_t id = completion_id_of(command);
  if (id == 0) return;
  open_.insert(id);
  if (command.header.type == wire::MessageType::run_command) closures_.insert(id);
}

void HandlerActivity::sent(const wire::FrameView& frame) {
  const wire::MessageType type = frame.header.type;
  awaited_.reset();
  if (wire::is_command(type)) return open_step(frame);
  if (type == wire::MessageType::command_ack && acks_due_ > 0) --acks_due_;
  open_.erase(completion_id_of(frame));
  completed_.insert(completion_id_of(frame));
  closures_.erase(completion_id_of(frame));
}

void HandlerActivity::received(const wire::FrameView& frame) {
  const wire::MessageType type = frame.header.type;
  const auto before = std::exchange(awaited_, std::nullopt);
  if (wire::is_command(type)) {
    open_step(frame);
    if ((frame.header.flags & wire::requested_ack) != 0) ++acks_due_;
  } else if (type == wire::MessageType::propose_run_completion) {
    closures_.erase(completion_id_of(frame));
  } else if (type == wire::MessageType::awaiting_on) {
    const auto message = wire::decode<wire::AwaitingOnMessage>(frame.payload);
    if (message && message->executing_side_effects) return;
    awaited_.emplace();
    if (message) collect_completions(message->awaiting_on, *awaited_);
    // It may have written this before it read the last input.
    if (std::ranges::any_of(*awaited_,
                            [this](std::uint32_t id) { return completed_.contains(id); })) {
      awaited_.reset();
    } else if (before && before != awaited_) {
      has_several_tasks_ = true;
    }
  }
}

// An SDK starts a closure only when the handler awaits it.
Activity HandlerActivity::activity() const {
  const auto executes = [this](std::uint32_t id) { return !awaited_ || awaited_->contains(id); };
  if (std::ranges::any_of(closures_, executes)) return Activity::in_closure;
  if (awaited_ && std::ranges::includes(*awaited_, open_)) return Activity::waiting;
  if (awaited_ || acks_due_ > 0) return Activity::probably_waiting;
  return open_.empty() ? Activity::working : Activity::has_open_steps;
}

}  // namespace perdure::sim::service_test

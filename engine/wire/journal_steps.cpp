#include "engine/wire/journal_steps.h"

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/bytes.h"

namespace perdure::wire {
namespace {

// The fields that all commands of one kind have under the same number.
struct StepHead {
  std::uint32_t callee_id_completion = 0, completion = 0;
  std::string_view name;
  static constexpr auto fields =
      list(field(10, "callee_id_completion", &StepHead::callee_id_completion),
           field(11, "completion", &StepHead::completion), field(12, "name", &StepHead::name));
};
struct StepKey {
  std::string_view key;
  static constexpr auto fields = list(field(1, "key", &StepKey::key));
};
struct EagerKeys {
  StateKeys value;
  static constexpr auto fields = list(field(14, "value", &EagerKeys::value));
};

template <class T>
T decoded_or_empty(const FrameView& frame) {
  return decode<T>(frame.payload).value_or(T());
}

bool is_call(MessageType type) {
  return type == MessageType::call_command || type == MessageType::one_way_call_command;
}

// Follows a journal's reads and writes.
class StateTracker {
 public:
  void read(std::string key, const auto& result) {
    const auto* value = std::get_if<Value>(&result);
    const bool is_known = is_cleared_ || known_.contains(key);
    if (is_needed) needed_.insert(key);
    if (!is_known) known_[key] = value ? std::optional(state_hash(value->content)) : std::nullopt;
  }
  void write(const std::string& key, std::optional<std::uint64_t> hash) {
    if (is_needed) needed_.insert(key);
    known_[key] = hash;
    if (keys_ && hash) keys_->insert(key);
    if (keys_ && !hash) keys_->erase(key);
  }
  void list_keys(const std::vector<std::string>& keys) {
    needs_keys_ |= is_needed;
    if (!keys_) keys_.emplace(keys.begin(), keys.end());
  }
  void clear() {
    needs_keys_ |= is_needed;
    is_cleared_ = true;
    known_.clear();
    keys_.emplace();
  }

  StateUse result() {
    StateUse use{.knows_all_keys = needs_keys_};
    for (const std::string& key : needed_) use.values[key] = known_[key];
    if (!needs_keys_) return use;
    for (const std::string& key : keys_.value()) use.keys += state_hash(key);
    return use;
  }

  bool is_needed = true;  // The current step is before the end.

 private:
  std::map<std::string, std::optional<std::uint64_t>> known_;
  std::set<std::string> needed_;
  std::optional<std::set<std::string>> keys_;
  bool needs_keys_ = false, is_cleared_ = false;
};

}  // namespace

std::uint64_t state_hash(std::string_view key_or_value) { return hash64(key_or_value); }

std::string JournalStep::name() const {
  const MessageType type = command.header.type;
  const std::string_view own = decoded_or_empty<StepHead>(command).name;
  if (!own.empty()) return std::string(own);
  if (type == MessageType::call_command) {
    const auto call = decoded_or_empty<CallCommand>(command);
    if (!call.service_name.empty()) return call.service_name + "/" + call.handler_name;
  }
  const std::string_view kind = name_of(type);
  return std::string(kind.substr(0, kind.rfind("Command")));
}

JournalSteps::JournalSteps(std::string_view frames) {
  std::map<std::uint32_t, std::size_t> by_completion;
  while (const std::optional<FrameView> frame = next_frame(frames)) {
    const auto index = static_cast<std::uint32_t>(frames_.size());
    frames_.push_back(*frame);
    if (is_command(frame->header.type)) {
      const auto head = decoded_or_empty<StepHead>(*frame);
      if (head.completion != 0) by_completion[head.completion] = steps_.size();
      if (is_call(frame->header.type)) by_completion[head.callee_id_completion] = steps_.size();
      steps_.push_back({.index = index, .command = *frame, .completion_id = head.completion});
      continue;
    }
    const auto notification = decoded_or_empty<Notification>(*frame);
    const auto* id = std::get_if<1>(&notification.id);
    if (id == nullptr) continue;
    const auto owner = by_completion.find(*id);
    if (owner == by_completion.end()) continue;
    JournalStep& step = steps_[owner->second];
    (*id == step.completion_id ? step.result_at : step.callee_id_at) = index;
    step.has_failed |= std::holds_alternative<Failure>(notification.result);
  }
}

bool JournalSteps::is_cancel(std::uint32_t index) const {
  if (frames_[index].header.type != MessageType::signal_notification) return false;
  const auto signal = decoded_or_empty<Notification>(frames_[index]);
  return signal.id.index() == 2 && std::get<2>(signal.id) == cancel_signal;
}

std::optional<InvocationId> JournalSteps::callee_of(const JournalStep& step) const {
  if (!step.callee_id_at) return std::nullopt;
  const auto told = decoded_or_empty<Notification>(frames_[*step.callee_id_at]);
  const auto* text = std::get_if<std::string>(&told.result);
  const Result<InvocationId> id = InvocationId::from_text(text != nullptr ? *text : "");
  return id ? std::optional(*id) : std::nullopt;
}

FailurePoint JournalSteps::failure_point(const Failure& outcome) const {
  constexpr std::uint32_t cancelled_code = 409, timeout_code = 408;
  std::optional<std::uint32_t> same, last_failure, output;
  bool is_quoted = false, has_later_step = false;  // of `last_failure`
  for (std::uint32_t index = 0; index < frames_.size(); ++index) {
    const MessageType type = frames_[index].header.type;
    if (type == MessageType::output_command) output = index;
    if (output) continue;
    has_later_step |= is_command(type);
    if (!is_notification(type)) continue;
    if (outcome.code == cancelled_code && is_cancel(index) && !same) return {.index = index};
    const auto notification = decoded_or_empty<Notification>(frames_[index]);
    const auto* failure = std::get_if<Failure>(&notification.result);
    const bool is_timeout = outcome.code == timeout_code && type == MessageType::sleep_completion;
    if (failure == nullptr && !is_cancel(index) && !is_timeout) continue;
    last_failure = index;
    has_later_step = false;
    is_quoted = failure != nullptr && !failure->message.empty() &&
                outcome.message.contains(failure->message);
    if (!same && failure != nullptr && failure->code == outcome.code &&
        failure->message == outcome.message)
      same = index;
  }
  if (!output) return {.index = static_cast<std::uint32_t>(frames_.size())};
  const std::uint32_t index = same.value_or(last_failure.value_or(*output));
  const auto step = std::ranges::find(steps_, index, &JournalStep::result_at);
  return {.index = index,
          .step = step != steps_.end() ? &*step : nullptr,
          .is_guess = !same && last_failure && !is_quoted && has_later_step};
}

StateUse JournalSteps::state_use(std::uint32_t limit) const {
  using enum MessageType;
  StateTracker state;
  for (const JournalStep& step : steps_) {
    state.is_needed = step.index < limit;
    const FrameView& command = step.command;
    const auto key = [&] { return std::string(decoded_or_empty<StepKey>(command).key); };
    const auto result = [&] {
      return decoded_or_empty<Notification>(frames_[*step.result_at]).result;
    };
    switch (command.header.type) {
      case get_eager_state_command:
        state.read(key(), decoded_or_empty<GetEagerStateCommand>(command).result);
        break;
      case get_lazy_state_command:
        if (step.result_at) state.read(key(), result());
        break;
      case get_eager_state_keys_command:
        state.list_keys(decoded_or_empty<EagerKeys>(command).value.keys);
        break;
      case get_lazy_state_keys_command:
        if (const NotificationResult keys = step.result_at ? result() : Void();
            std::holds_alternative<StateKeys>(keys))
          state.list_keys(std::get<StateKeys>(keys).keys);
        break;
      case set_state_command:
        state.write(key(), state_hash(decoded_or_empty<SetStateCommand>(command).value.content));
        break;
      case clear_state_command: state.write(key(), std::nullopt); break;
      case clear_all_state_command: state.clear(); break;
      default: break;
    }
  }
  return state.result();
}

}  // namespace perdure::wire

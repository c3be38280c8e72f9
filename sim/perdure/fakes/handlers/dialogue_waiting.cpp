// What a handler waits for: as a tree where the protocol has trees.
#include <algorithm>

#include "engine/base/match.h"
#include "engine/io/random.h"
#include "sim/perdure/fakes/handlers/dialogue_messages.h"

namespace perdure::sim {

using wire::MessageType;

Result<void> Dialogue::suspend(std::optional<std::uint32_t> completion,
                               std::optional<std::uint32_t> signal) {
  wire::SuspensionMessage message;
  wire::Future future;
  future.combinator = wire::Combinator::first_completed;
  if (completion) future.completions.push_back(*completion);
  if (signal) future.signals.push_back(*signal);
  if (version_ >= 7 && completion.has_value() != signal.has_value()) {
    // Of one thing all combinators say the same.
    wire::Future one = std::exchange(future, {.combinator = future.combinator});
    one.combinator = static_cast<wire::Combinator>(1 + world_.random.below("handler.await", 4));
    future.nested.push_back(std::move(one));
  }
  future.signals.push_back(wire::cancel_signal);
  if (version_ >= 7) {
    message.awaiting_on = std::move(future);
  } else {
    message.waiting_completions = future.completions;
    message.waiting_signals = future.signals;
  }
  TRY_VOID(emit(MessageType::suspension, message));
  TRY_VOID(flush());
  exchange_.finish();
  return over("suspended");
}

void Dialogue::take_frames() {
  std::string_view rest = received_;
  while (const auto frame = wire::next_frame(rest)) receive_live(*frame);
  received_.erase(0, received_.size() - rest.size());
}

// Until this says that it is settled; false ones are asked for anew.
Result<void> Dialogue::await_tree(const wire::Future& tree, const std::function<bool()>& settled) {
  const bool suspends = chance(mischief_.suspend);
  while (true) {
    take_frames();
    if (settled()) return {};
    if (is_cancelled()) return fail(Code::conflict, "cancelled");
    if (version_ >= 7) TRY_VOID(emit(MessageType::awaiting_on, wire::AwaitingOnMessage{tree}));
    TRY_VOID(flush());
    if (input_ended_ || suspends) TRY_VOID(suspend_on(tree));
    if (const auto more = receive(); !more) return over(more.error().detail);
  }
}

// Older protocols know no trees: there any leaf wakes us, and we look again.
Result<void> Dialogue::suspend_on(wire::Future tree) {
  wire::SuspensionMessage message;
  if (version_ >= 7) {
    wire::Future any = {.combinator = wire::Combinator::first_completed};
    any.signals.push_back(wire::cancel_signal);
    any.nested.push_back(std::move(tree));
    message.awaiting_on = std::move(any);
  } else {
    std::erase_if(tree.completions, [this](std::uint32_t id) { return completions_.contains(id); });
    message.waiting_completions = std::move(tree.completions);
    message.waiting_signals = std::move(tree.signals);
    message.waiting_named_signals = std::move(tree.named_signals);
    message.waiting_signals.push_back(wire::cancel_signal);
  }
  TRY_VOID(emit(MessageType::suspension, message));
  TRY_VOID(flush());
  exchange_.finish();
  return over("suspended");
}

Result<void> Dialogue::await_all(std::span<const Awaited> all) {
  wire::Future tree = {.combinator = wire::Combinator::all_completed};
  for (const Awaited& each : all) tree.completions.push_back(each.completion);
  return await_tree(
      tree, [&] { return std::ranges::all_of(all, [&](Awaited each) { return is_there(each); }); });
}

// The first failure ends the wait for all, whatever is missing.
Result<void> Dialogue::await_all_or_failure(std::span<const Awaited> all, const Awakeable& other) {
  wire::Future tree = {.combinator = wire::Combinator::all_succeeded_or_first_failed};
  for (const Awaited& each : all) tree.completions.push_back(each.completion);
  tree.signals.push_back(other.signal);
  return await_tree(tree, [&] {
    return std::ranges::any_of(all, [&](Awaited each) { return has_failed(each); }) ||
           (signals_.contains(other.signal) &&
            std::ranges::all_of(all, [&](Awaited each) { return is_there(each); }));
  });
}

// The first success ends the wait for any, whatever has failed.
Result<void> Dialogue::await_success(std::span<const Awaited> any) {
  wire::Future tree = {.combinator = wire::Combinator::first_succeeded_or_all_failed};
  for (const Awaited& each : any) tree.completions.push_back(each.completion);
  return await_tree(tree, [&] {
    const auto good = [&](Awaited each) { return is_there(each) && !has_failed(each); };
    return std::ranges::any_of(any, good) ||
           std::ranges::all_of(any, [&](Awaited each) { return has_failed(each); });
  });
}

Result<void> Dialogue::await_future(const wire::Future& future) {
  return await_tree(future, [&] {
    bool any_open = false, any_failed = false, any_succeeded = false;
    const auto note = [&](const auto& results, std::uint32_t number) {
      const auto found = results.find(number);
      if (found == results.end()) {
        any_open = true;
      } else {
        (std::holds_alternative<wire::Failure>(found->second) ? any_failed : any_succeeded) = true;
      }
    };
    for (const std::uint32_t number : future.completions) note(completions_, number);
    for (const std::uint32_t number : future.signals) note(signals_, number);
    switch (future.combinator) {
      case wire::Combinator::all_completed: return !any_open;
      case wire::Combinator::first_succeeded_or_all_failed: return any_succeeded || !any_open;
      case wire::Combinator::all_succeeded_or_first_failed: return any_failed || !any_open;
      default: return any_succeeded || any_failed;
    }
  });
}

bool Dialogue::is_there(Awaited awaited) const { return completions_.contains(awaited.completion); }
bool Dialogue::has_failed(Awaited awaited) const {
  return is_there(awaited) &&
         std::holds_alternative<wire::Failure>(completions_.at(awaited.completion));
}

Result<wire::NotificationResult> Dialogue::wait_for(std::optional<std::uint32_t> completion,
                                                    std::optional<std::uint32_t> signal) {
  const bool suspends = chance(mischief_.suspend);
  while (true) {
    take_frames();
    if (completion && completions_.contains(*completion)) return completions_.at(*completion);
    if (signal && signals_.contains(*signal)) return signals_.at(*signal);
    if (is_cancelled()) return fail(Code::conflict, "cancelled");
    TRY_VOID(flush());
    if (input_ended_ || suspends) {
      TRY_VOID(suspend(completion, signal));
    }
    if (const auto more = receive(); !more) return over(more.error().detail);
  }
}

Result<std::string> Dialogue::value_of(const wire::NotificationResult& result) {
  return match(
      result, [](const std::monostate&) -> Result<std::string> { return std::string(); },
      [](const wire::Void&) -> Result<std::string> { return std::string(); },
      [](const wire::Value& value) -> Result<std::string> { return value.content; },
      [](const wire::Failure& failure) -> Result<std::string> {
        return fail(Code::conflict, fmt::format("{} {}", failure.code, failure.message));
      },
      [](const std::string& invocation) -> Result<std::string> { return invocation; },
      [](const wire::StateKeys&) -> Result<std::string> { return std::string(); });
}

}  // namespace perdure::sim

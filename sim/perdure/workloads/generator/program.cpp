#include "sim/perdure/workloads/generator/program.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <vector>

#include "engine/io/clock.h"
#include "engine/io/fibers.h"
#include "sim/perdure/fakes/handlers/dialogue_messages.h"

namespace perdure::sim::generator {
namespace {

using wire::Combinator;
using wire::MessageType;

// A step fails with `conflict` if the invocation is cancelled, and with `cancelled` if the attempt
// is over. The failure of a callee ends the program only with `must_succeed`.
class Program {
 public:
  Program(io::World& world, Dialogue& dialogue, const DeclaredHandler& declared, Audit& audit,
          ErrorCounts& errors)
      : world_(world), dialogue_(dialogue), declared_(declared), audit_(audit), errors_(errors) {}

  Result<void> run() {
    // The output has the id, so a restart cannot repeat an output that it has inherited.
    if (dialogue_.has_stored_output() && audit_.is_restart(dialogue_.start()))
      return dialogue_.end_without_output();
    const std::string& id = dialogue_.start().debug_id;
    for (const Step& step : declared_.handler.step()) {
      if (step.kind() == Step::FAIL) return dialogue_.output_failure(terminal_error_status, id);
      Result<void> done = take(step);
      if (has_failed_) return dialogue_.output_failure(terminal_error_status, id);
      if (!done && done.error().code == Code::conflict) {
        return dialogue_.output_failure(409, "cancelled");
      }
      if (!done) return done;
      ++step_number_;
    }
    return dialogue_.output(payload(id, declared_.handler.result_bytes()));
  }

 private:
  Result<void> take(const Step& step) {
    switch (step.kind()) {
      case Step::RUN: return run_closure(step);
      case Step::SLEEP: return sleep(step);
      case Step::ERROR: return fail_twice(step);
      case Step::FAIL_ONCE: return fail_once();
      case Step::GET: return get(step.name());
      case Step::KEYS: return list_keys();
      case Step::SET: return dialogue_.set(step.name(), value_of(step));
      case Step::CLEAR: return dialogue_.clear(step.name());
      case Step::CLEAR_ALL: return dialogue_.clear_all();
      case Step::AWAIT_PROMISE: return await_promise(step);
      case Step::PEEK_PROMISE: return ignore_value(dialogue_.peek_promise(step.name()));
      case Step::RESOLVE_PROMISE:
        return ignore_value(
            dialogue_.complete_promise(step.name(), step.rejects() ? "!" : value_of(step)));
      case Step::AWAIT_SIGNAL:
        return await_with_timeout(
            {.signals = {wire::first_awakeable_signal}, .named_signals = {step.name()}}, step);
      case Step::CALL: return call(step);
      case Step::SEND: return send(step);
      case Step::ATTACH: return attach(step, MessageType::attach_invocation_command);
      case Step::GET_OUTPUT: return attach(step, MessageType::get_invocation_output_command);
      case Step::CANCEL:
      case Step::SIGNAL: return signal(step);
      case Step::AWAIT_ANY: return await_pending(Combinator::first_completed);
      case Step::AWAIT_ALL: return await_pending(Combinator::all_completed);
      case Step::AWAIT_ANY_SUCCESS: return await_pending(Combinator::first_succeeded_or_all_failed);
      case Step::AWAIT_ALL_OR_FAILURE:
        return await_pending(Combinator::all_succeeded_or_first_failed);
      default: UNREACHABLE();
    }
  }

  template <class Value>
  static Result<void> ignore_value(const Result<Value>& result) {
    // A run or a promise whose result is a failure does not end the program.
    if (result || (result.error().code == Code::conflict && result.error().detail != "cancelled"))
      return {};
    return std::unexpected(result.error());
  }

  // "r7.2" is the value of the third step in the invocation whose input is "r7".
  std::string value_of(const Step& step) const {
    return payload(fmt::format("{}.{}", label_of(dialogue_.input()), step_number_), step.bytes());
  }

  Result<void> run_closure(const Step& step) {
    return ignore_value(dialogue_.run("run", [&] {
      (void)world_.fibers.sleep_until(world_.fibers.now() + std::chrono::milliseconds(step.ms()));
      return payload(step.rejects() ? "!" : dialogue_.drawn(), step.bytes());
    }));
  }

  Result<void> fail_twice(const Step& step) {
    if (++errors_[{dialogue_.start().debug_id, step_number_}] > 2) return {};
    std::optional<Duration> delay;
    if (step.ms() > 0) delay = std::chrono::milliseconds(step.ms());
    return dialogue_.give_up("the program has an ERROR step", delay);
  }

  Result<void> fail_once() {
    return end_on_failure(dialogue_.run("once", [this] {
      return ++errors_[{dialogue_.start().debug_id, step_number_}] == 1 ? "!" : "repaired";
    }));
  }

  Result<void> end_on_failure(const Result<std::string>& result) {
    has_failed_ = !result && ignore_value(result);
    return ignore_value(result);
  }

  Result<void> get(const std::string& key) {
    TRY(value, dialogue_.get(key));
    audit_.check_read(declared_, dialogue_.start(), dialogue_.input(), [&](const auto& state) {
      return state.contains(key) ? value == state.at(key) : !value;
    });
    return {};
  }

  Result<void> list_keys() {
    TRY(keys, dialogue_.keys());
    audit_.check_read(declared_, dialogue_.start(), dialogue_.input(), [&](const auto& state) {
      return std::ranges::equal(keys, std::views::keys(state));
    });
    return {};
  }

  // --- waiting ---

  Result<void> await_or_defer(const Step& step, std::uint32_t completion) {
    if (!step.async()) return dialogue_.await_future({.completions = {completion}});
    pending_.push_back(completion);
    return {};
  }

  Result<void> await_pending(Combinator combinator) {
    if (pending_.empty()) return {};
    return dialogue_.await_future(
        {.completions = std::exchange(pending_, {}), .combinator = combinator});
  }

  Result<void> await_with_timeout(wire::Future future, const Step& step) {
    TRY(timeout, dialogue_.begin_sleep(std::chrono::milliseconds(step.ms())));
    future.completions.push_back(timeout.completion);
    return dialogue_.await_future(future);
  }

  Result<void> sleep(const Step& step) {
    TRY(timer, dialogue_.begin_sleep(std::chrono::milliseconds(step.ms())));
    return await_or_defer(step, timer.completion);
  }

  Result<void> await_promise(const Step& step) {
    const wire::PromiseCommand command = {step.name(), dialogue_.new_completion()};
    TRY_VOID(dialogue_.command("promise", MessageType::get_promise_command, command));
    return await_with_timeout({.completions = {command.result_completion_id}}, step);
  }

  // --- other invocations ---

  template <class Call>
  Call call_of(const Step& step) {
    const text::Target& target = step.target();
    callee_target_ = &target;
    callee_ = {dialogue_.new_completion()};
    Call call = {.service_name = target.service(),
                 .handler_name = target.handler(),
                 .parameter = value_of(step),
                 .headers = {{"x-step", std::to_string(step_number_)}},
                 .key = target.key(),
                 .invocation_id_notification_idx = callee_.completion};
    if (!target.idempotency_key().empty()) call.idempotency_key = target.idempotency_key();
    if (!target.label().empty()) call.headers.push_back({"x-perdure-label", target.label()});
    if (dialogue_.version() < 7) return call;
    if (!target.scope().empty()) call.scope = target.scope();
    if (!target.limit_key().empty()) call.limit_key = target.limit_key();
    return call;
  }

  Result<void> call(const Step& step) {
    auto command = call_of<wire::CallCommand>(step);
    command.result_completion_id = dialogue_.new_completion();
    TRY_VOID(dialogue_.command("call", MessageType::call_command, command));
    TRY_VOID(await_or_defer(step, command.result_completion_id));
    if (step.async() || !step.must_succeed()) return {};
    return end_on_failure(dialogue_.await({command.result_completion_id}));
  }

  Result<void> send(const Step& step) {
    auto command = call_of<wire::OneWayCallCommand>(step);
    if (step.ms() == 0) {
      return ignore_value(dialogue_.command("send", MessageType::one_way_call_command, command));
    }
    return dialogue_.send_command_later(std::move(command), std::chrono::milliseconds(step.ms()));
  }

  void name_callee(wire::AttachCommand& command) const {
    const text::Target& target = *callee_target_;
    const auto unless_empty = [](const std::string& text) {
      return text.empty() ? std::nullopt : std::optional(text);
    };
    const auto scope = dialogue_.version() < 7 ? std::nullopt : unless_empty(target.scope());
    if (audit_.handler_of(target).is_workflow_run()) {
      command.target = wire::WorkflowTarget{target.service(), target.key(), scope};
    } else if (!target.idempotency_key().empty()) {
      command.target =
          wire::IdempotentRequestTarget{target.service(), unless_empty(target.key()),
                                        target.handler(), target.idempotency_key(), scope};
    }
  }

  Result<void> attach(const Step& step, MessageType type) {
    TRY(callee, dialogue_.await(callee_));
    wire::AttachCommand command = {callee, dialogue_.new_completion()};
    if (step.by_name()) name_callee(command);
    TRY_VOID(dialogue_.command("attach", type, command));
    return await_or_defer(step, command.result_completion_id);
  }

  Result<void> signal(const Step& step) {
    TRY(callee, dialogue_.await(callee_));
    if (step.kind() == Step::CANCEL) return dialogue_.cancel(callee);
    return step.rejects()
               ? send_signal(step, callee, wire::Failure{.code = 500, .message = value_of(step)})
               : send_signal(step, callee, wire::Value{value_of(step)});
  }

  template <class Value>
  Result<void> send_signal(const Step& step, const std::string& callee, const Value& value) {
    if (!step.name().empty()) {
      return ignore_value(dialogue_.command("signal", MessageType::send_signal_command,
                                            wire::SendSignalCommand{callee, step.name(), value}));
    }
    const wire::AwakeableId awakeable = {wire::InvocationId::from_text(callee).value(),
                                         wire::first_awakeable_signal};
    return dialogue_.complete_awakeable(awakeable.text(), value);
  }

  io::World& world_;
  Dialogue& dialogue_;
  const DeclaredHandler& declared_;
  Audit& audit_;
  ErrorCounts& errors_;
  int step_number_ = 0;
  bool has_failed_ = false;
  const text::Target* callee_target_ = nullptr;
  Dialogue::Awaited callee_ = {};       // has the id of the last one
  std::vector<std::uint32_t> pending_;  // the completions of asynchronous steps
};

}  // namespace

void run_program(io::World& world, Dialogue& dialogue, const DeclaredHandler& declared,
                 Audit& audit, ErrorCounts& errors) {
  (void)Program(world, dialogue, declared, audit, errors).run();
}

}  // namespace perdure::sim::generator

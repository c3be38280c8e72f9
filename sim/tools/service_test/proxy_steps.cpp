// The part of Proxy that records what handlers do, and reports their failures.
#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "engine/base/match.h"
#include "sim/tools/service_test/journal.h"
#include "sim/tools/service_test/proxy.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

using wire::MessageType;

std::string stack_lines(std::string_view stack, std::string_view message) {
  constexpr std::size_t lines_max = 3;
  std::vector<std::string_view> lines;
  const bool innermost_last = stack.contains("most recent call last");  // Python
  const std::size_t go_panic = stack.find("\npanic(");  // Go's trace begins in the SDK's recovery
  const bool is_go = go_panic != std::string_view::npos;
  if (is_go) stack.remove_prefix(go_panic);
  while (!stack.empty()) {
    const std::size_t end = std::min(stack.find('\n'), stack.size());
    std::string_view line = stack.substr(0, end);
    stack.remove_prefix(std::min(end + 1, stack.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    const bool wanted = innermost_last ? line.starts_with("File ")
                        : is_go        ? line.contains(".go:") && !line.contains("runtime/")
                                       : !line.contains(message);
    if (wanted && !line.empty()) lines.push_back(line);
  }
  if (innermost_last) std::ranges::reverse(lines);
  lines.resize(std::min(lines.size(), lines_max));
  std::string text;
  for (const std::string_view line : lines) text += "\n    " + printable(line, 160);
  return text;
}

}  // namespace

void Proxy::note_start(Attempt& attempt) {
  const Invocation& invocation = attempt.invocation;
  attempt.progress.began_before_upgrade = !upgraded_;
  const auto input = wire::decode<wire::InputCommand>(frames_in(attempt.journal).front().payload);
  const std::string& argument = input->value.content;
  parts_.timeline.add(
      EventKind::step, &invocation,
      fmt::format("starts{}{}{}", argument.empty() ? "" : " with ", printable(argument, 70),
                  invocation.caller ? ", called by " + invocation.caller->name() : ""));
}

void Proxy::note_input(Attempt& attempt, std::string_view frames) {
  for (const wire::FrameView& frame : frames_in(frames)) {
    const MessageType type = frame.header.type;
    const bool is_sleep = type == MessageType::sleep_completion;
    const bool is_run =
        type == MessageType::run_completion || type == MessageType::propose_run_completion_ack;
    if (!(is_sleep || is_run) || !attempt.progress.ended.insert(completion_id_of(frame)).second)
      continue;
    attempt.request.ticks_clock |= is_sleep;
    if (!is_run) continue;
    // Only now is the result stored, so that no fault can repeat the closure.
    attempt.progress.closure_time = {};
    attempt.progress.was_aborted = false;
  }
  const auto cancels = [](const wire::FrameView& frame) {
    if (frame.header.type != MessageType::signal_notification) return false;
    const auto signal = wire::decode<wire::Notification>(frame.payload);
    return signal && signal->id.index() == 2 && std::get<2>(signal->id) == wire::cancel_signal;
  };
  if (attempt.progress.cancelled || std::ranges::none_of(frames_in(frames), cancels)) return;
  attempt.progress.cancelled = true;
  parts_.timeline.add(EventKind::cancellation, &attempt.invocation, "is cancelled");
}

void Proxy::note_frame(Attempt& attempt, const wire::FrameView& frame, bool delivered) {
  const MessageType type = frame.header.type;
  Progress& progress = attempt.progress;
  if (type == MessageType::propose_run_completion) {
    const auto run = wire::decode<wire::ProposeRunCompletionMessage>(frame.payload);
    if (!run) return;
    const std::uint32_t times = ++progress.runs[run->result_completion_id];
    const std::string step = step_of(attempt.invocation, run->result_completion_id);
    const auto* value = std::get_if<std::string>(&run->result);
    const std::string result = value == nullptr ? " and throws a terminal error"
                               : value->empty() ? ""
                                                : " and returns " + printable(*value, 50);
    if (times > 1) parts_.universe.recorder.count(repeat_mark, 1);
    if (faults_) disturbed_[attempt.invocation.handler() + ": " + step] |= times > 1;
    attempt.slow_for = {};
    parts_.timeline.add(times > 1 ? EventKind::repeat : EventKind::change, &attempt.invocation,
                        step + (times > 1 ? " executes again" : " executes") + result);
    return;
  }
  if (delivered && (wire::is_command(type) || type == MessageType::suspension)) {
    progress.retries.progressed();
    if (!progress.killed) progress.last_error.clear();
  }
  if (!wire::is_command(type)) return;
  std::string step = printable(describe_command(frame), 90);
  if (const std::uint32_t id = completion_id_of(frame); id != 0) progress.steps[id] = step;
  attempt.sleeps_long = false;
  if (!delivered || type == MessageType::run_command) return;
  note_step(attempt, frame);
  if (type == MessageType::sleep_command) {
    const auto sleep = wire::decode<wire::SleepCommand>(frame.payload);
    const WallTime wake_up{std::chrono::milliseconds(sleep ? sleep->wake_up_time : 0)};
    if (sleep) step += " for " + time_text(wake_up - parts_.timeline.now());
    attempt.sleeps_long = wake_up - parts_.timeline.now() > options_.inactivity;
  }
  const bool changes = type == MessageType::set_state_command ||
                       type == MessageType::clear_state_command ||
                       type == MessageType::clear_all_state_command;
  parts_.timeline.add(changes ? EventKind::change : EventKind::step, &attempt.invocation,
                      std::move(step));
}

void Proxy::note_step(Attempt& attempt, const wire::FrameView& command) {
  const MessageType type = command.header.type;
  std::string wait;
  if (type == MessageType::sleep_command || type == MessageType::get_promise_command) {
    wait = describe_command(command);
  } else if (type == MessageType::call_command) {
    const auto call = wire::decode<wire::CallCommand>(command.payload);
    if (call) wait = fmt::format("call {}/{}", call->service_name, call->handler_name);
  }
  if (wait.empty() || !faults_) return;
  wait = attempt.invocation.handler() + ": " + printable(wait, 90);
  disturbed_.emplace(wait, false);
  attempt.progress.waits.insert(std::move(wait));
}

std::map<std::string, std::string> Proxy::unnoticed_failures() const {
  std::map<std::string, std::string> sentences;
  for (const auto& [number, progress] : progress_) {
    const Invocation& invocation = parts_.invocations.all().at(number - 1);
    const bool has_caller =
        progress.was_awaited || (invocation.from_client && !sent_.contains(invocation.id));
    const bool is_unnoticed = progress.killed ? !has_caller : !invocation.ended;
    if (progress.last_error.empty() || !is_unnoticed) continue;
    sentences.emplace(
        invocation.handler(),
        fmt::format("{} {} after {}: {}", invocation.name(),
                    progress.killed ? "was killed" : "was still failing when the test ended,",
                    counted(progress.errors, "attempt"), progress.last_error));
  }
  return sentences;
}

// Without `error`, the second version lacks the handler. After an upgrade the run goes on, so that
// it can report every invocation that is affected.
void Proxy::handle_mismatch(Attempt& attempt, const std::optional<wire::ErrorMessage>& error) {
  const Invocation& invocation = attempt.invocation;
  const auto explain = [&]() -> std::string {
    if (!error) return "\n  the new version has no handler " + invocation.handler();
    return explain_mismatch(
        attempt.journal, *error, [&](std::string_view frames, std::uint32_t entries) {
          return parts_.responses.respond(first_request(attempt, frames, entries));
        });
  };
  if (!error || (is_upgraded(invocation) && attempt.progress.began_before_upgrade)) {
    if (unreplayable_.empty()) first_unreplayable_ = explain();
    unreplayable_.push_back(&invocation);
    attempt.progress.held_until = WallTime::max();
    return;
  }
  parts_.timeline.report(
      {.check = "journal-mismatch",
       .subject = invocation.handler(),
       .detail = invocation.name() + " is not deterministic: its replay differs from its journal" +
                 explain() +
                 "\nUse the context for time, randomness and concurrency, and take outside data "
                 "only from the results of runs."},
      {&invocation});
}

bool Proxy::report_upgrade_mismatches() {
  constexpr std::size_t listed_max = 4;
  if (unreplayable_.empty()) return false;
  const Invocation& first = *unreplayable_.front();
  std::string detail = "the new version cannot replay " + first.name() + first_unreplayable_;
  std::map<std::string, std::vector<const Invocation*>> others;
  for (const Invocation* other : unreplayable_) {
    if (other != &first) others[other->handler()].push_back(other);
  }
  std::size_t listed = 0;
  for (const auto& [handler, list] : others) {
    if (++listed > listed_max) break;
    detail += "\nIt also cannot replay " + list.front()->name();
    if (list.size() > 1) detail += fmt::format(" and {} more of {}", list.size() - 1, handler);
  }
  if (others.size() > listed_max) {
    detail += ", and invocations of " + counted(others.size() - listed_max, "more handler");
  }
  parts_.timeline.report(
      {.check = "upgrade-mismatch", .subject = first.handler(), .detail = std::move(detail)},
      {&first});
  return true;
}

// What a server does at the end of a policy that kills, in messages of every protocol version.
std::string Proxy::frames_of_kill(std::string_view journal, const wire::Failure& failure) {
  std::string frames;
  const bool has_output = std::ranges::any_of(frames_in(journal), [](const wire::FrameView& frame) {
    return frame.header.type == MessageType::output_command;
  });
  if (!has_output) {
    wire::put_message(frames, MessageType::output_command, wire::OutputCommand{.result = failure});
  }
  wire::put_frame(frames, MessageType::end, "");
  return frames;
}

// The cluster retries at once and without end. held_until() then stands in for the backoff.
std::string Proxy::handle_error(Attempt& attempt, const wire::ErrorMessage& error) {
  const Invocation& invocation = attempt.invocation;
  Progress& progress = attempt.progress;
  std::string frames;
  wire::put_message(frames, MessageType::error,
                    wire::ErrorMessage{.code = error.code, .message = error.message});
  // This is how a handler without replay responds to the end of its request.
  if (error.message.starts_with("The attempt was shut down with no call pending")) return frames;
  const invoker::RetryDecision decision = progress.retries.failed(
      error, parts_.services.options_of(invocation.target, parts_.workload.retries));
  progress.last_error =
      printable(error.message, 300) + stack_lines(error.stacktrace, error.message);
  progress.errors = progress.retries.errors();
  progress.was_awaited = !invocation.waiters.empty();
  progress.closure_time = {};
  const std::string where = error.related_command_name.value_or("").empty()
                                ? ""
                                : " in \"" + printable(*error.related_command_name, 50) + "\"";
  if (progress.retries.errors() == 1) {
    parts_.timeline.add(EventKind::change, &invocation,
                        fmt::format("fails{}: {}", where, printable(error.message, 80)));
  }
  match(
      decision,
      [&](const invoker::RetryAfter& retry) {
        progress.held_until = parts_.timeline.now() + retry.delay;
      },
      [&](const invoker::FailNow&) {
        progress.killed = wire::Failure{.code = error.code, .message = error.message};
        parts_.timeline.add(EventKind::change, &invocation, "is killed by its retry policy");
        frames = frames_of_kill(attempt.journal, *progress.killed);
      },
      [&](const invoker::PauseNow&) {
        parts_.timeline.report(
            {.check = "fails-forever",
             .subject = invocation.handler(),
             .detail = fmt::format(
                 "{} failed {} in a row{}, and will not finish by itself\n  {}{}\n"
                 "Throw a terminal error if no retry can help, or limit the retries of the run.",
                 invocation.name(), counted(progress.retries.errors(), "attempt"), where,
                 printable(error.message, 300), stack_lines(error.stacktrace, error.message))},
            {&invocation});
      });
  return frames;
}

// The server rejects some steps itself, such as a call to a handler that does not exist.
void Proxy::see_failed_attempt(const TraceEvent& event) {
  constexpr std::string_view codes = "RT0003 RT0012 RT0017 RT0018 RT0020 RT0024 RT0025";
  const std::string_view code = event.text("code");
  if (code.empty() || !codes.contains(code)) return;
  const auto id = wire::InvocationId::from_text(event.text("invocation"));
  const Invocation* const invocation = id ? parts_.invocations.find(*id) : nullptr;
  if (invocation == nullptr) return;
  const std::uint32_t rejections_max = code == "RT0003" ? 3 : 70;  // a message is too large
  if (++progress_[invocation->number].rejections < rejections_max) return;
  parts_.timeline.report(
      {.check = "fails-forever",
       .subject = invocation->handler(),
       .detail = fmt::format("the server rejects a step of {} in every attempt\n  {}: {}",
                             invocation->name(), code, printable(event.text("why"), 300))},
      {invocation});
}

std::optional<WallTime> Proxy::held_until(const Invocation& invocation) const {
  const auto found = progress_.find(invocation.number);
  if (found == progress_.end() || found->second.held_until <= parts_.timeline.now()) {
    return std::nullopt;
  }
  return found->second.held_until;
}

std::string Proxy::step_of(const Invocation& invocation, std::uint32_t completion_id) const {
  const auto progress = progress_.find(invocation.number);
  if (progress == progress_.end()) return "";
  const auto step = progress->second.steps.find(completion_id);
  return step == progress->second.steps.end() ? "" : step->second;
}

}  // namespace perdure::sim::service_test

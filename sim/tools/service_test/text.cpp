#include "sim/tools/service_test/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "engine/wire/json.h"
#include "engine/wire/time_text.h"

namespace perdure::sim::service_test {
namespace {

// The proxy has only checked the framing, so a payload may be malformed. It then reads as empty.
template <wire::Message T>
T payload_of(const wire::FrameView& frame) {
  return wire::decode<T>(frame.payload).value_or(T());
}

std::string with_name(std::string_view what, const std::string& name) {
  return name.empty() ? std::string(what) : fmt::format("{} \"{}\"", what, name);
}

template <class Outcome>
std::string outcome_text(const Outcome& outcome) {
  if (const auto* value = std::get_if<wire::Value>(&outcome)) return value->content;
  const auto* failure = std::get_if<wire::Failure>(&outcome);
  return failure ? fmt::format("terminal error {}: {}", failure->code, failure->message) : "";
}

template <class Call>
std::string call_text(std::string_view verb, const Call& call) {
  std::string text =
      fmt::format("{} {}/{}{}{}({})", with_name(verb, call.name), call.service_name, call.key,
                  call.key.empty() ? "" : "/", call.handler_name, call.parameter);
  if (call.idempotency_key) text += ", idempotency key " + *call.idempotency_key;
  for (const wire::KeyValue& header : call.headers) text += ", " + header.key + ": " + header.value;
  return text;
}

}  // namespace

std::string printable(std::string_view text, std::size_t bytes_max) {
  std::size_t end = std::min(text.size(), bytes_max);
  const auto continues = [&](std::size_t at) { return (text[at] & 0xC0) == 0x80; };
  while (end > 0 && end < text.size() && continues(end)) --end;
  std::string line = wire::utf8_text(std::string(text.substr(0, end)));
  for (char& c : line) {
    if (static_cast<unsigned char>(c) < 0x20 || c == 0x7F) c = ' ';
  }
  return end < text.size() ? line + "…" : line;
}

std::string counted(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string time_text(std::chrono::milliseconds time) {
  if (time >= std::chrono::minutes(1)) {
    return wire::duration_text(std::chrono::floor<std::chrono::seconds>(time));
  }
  return fmt::format("{:.3f}s", static_cast<double>(time.count()) / 1000);
}

std::string describe_command(const wire::FrameView& command) {
  using enum wire::MessageType;
  const auto promise = [&] { return payload_of<wire::PromiseCommand>(command).key; };
  switch (command.header.type) {
    case input_command: return "input " + payload_of<wire::InputCommand>(command).value.content;
    case output_command: {
      const auto output = payload_of<wire::OutputCommand>(command);
      const bool throws = std::holds_alternative<wire::Failure>(output.result);
      const std::string result = outcome_text(output.result);
      return result.empty() ? "return" : (throws ? "throw " : "return ") + result;
    }
    case get_lazy_state_command:
      return with_name("get", payload_of<wire::GetLazyStateCommand>(command).key);
    case get_eager_state_command: {
      const auto get = payload_of<wire::GetEagerStateCommand>(command);
      const auto* value = std::get_if<wire::Value>(&get.result);
      return fmt::format("get \"{}\": {}", get.key, value ? value->content : "not set");
    }
    case set_state_command: {
      const auto set = payload_of<wire::SetStateCommand>(command);
      return fmt::format("set \"{}\" = {}", set.key, set.value.content);
    }
    case clear_state_command:
      return with_name("clear", payload_of<wire::ClearStateCommand>(command).key);
    case clear_all_state_command: return "clear all state";
    case get_lazy_state_keys_command:
    case get_eager_state_keys_command: return "get the state keys";
    case get_promise_command: return with_name("await promise", promise());
    case peek_promise_command: return with_name("peek at promise", promise());
    case complete_promise_command: {
      const auto complete = payload_of<wire::CompletePromiseCommand>(command);
      return fmt::format("complete promise \"{}\" with {}", complete.key,
                         outcome_text(complete.completion));
    }
    case sleep_command: return with_name("sleep", payload_of<wire::SleepCommand>(command).name);
    case call_command: return call_text("call", payload_of<wire::CallCommand>(command));
    case one_way_call_command:
      return call_text("send", payload_of<wire::OneWayCallCommand>(command));
    case send_signal_command: {
      const auto signal = payload_of<wire::SendSignalCommand>(command);
      if (const auto* name = std::get_if<std::string>(&signal.signal)) {
        return fmt::format("signal \"{}\" to {} with {}", *name, signal.target_invocation_id,
                           outcome_text(signal.result));
      }
      return "cancel " + signal.target_invocation_id;
    }
    case run_command: return with_name("run", payload_of<wire::CompletableCommand>(command).name);
    case attach_invocation_command: return "attach to an invocation";
    case get_invocation_output_command: return "get the output of an invocation";
    case complete_awakeable_command: {
      const auto complete = payload_of<wire::CompleteAwakeableCommand>(command);
      return fmt::format("complete awakeable {} with {}", complete.awakeable_id,
                         outcome_text(complete.result));
    }
    default: return std::string(wire::name_of(command.header.type));
  }
}

std::pair<std::string, std::string> around_difference(std::string_view a, std::string_view b) {
  constexpr std::size_t width = 100, head = 40, context = 20;
  const auto common = static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
  const auto shorten = [&](std::string_view text) {
    if (common <= width - context) return printable(text, width);
    return printable(text, head) + printable(text.substr(common - context), width - head);
  };
  return {shorten(a), shorten(b)};
}

std::string shell_quoted(const std::string& word) {
  if (word.find_first_of(" \t\n'\"\\$&;|<>()*?#`~{}[]!") == std::string::npos) return word;
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return quoted + "'";
}

}  // namespace perdure::sim::service_test

#include "sim/tools/service_test/journal.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

// The field that notifications, the results of closures and their acks share.
struct CompletedStep {
  std::uint32_t id = 0;
  static constexpr auto fields = wire::list(wire::field(1, "id", &CompletedStep::id));
};

struct JournalStep {
  std::string text;
  std::uint32_t entries_before = 0;
  std::size_t bytes_before = 0;
};

std::vector<JournalStep> steps_in(std::string_view journal) {
  std::vector<JournalStep> steps;
  JournalStep next;
  for (const wire::FrameView& frame : frames_in(journal)) {
    if (wire::is_command(frame.header.type)) {
      steps.push_back(next);
      steps.back().text = describe_command(frame);
    }
    ++next.entries_before;
    next.bytes_before += wire::frame_header_bytes + frame.payload.size();
  }
  return steps;
}

// Nothing if the attempt failed, as it does when the handler leaves the journal even earlier.
std::optional<std::string> first_step_of(std::string_view response) {
  for (const wire::FrameView& frame : frames_in(response)) {
    if (wire::is_command(frame.header.type)) return describe_command(frame);
    if (frame.header.type == wire::MessageType::suspension) return "wait for an earlier step";
  }
  return std::nullopt;
}

}  // namespace

std::vector<wire::FrameView> frames_in(std::string_view bytes) {
  std::vector<wire::FrameView> frames;
  while (const auto frame = wire::next_frame(bytes)) frames.push_back(*frame);
  return frames;
}

std::uint32_t completion_id_of(const wire::FrameView& frame) {
  const wire::MessageType type = frame.header.type;
  if (wire::is_command(type)) {
    const auto command = wire::decode<wire::CompletableCommand>(frame.payload);
    return command ? command->result_completion_id : 0;
  }
  const bool completes = wire::is_notification(type) ||
                         type == wire::MessageType::propose_run_completion ||
                         type == wire::MessageType::propose_run_completion_ack;
  return completes ? wire::decode<CompletedStep>(frame.payload).value_or(CompletedStep()).id : 0;
}

bool ends_attempt(wire::MessageType type) {
  using enum wire::MessageType;
  return type == end || type == suspension || type == error;
}

std::optional<wire::ErrorMessage> final_error(std::string_view frames) {
  const std::vector<wire::FrameView> all = frames_in(frames);
  if (all.empty() || all.back().header.type != wire::MessageType::error) return std::nullopt;
  return wire::decode<wire::ErrorMessage>(all.back().payload)
      .value_or(wire::ErrorMessage{.code = 500, .message = "the SDK's error message is malformed"});
}

// The first lines of the SDK's message are the same for every mismatch.
std::string sdk_lines(std::string_view message) {
  constexpr std::size_t lines_max = 3;
  std::vector<std::string_view> lines;
  while (!message.empty()) {
    const std::size_t end = std::min(message.find('\n'), message.size());
    const std::string_view line = message.substr(0, end);
    if (!line.empty() && !line.starts_with("This typically")) lines.push_back(line);
    message.remove_prefix(std::min(end + 1, message.size()));
  }
  if (lines.size() > 1 && lines.front().starts_with("Found a mismatch")) lines.erase(lines.begin());
  lines.resize(std::min(lines.size(), lines_max));
  std::string text;
  for (const std::string_view line : lines) text += "\n  the SDK says     " + printable(line, 200);
  return text;
}

std::string explain_mismatch(std::string_view journal, const wire::ErrorMessage& error,
                             const RunPrefix& run_prefix) {
  constexpr std::size_t steps_before = 2;
  constexpr int tries = 12;  // a handler that tosses a coin may agree with its journal a few times
  const std::vector<JournalStep> steps = steps_in(journal);
  const std::size_t named = error.related_command_index.value_or(0);
  const bool located = named > 0 && named < steps.size();
  const std::size_t at = located ? named : steps.size();
  std::string text;
  for (std::size_t i = at - std::min(at, steps_before); i < at; ++i) {
    text += fmt::format("\n  step {:<3} {:<7} {}", i, located ? "both" : "journal",
                        printable(steps[i].text, 100));
  }
  if (!located) return text + sdk_lines(error.message);
  const JournalStep& stored = steps[at];
  for (int tried = 0; tried < tries; ++tried) {
    const auto response = run_prefix(journal.substr(0, stored.bytes_before), stored.entries_before);
    if (!response) break;
    const std::optional<std::string> replayed = first_step_of(*response);
    if (!replayed || *replayed == stored.text) continue;
    const auto [before, now] = around_difference(stored.text, *replayed);
    return text +
           fmt::format("\n  step {0:<3} journal {1}\n  step {0:<3} replay  {2}", at, before, now);
  }
  return text + fmt::format("\n  step {:<3} journal {}", at, printable(stored.text, 100)) +
         sdk_lines(error.message);
}

}  // namespace perdure::sim::service_test

#include "engine/invoker/failure.h"

#include <utility>

#include "engine/invoker/refusal_text.h"

namespace perdure::invoker {
namespace {

constexpr std::size_t kept_text_bytes = 4096;

// Its beginning, up to the border of a character; the memory of the rest is given back.
void shorten_text(std::string& text) {
  if (text.size() <= kept_text_bytes) return;
  std::size_t end = kept_text_bytes;
  const auto in_character = [&] { return (static_cast<unsigned char>(text[end]) & 0xC0) == 0x80; };
  while (end > kept_text_bytes - 3 && in_character()) --end;
  text = text.substr(0, end);
}

std::string_view phrase_of(std::uint32_t code) {
  switch (code) {
    case 400: return " Bad request";
    case 404: return " Not found";
    case 409: return " Aborted";
    case 410: return " Gone";
    case 415: return " Unsupported media type";
    case 470: return " Not ready";
    case 500: return " Internal";
    case journal_mismatch: return " Journal mismatch";
    case protocol_violation: return " Protocol violation";
    case 572: return " Awaiting two async results";
    case 573: return " Unsupported feature";
    default: return "";
  }
}

}  // namespace

std::string AttemptFailure::text() const {
  std::string text = "[" + std::to_string(code);
  text.append(phrase_of(code)).append("] ").append(message);
  if (!stacktrace.empty()) text.append("\n").append(stacktrace);
  return text;
}

void AttemptFailure::shorten() {
  shorten_text(message);
  shorten_text(stacktrace);
  if (command_name) shorten_text(*command_name);
}

wire::AttemptError AttemptFailure::as_error() const {
  return {.code = code,
          .message = message,
          .stacktrace = stacktrace,
          .restate_code = restate_code,
          .command_index = command_index,
          .command_name = command_name,
          .command_type = command_type};
}

bool AttemptFailure::repeats(const AttemptFailure& earlier) const {
  return code == earlier.code &&
         without_refusal_text(message) == without_refusal_text(earlier.message) &&
         command_index == earlier.command_index && command_name == earlier.command_name &&
         command_type == earlier.command_type;
}

AttemptFailure violation(std::string message) {
  return {.code = protocol_violation, .restate_code = "RT0012", .message = std::move(message)};
}

AttemptFailure failure(std::string restate_code, std::string message) {
  return {.restate_code = std::move(restate_code), .message = std::move(message)};
}

AttemptFailure uncounted(std::string restate_code, std::string message) {
  AttemptFailure made = failure(std::move(restate_code), std::move(message));
  made.counted = false;
  return made;
}

AttemptFailure not_started(std::string restate_code, std::string message) {
  AttemptFailure made = failure(std::move(restate_code), std::move(message));
  made.handler_ran = false;
  return made;
}

}  // namespace perdure::invoker

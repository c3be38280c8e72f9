#include "sim/framework/api/death.h"

#include <fmt/format.h>
#include <unistd.h>

#include <bit>
#include <charconv>
#include <csignal>
#include <cstring>

#include "engine/base/hex.h"

namespace perdure::framework {
namespace {

constexpr std::string_view death_prefix = "\nperdure-death: ";
constexpr std::size_t message_bytes_max = 500;
using DeathBytes = std::array<std::uint8_t, sizeof(Death)>;

struct Symptom {
  std::string check, what, advice = {};
  std::string place = {};  // if the message has it
};

Symptom symptom_of_abort(std::string_view last_line) {
  const std::string line(last_line.substr(0, message_bytes_max));
  if (const std::size_t at = line.find(": check failed: "); at != std::string::npos) {
    return {.check = is_source_in(line, {"sim/", "faults/"}) ? "harness.crash" : "check-failed",
            .what = line.substr(at + 2),
            .place = line.substr(0, at)};
  }
  if (const std::size_t at = line.find("Assertion "); at != std::string::npos)
    return {.check = "assertion", .what = line.substr(at)};
  return {.check = "abort", .what = line.empty() ? "abort()" : "abort() after: " + line};
}

Symptom symptom_of(const Death& death, std::string_view last_line) {
  const std::string message = death.message.data();
  switch (death.cause) {
    case Death::Cause::overflow: return {"stack-overflow", "the stack overflowed", message};
    case Death::Cause::exception: return {"exception", message};
    case Death::Cause::sanitizer: return {"sanitizer", "the sanitizer reports " + message};
    case Death::Cause::exit:
      return {"exit", "exit() was called", "return from the node's function instead"};
    case Death::Cause::hang:
      return {"hang", fmt::format("no wait for {} of processor time", message),
              "a `catch (...)` in a loop may have swallowed a crash; if the code only computes, "
              "raise Scenario::hang_after"};
    case Death::Cause::blocked:
      return {"deadlock", "a wait for a real lock blocks the whole simulation",
              "another fiber may hold it across a wait; use io::Event, or Perdure::posix"};
    case Death::Cause::signal: break;
  }
  if (death.signal == SIGABRT) return symptom_of_abort(last_line);
  if (death.signal == SIGSEGV)
    return {"segfault", fmt::format("invalid access to address {:#x}", death.address)};
  return {"signal",
          fmt::format("SIG{} ({})", ::sigabbrev_np(death.signal), ::sigdescr_np(death.signal))};
}

std::string_view last_line_of(std::string_view text) {
  text = text.substr(0, text.find_last_not_of('\n') + 1);
  return text.substr(text.rfind('\n') + 1);
}

}  // namespace

sim::Finding finding_of(const Death& death, std::string_view last_line) {
  const Symptom symptom = symptom_of(death, last_line);
  std::string detail = fmt::format("{}: {}, at {}\n{}{}", death.who.data(), symptom.what,
                                   symptom.place.empty() ? place_of(death.stack) : symptom.place,
                                   lines_of(death.stack), symptom.advice);
  if (detail.ends_with('\n')) detail.pop_back();
  return {.check = symptom.check,
          .subject = symptom.place.empty() ? function_of(death.stack) : symptom.place,
          .detail = std::move(detail)};
}

void print_death(const Death& death) {
  std::array<char, death_prefix.size() + (2 * sizeof(Death)) + 1> line = {};
  char* end = std::ranges::copy(death_prefix, line.data()).out;
  DeathBytes bytes = {};
  std::memcpy(bytes.data(), &death, sizeof death);
  for (const std::uint8_t byte : bytes) {
    *end++ = lower_hex_digits[byte >> 4];
    *end++ = lower_hex_digits[byte & 15];
  }
  *end = '\n';
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, line.data(), line.size());
}

std::optional<sim::Finding> find_death(std::string_view errors) {
  const std::size_t at = errors.rfind(death_prefix);
  if (at == std::string_view::npos ||
      errors.size() - at < death_prefix.size() + (2 * sizeof(Death)))
    return std::nullopt;
  DeathBytes bytes = {};
  const char* digits = errors.data() + at + death_prefix.size();
  for (std::uint8_t& byte : bytes) digits = std::from_chars(digits, digits + 2, byte, 16).ptr;
  const auto death = std::bit_cast<Death>(bytes);
  const std::string_view earlier = errors.substr(0, at);
  sim::Finding finding = finding_of(death, last_line_of(earlier));
  if (const std::size_t report = earlier.rfind("ERROR: AddressSanitizer");
      death.cause == Death::Cause::sanitizer && report != std::string_view::npos) {
    finding.detail += "\n";
    finding.detail += earlier.substr(report, earlier.find("Shadow bytes", report) - report);
  }
  return finding;
}

}  // namespace perdure::framework

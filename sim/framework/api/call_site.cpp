#include "sim/framework/api/call_site.h"

#include <dlfcn.h>
#include <execinfo.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <link.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <map>
#include <span>
#include <sstream>
#include <vector>

namespace perdure::framework {
namespace {

// The addresses, within the executable's file, of the calls that led to `caller`.
std::vector<std::uintptr_t> calls_in_program(const void* caller) {
  std::array<void*, 48> stack = {};
  const auto frames = std::span(stack).first(
      static_cast<std::size_t>(::backtrace(stack.data(), static_cast<int>(stack.size()))));
  std::vector<std::uintptr_t> calls;
  for (auto frame = std::ranges::find(frames, caller); frame != frames.end(); ++frame) {
    Dl_info info = {};
    link_map* object = nullptr;
    const bool found =
        ::dladdr1(*frame, &info, reinterpret_cast<void**>(&object), RTLD_DL_LINKMAP) != 0;
    // Only the executable has an empty name. A return address is one past its call.
    if (found && *object->l_name == '\0') {
      calls.push_back(reinterpret_cast<std::uintptr_t>(*frame) - object->l_addr - 1);
    }
  }
  return calls;
}

// Two lines for each frame, inlined ones included: its function, and FILE:LINE.
std::string symbolize(const std::vector<std::uintptr_t>& calls) {
  const std::string command = fmt::format("addr2line -Cfi -e /proc/{}/exe {:#x} </dev/null 2>&1",
                                          ::getpid(), fmt::join(calls, " "));
  // NOLINTNEXTLINE(bugprone-command-processor): the command has only numbers in it
  std::FILE* const pipe = ::popen(command.c_str(), "r");
  if (pipe == nullptr) return {};
  std::string text;
  for (int c = std::fgetc(pipe); c != EOF; c = std::fgetc(pipe)) text += static_cast<char>(c);
  return ::pclose(pipe) == 0 ? text : "";
}

std::string describe_calls(const std::vector<std::uintptr_t>& calls) {
  std::istringstream lines(symbolize(calls));
  for (std::string function, place; std::getline(lines, function) && std::getline(lines, place);) {
    const bool is_library = place.contains("/include/c++/") || place.starts_with("/usr/include/");
    if (is_library || function == "??") continue;
    if (!place.ends_with(":?") && !place.ends_with(":0")) {
      return fmt::format("{} ({})", place.substr(0, place.find(" (discriminator")), function);
    }
    const std::string_view name =
        std::string_view(function).substr(0, function.find_first_of("<("));
    if (!name.contains("std::")) return function + " (compile with -g to see the line)";
  }
  return fmt::format("the code at {:#x} (install addr2line and keep the symbols to see its name)",
                     calls.front());
}

}  // namespace

std::string call_site(const void* caller) {
  const std::vector<std::uintptr_t> calls = calls_in_program(caller);
  if (calls.empty()) return "a shared library";
  // Usually every seed fails at the same place, and addr2line is slow.
  static std::map<std::vector<std::uintptr_t>, std::string> known;
  const auto [entry, is_new] = known.try_emplace(calls);
  if (is_new) entry->second = describe_calls(calls);
  return entry->second;
}

}  // namespace perdure::framework

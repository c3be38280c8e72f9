#include "sim/framework/api/stack.h"

#include <execinfo.h>
#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <vector>

#include "host/signals.h"
#include "sim/framework/api/symbols.h"

namespace perdure::framework {
namespace {

constexpr std::size_t frames_shown_max = 12, name_bytes_max = 160;

// Also with a return type in front of it, but not as the type of an argument.
bool is_in_namespace(std::string_view function, std::string_view name) {
  const std::string_view head = function.substr(0, function.find_first_of("<("));
  return head.substr(head.rfind(' ') + 1).starts_with(name);
}

bool is_standard_template(const SourceFrame& frame) {
  if (!frame.line.empty()) return frame.line.contains("/include/c++/");
  return frame.library.empty() && (is_in_namespace(frame.function, "std::") ||
                                   is_in_namespace(frame.function, "__gnu_cxx::"));
}

bool is_of_framework(const SourceFrame& frame) {
  if (frame.line.contains("/sim/framework/api/")) return true;  // also in an installed header
  if (!frame.line.empty()) return is_source_in(frame.line, {"sim/", "host/", "engine/"});
  return is_in_namespace(frame.function, "perdure::") ||
         is_in_namespace(frame.function, "testing::") || frame.function == "make_fcontext";
}

std::vector<SourceFrame> frames_of(const Stack& stack) {
  std::vector<SourceFrame> frames;
  for (const std::uintptr_t address : std::span(stack.addresses).first(stack.size)) {
    for (const SourceFrame& frame : frames_at(address - 1)) {  // the call before the return address
      if (!frame.function.empty() && !is_standard_template(frame) && !is_of_framework(frame))
        frames.push_back(frame);
    }
  }
  return frames;
}

// Without one in the program, it is the innermost frame that the C and C++ libraries do not have.
SourceFrame frame_of_user(const Stack& stack) {
  const std::vector<SourceFrame> frames = frames_of(stack);
  auto found = std::ranges::find_if(frames, [](const SourceFrame& frame) {
    // The framework defines some functions of the C library and of the sanitizers itself.
    const bool is_replacement = frame.line.empty() && (frame.function.starts_with("pthread_") ||
                                                       frame.function.starts_with("__ubsan_"));
    return frame.library.empty() && !frame.line.starts_with("/usr/include/") && !is_replacement;
  });
  if (found == frames.end()) {
    found = std::ranges::find_if(frames, [](const SourceFrame& frame) {
      return !frame.library.starts_with("libc.") && !frame.library.starts_with("libstdc++.");
    });
  }
  return found != frames.end() ? *found : SourceFrame{.function = "an unknown function"};
}

// Without parameters and template arguments, which can take many lines.
std::string short_name(const SourceFrame& frame) {
  std::string name;
  int depth = 0;
  for (const char c : frame.function) {
    const bool is_operator = name.ends_with("operator") && c != '(';
    if ((c == '(' || c == '<') && !is_operator) ++depth;
    if (depth == 0) name += c;
    if ((c == ')' || c == '>') && depth > 0) --depth;
  }
  for (const std::string_view noise : {" const", "::operator:"}) {
    for (std::size_t at = name.find(noise); at != std::string::npos; at = name.find(noise))
      name.replace(at, noise.size(), noise.ends_with(':') ? ":" : "");
  }
  if (name.starts_with("::")) name.erase(0, 2);  // after "(anonymous namespace)"
  if (name.ends_with("::operator")) name.resize(name.rfind("::"));
  return name == "operator" ? "a lambda" : name.substr(0, name_bytes_max);
}

}  // namespace

Stack Stack::capture(std::uintptr_t innermost) {
  std::array<void*, std::tuple_size_v<decltype(addresses)>> all = {};
  const auto frames = std::span(all).first(
      static_cast<std::size_t>(::backtrace(all.data(), static_cast<int>(all.size()))));
  const auto number = [](void* frame) { return reinterpret_cast<std::uintptr_t>(frame); };
  auto frame = std::ranges::find(frames, innermost, number);
  if (frame == frames.end()) frame = frames.begin();
  Stack stack;
  for (; frame != frames.end(); ++frame) stack.addresses.at(stack.size++) = number(*frame);
  return stack;
}

Stack Stack::capture_interrupted(const void* context) {
  const std::uintptr_t instruction = host::interrupted_instruction(context);
  Stack stack = capture(instruction);
  if (stack.addresses[0] == instruction) ++stack.addresses[0];  // as if it were a return address
  return stack;
}

bool is_source_in(std::string_view path, std::initializer_list<std::string_view> folders) {
  const std::string_view here = __FILE__;
  const std::string_view root = here.substr(0, here.rfind("sim/framework/"));
  return path.starts_with(root) && std::ranges::any_of(folders, [&](std::string_view folder) {
           return path.substr(root.size()).starts_with(folder);
         });
}

std::string place_of(const Stack& stack) {
  const SourceFrame frame = frame_of_user(stack);
  if (!frame.line.empty()) return fmt::format("{} ({})", frame.line, short_name(frame));
  return fmt::format("{} ({})", short_name(frame),
                     frame.library.empty() ? "compile with -g to see the line" : frame.library);
}

std::string function_of(const Stack& stack) { return short_name(frame_of_user(stack)); }

std::string lines_of(const Stack& stack) {
  std::string text, previous;
  std::size_t shown = 0;
  for (const SourceFrame& frame : frames_of(stack)) {
    const bool is_system = frame.library.starts_with("libc.") || frame.line.empty();
    const std::string& where = is_system ? frame.library : frame.line;
    std::string line =
        fmt::format("    {}{}{}\n", short_name(frame), where.empty() ? "" : " at ", where);
    if (line == previous) continue;  // a recursion
    if (++shown > frames_shown_max) return text + "    ...\n";
    text += line;
    previous = std::move(line);
  }
  return text;
}

}  // namespace perdure::framework

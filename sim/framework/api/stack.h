// The call stacks in reports. Files and lines appear for code that was compiled with -g.
#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace perdure::framework {

// Return addresses, innermost first. A process that was forked from this one, or from which this
// one was forked, can name them too.
struct Stack {
  std::array<std::uintptr_t, 64> addresses = {};
  std::size_t size = 0;

  // The current stack, from the frame with this address outwards, or all of it if it has no such
  // frame. Only the first call allocates.
  static Stack capture(std::uintptr_t innermost = 0);
  // The same in a signal handler, from the interrupted instruction on.
  static Stack capture_interrupted(const void* context);
};

// Whether the path is in one of these folders of Perdure's own source.
bool is_source_in(std::string_view path, std::initializer_list<std::string_view> folders);

// The innermost frame of the user's own code, as "FILE:LINE (FUNCTION)".
std::string place_of(const Stack& stack);
// The name of its function, which tells two failures apart.
std::string function_of(const Stack& stack);
// An indented line for each of the innermost frames, without those of the framework and of the
// standard library's templates.
std::string lines_of(const Stack& stack);

}  // namespace perdure::framework

// Turns an address of code into its function and source line.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace perdure::framework {

struct SourceFrame {
  std::string function;  // empty if it is unknown
  std::string line;      // "FILE:LINE", or empty
  std::string library;   // the file name of a shared library; empty for the executable
};

// One frame for each inlined function at the address, innermost first. There is at least one.
// A fiber may call this, however small its stack is.
const std::vector<SourceFrame>& frames_at(std::uintptr_t address);

}  // namespace perdure::framework

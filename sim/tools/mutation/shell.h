// sim/tools/mutation/shell.h
//
// Runs other programs: compilers and build tools, whose words are read as a whole.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace perdure::sim::exam {

struct Ran {
  int status = -1;     // exit code; -1: it did not start or was killed
  std::string output;  // both streams
  bool ok() const { return status == 0; }
};
// By /bin/sh.  `on_line` is shown each line as it comes, a very long one in pieces.
Ran run_command(const std::string& command,
                const std::function<void(std::string_view)>& on_line = {});

std::string shell_word(std::string_view text);  // one word for the shell

}  // namespace perdure::sim::exam

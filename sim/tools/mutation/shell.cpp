#include "sim/tools/mutation/shell.h"

#include <sys/wait.h>

#include <cstdio>

namespace perdure::sim::exam {

Ran run_command(const std::string& command, const std::function<void(std::string_view)>& on_line) {
  Ran ran;
  std::FILE* pipe = ::popen(("{ " + command + "\n} 2>&1").c_str(), "re");
  if (pipe == nullptr) return ran;
  for (char line[65536]; std::fgets(line, sizeof line, pipe) != nullptr;) {
    ran.output += line;
    if (on_line) on_line(line);
  }
  const int status = ::pclose(pipe);
  if (WIFEXITED(status)) ran.status = WEXITSTATUS(status);
  return ran;
}

std::string shell_word(std::string_view text) {
  std::string word = "'";
  for (const char c : text) {
    if (c == '\'') {
      word += "'\\''";
    } else {
      word += c;
    }
  }
  return word + "'";
}

}  // namespace perdure::sim::exam

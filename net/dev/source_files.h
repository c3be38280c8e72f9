// Notices edits, for a command that has exited or that reloads its code without a new process.
#pragma once

#include <filesystem>
#include <string>

namespace perdure::net::dev {

struct Edit {
  std::filesystem::file_time_type time = std::filesystem::file_time_type::min();
  std::filesystem::path file;

  friend bool operator==(const Edit&, const Edit&) = default;
};

// The source file that was modified last: in the working directory, and in the directories of the
// paths that `command` names. It reads at most 10,000 directory entries, the shallowest first, and
// skips hidden directories, dependencies and build output.
Edit last_edit(const std::string& command);

}  // namespace perdure::net::dev

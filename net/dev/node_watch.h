// Notices when `node --watch` has missed an edit. Node.js 22 stops watching a module that has a
// syntax error, and a file that an editor has replaced by renaming another.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <set>
#include <vector>

#include "net/dev/source_files.h"

namespace perdure::net::dev {

class NodeWatch {
 public:
  void find_among(const std::vector<pid_t>& processes);
  void note_edit(const Edit& edit) { edit_ = edit; }
  // The caller polls this. While the program runs, only a file that has restarted it before counts,
  // because it may not import the others.
  bool has_missed_edit();

 private:
  struct Activity {
    std::vector<pid_t> watchers, programs;
    std::uint64_t faults_of_ended_children = 0;  // grows with each, however short its life
    bool operator==(const Activity&) const = default;
  };

  std::vector<pid_t> watchers_, programs_;  // the latter are their children
  Activity activity_;
  std::filesystem::file_time_type last_active_ = std::filesystem::file_time_type::min();
  std::optional<Edit> edit_;  // to which it may still react
  std::set<std::filesystem::path> imported_;
};

}  // namespace perdure::net::dev

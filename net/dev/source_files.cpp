#include "net/dev/source_files.h"

#include <algorithm>
#include <array>
#include <deque>
#include <set>
#include <sstream>
#include <string_view>

namespace perdure::net::dev {
namespace {

namespace fs = std::filesystem;

constexpr int entries_max = 10'000;
// Logs and data do not count: a command that writes them would restart itself for ever.
constexpr auto source_endings = std::to_array<std::string_view>({".ts",
                                                                 ".mts",
                                                                 ".cts",
                                                                 ".tsx",
                                                                 ".js",
                                                                 ".mjs",
                                                                 ".cjs",
                                                                 ".jsx",
                                                                 ".py",
                                                                 ".go",
                                                                 ".java",
                                                                 ".kt",
                                                                 ".kts",
                                                                 ".rs",
                                                                 ".rb",
                                                                 ".cpp",
                                                                 ".h",
                                                                 ".sh",
                                                                 ".toml",
                                                                 ".env",
                                                                 "package.json",
                                                                 "package-lock.json",
                                                                 "requirements.txt",
                                                                 "go.mod",
                                                                 "pom.xml"});
constexpr auto skipped_directories = std::to_array<std::string_view>(
    {"node_modules", "__pycache__", "site-packages", "target", "build", "dist", "perdure-data"});

std::deque<fs::path> directories_of(const std::string& command) {
  std::error_code ignored;
  std::deque<fs::path> directories;
  std::istringstream words(command + " .");
  for (std::string word; words >> word;) {
    std::erase_if(word, [](char c) { return c == '"' || c == '\'' || c == ';'; });
    const fs::path path = fs::canonical(word.substr(word.find('=') + 1), ignored);
    const bool is_source = std::ranges::count(source_endings, path.extension().string()) > 0;
    if (fs::is_directory(path, ignored)) {
      directories.push_back(path);
    } else if (is_source) {
      directories.push_back(path.parent_path());
    }
  }
  return directories;
}

}  // namespace

Edit last_edit(const std::string& command) {
  const fs::file_time_type now = fs::file_time_type::clock::now();
  Edit last;
  std::error_code ignored;
  std::set<fs::path> visited;
  int entries = 0;
  for (std::deque<fs::path> queue = directories_of(command); !queue.empty(); queue.pop_front()) {
    if (!visited.insert(queue.front()).second) continue;
    for (fs::directory_iterator entry(queue.front(), ignored), end; entry != end;
         entry.increment(ignored)) {
      if (++entries > entries_max) return last;
      const std::string name = entry->path().filename().string();
      const auto ends_name = [&name](std::string_view ending) { return name.ends_with(ending); };
      if (entry->is_directory(ignored)) {
        if (!name.starts_with('.') && std::ranges::count(skipped_directories, name) == 0)
          queue.push_back(entry->path());
      } else if (std::ranges::any_of(source_endings, ends_name)) {
        const fs::file_time_type modified = entry->last_write_time(ignored);
        // A time in the future would hide all edits.
        if (modified > last.time && modified <= now) last = {modified, entry->path()};
      }
    }
  }
  return last;
}

}  // namespace perdure::net::dev

#include "net/disk/private_files.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>

namespace perdure::net {
namespace {

bool is_servers_entry(const std::string& name) {
  constexpr std::array names = {"wal",   "tables",      "snapshots",
                                "nodes", "nodes.copy",  "storage-marker",
                                "lock",  "write-marks", "refused"};
  return name.starts_with("life.") || std::ranges::find(names, name) != names.end();
}

void restrict_entry(const std::filesystem::path& path) {
  std::error_code ignored;
  std::filesystem::permissions(path, std::filesystem::perms::others_all,
                               std::filesystem::perm_options::remove, ignored);
}

// The folder itself comes last, so that a start that is interrupted here repeats the walk.
void restrict_tree(const std::filesystem::path& top) {
  using std::filesystem::perms;
  std::error_code error;
  if ((std::filesystem::status(top, error).permissions() & perms::others_all) == perms::none)
    return;
  for (std::filesystem::recursive_directory_iterator entry(top, error), end; !error && entry != end;
       entry.increment(error)) {
    if (!entry->is_symlink(error)) restrict_entry(entry->path());
  }
  restrict_entry(top);
}

}  // namespace

void create_private_files() { ::umask(S_IRWXG | S_IRWXO); }

void restrict_old_files(const std::string& data_dir) {
  std::error_code error;
  if (!std::filesystem::exists(data_dir + "/storage-marker", error)) return;
  bool has_other_entries = false;
  for (std::filesystem::directory_iterator entry(data_dir, error), end; !error && entry != end;
       entry.increment(error)) {
    if (is_servers_entry(entry->path().filename().string())) {
      restrict_tree(entry->path());
    } else {
      has_other_entries = true;
    }
  }
  if (!error && !has_other_entries) restrict_entry(data_dir);
}

}  // namespace perdure::net

#include "sim/framework/disk/losses.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace perdure::sim {
namespace {

struct NamedInode {
  DiskStore::Inode inode = 0;
  std::string bytes;  // empty for a folder
};

std::map<std::string, NamedInode> inodes_by_path(const DiskStore& disk) {
  std::map<std::string, NamedInode> found;
  for (const DiskStore::Entry& entry : disk.all_entries())
    found[entry.path] = {.inode = entry.inode, .bytes = disk.bytes(entry.path).value_or("")};
  return found;
}

std::string changes_in_file(std::string_view before, std::string_view after) {
  std::string text;
  if (before.size() != after.size())
    text = fmt::format("its size went from {} to {} bytes", before.size(), after.size());
  std::size_t first = 0, end = std::min(before.size(), after.size());
  while (first < end && before[first] == after[first]) ++first;
  while (end > first && before[end - 1] == after[end - 1]) --end;
  if (first == end) return text;
  return fmt::format("{}{}writes to bytes {} to {} are lost or torn", text,
                     text.empty() ? "" : ", and ", first, end - 1);
}

}  // namespace

std::vector<std::string> lose_power_and_explain(DiskStore& disk) {
  const auto before = inodes_by_path(disk);
  disk.power_loss();
  const auto after = inodes_by_path(disk);
  std::vector<std::string> lines;
  for (const auto& [path, was] : before) {
    const auto is = after.find(path);
    if (is == after.end()) {
      lines.push_back(path + ": its directory entry is gone");
    } else if (is->second.inode != was.inode) {
      lines.push_back(path + ": the name belongs to an earlier file again");
    } else if (was.bytes != is->second.bytes) {
      lines.push_back(path + ": " + changes_in_file(was.bytes, is->second.bytes));
    }
  }
  for (const auto& [path, is] : after) {
    if (!before.contains(path)) lines.push_back(path + ": its removed directory entry is back");
  }
  return lines;
}

}  // namespace perdure::sim

#include "net/cgroup.h"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <sstream>

#include "engine/base/number.h"

namespace perdure::net {
namespace {

// Cgroup v1 shows "no limit" as the largest multiple of the page size below 2^63.
constexpr std::uint64_t cgroup_unlimited_from = std::uint64_t{1} << 62;

struct CgroupMembership {
  bool is_v1 = false;
  std::string path;
};

bool comma_list_has(const std::string& list, std::string_view item) {
  return ("," + list + ",").contains("," + std::string(item) + ",");
}

// Each line of /proc/self/cgroup is "ID:CONTROLLERS:PATH", and v2 lists no controllers.
std::optional<CgroupMembership> cgroup_membership(std::string_view controller,
                                                  const std::string& root) {
  std::optional<CgroupMembership> unified;
  std::ifstream file(root + "/proc/self/cgroup");
  for (std::string id, controllers, path; std::getline(file, id, ':') &&
                                          std::getline(file, controllers, ':') &&
                                          std::getline(file, path);) {
    if (comma_list_has(controllers, controller)) return {{.is_v1 = true, .path = path}};
    if (controllers.empty()) unified = {.is_v1 = false, .path = path};
  }
  return unified;
}

// The kernel writes blanks and backslashes in a mount's paths as a backslash and 3 octal digits.
std::string unescaped_mount_path(std::string path) {
  constexpr std::size_t digits = 3;
  for (std::size_t at = path.find('\\'); at != std::string::npos && at + digits < path.size();
       at = path.find('\\', at + 1)) {
    int code = 0;
    std::from_chars(&path[at + 1], &path[at + 1 + digits], code, 8);
    path.replace(at, 1 + digits, 1, static_cast<char>(code));
  }
  return path;
}

// Returns the part of `path` below `top`: "" or "/a/b". Returns nothing if it lies elsewhere.
std::optional<std::string> cgroup_path_below(std::string top, std::string path) {
  if (top == "/") top.clear();
  if (path == "/") path.clear();
  if (!(path + "/").starts_with(top + "/")) return std::nullopt;
  path.erase(0, top.size());
  if ((path + "/").starts_with("/../")) return std::nullopt;
  return path;
}

}  // namespace

// A line of mountinfo is "ID PARENT DEVICE TOP MOUNT_POINT OPTIONS... - TYPE SOURCE OPTIONS". A
// container often mounts only its own group, which TOP then names.
std::vector<std::string> cgroup_folders(std::string_view controller, const std::string& root) {
  const std::optional<CgroupMembership> group = cgroup_membership(controller, root);
  if (!group) return {};
  std::vector<std::string> most;
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    std::istringstream words(line);
    std::string word, top, point, type, options;
    words >> word >> word >> word >> top >> point;
    while (words >> word && word != "-") {
    }
    words >> type >> word >> options;
    if (type != (group->is_v1 ? "cgroup" : "cgroup2")) continue;
    if (group->is_v1 && !comma_list_has(options, controller)) continue;
    std::optional<std::string> below = cgroup_path_below(unescaped_mount_path(top), group->path);
    if (!below) continue;
    const std::string mounted = root + unescaped_mount_path(point);
    std::vector<std::string> folders{mounted + *below};
    while (!below->empty()) {
      below->erase(below->rfind('/'));
      folders.push_back(mounted + *below);
    }
    if (folders.size() >= most.size()) most = std::move(folders);
  }
  return most;
}

// Above memory.high the kernel does not kill the process, but throttles it severely.
std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root) {
  std::uint64_t lowest = cgroup_unlimited_from;
  const auto consider = [&lowest](const std::string& text) {
    lowest = std::min(lowest, number_in(text).value_or(lowest));
  };
  for (const std::string& folder : cgroup_folders("memory", root)) {
    for (const char* name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      std::string text;
      std::ifstream(folder + name) >> text;
      consider(text);
    }
    // Cgroup v1 also reports the limit of ancestors that are not mounted.
    std::ifstream statistics(folder + "/memory.stat");
    for (std::string name, value; statistics >> name >> value;) {
      if (name == "hierarchical_memory_limit") consider(value);
    }
  }
  return lowest < cgroup_unlimited_from ? std::optional(lowest) : std::nullopt;
}

}  // namespace perdure::net

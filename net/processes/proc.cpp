#include "net/processes/proc.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <utility>

#include "engine/base/number.h"

namespace perdure::net {
namespace {

std::vector<std::filesystem::path> entries_of(const std::string& directory) {
  std::vector<std::filesystem::path> entries;
  std::error_code ignored;
  for (std::filesystem::directory_iterator entry(directory, ignored), end; entry != end;
       entry.increment(ignored))
    entries.push_back(entry->path());
  return entries;
}

std::string target_of(const std::filesystem::path& link) {
  std::error_code ignored;
  return std::filesystem::read_symlink(link, ignored).string();
}

std::vector<pid_t> all_processes() {
  std::vector<pid_t> processes;
  for (const std::filesystem::path& entry : entries_of("/proc")) {
    if (const auto pid = number_in<pid_t>(entry.filename().string())) processes.push_back(*pid);
  }
  return processes;
}

// Numbered as in proc(5). Field 2 is a name in parentheses, which may contain anything.
std::uint64_t stat_field(pid_t pid, int number) {
  std::string text, field;
  std::getline(std::ifstream(fmt::format("/proc/{}/stat", pid)), text, '\0');
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  for (int next = 3; next <= number; ++next) fields >> field;
  return number_in(field).value_or(0);
}

// /proc/net/tcp prints a host as 32-bit words in hexadecimal.
std::string host_of_socket(const std::string& digits) {
  std::array<std::uint32_t, 4> words = {};
  for (std::size_t i = 0; i < words.size() && i * 8 < digits.size(); ++i)
    words[i] = static_cast<std::uint32_t>(std::stoul(digits.substr(i * 8, 8), nullptr, 16));
  const bool is_v6 = digits.size() > 8;
  if (std::ranges::count(words, 0u) == 4) return is_v6 ? "localhost" : "127.0.0.1";
  std::array<char, INET6_ADDRSTRLEN> host = {};
  ::inet_ntop(is_v6 ? AF_INET6 : AF_INET, words.data(), host.data(), host.size());
  return is_v6 ? fmt::format("[{}]", host.data()) : host.data();
}

}  // namespace

pid_t parent_of(pid_t pid) { return static_cast<pid_t>(stat_field(pid, 4)); }
std::uint64_t faults_of_ended_children(pid_t pid) { return stat_field(pid, 11); }

std::vector<std::string> arguments_of(pid_t pid) {
  std::ifstream file(fmt::format("/proc/{}/cmdline", pid));
  std::vector<std::string> arguments;
  for (std::string word; std::getline(file, word, '\0');) arguments.push_back(word);
  return arguments;
}

std::vector<pid_t> members_of_group(pid_t group) {
  std::vector<pid_t> members = all_processes();
  std::erase_if(members, [group](pid_t pid) { return ::getpgid(pid) != group; });
  return members;
}

std::vector<pid_t> descendants_of(pid_t ancestor) {
  std::map<pid_t, std::vector<pid_t>> children;
  for (const pid_t pid : all_processes()) children[parent_of(pid)].push_back(pid);
  std::vector<pid_t> found = std::exchange(children[ancestor], {});
  for (std::size_t i = 0; i < found.size(); ++i) {
    for (const pid_t child : std::exchange(children[found[i]], {})) found.push_back(child);
  }
  return found;
}

bool ListeningSocket::is_open() const { return target_of(link) == socket; }

std::vector<ListeningSocket> listening_sockets_of(const std::vector<pid_t>& processes) {
  std::map<std::string, std::vector<ListeningSocket>> descriptors;  // by their target
  for (const pid_t pid : processes) {
    for (const std::filesystem::path& link : entries_of(fmt::format("/proc/{}/fd", pid))) {
      const std::string target = target_of(link);
      descriptors[target].push_back({.pid = pid, .link = link.string(), .socket = target});
    }
  }
  // A child has this process's own sockets until it executes its command.
  for (const std::filesystem::path& link : entries_of("/proc/self/fd"))
    descriptors.erase(target_of(link));

  constexpr std::size_t local_column = 1, state_column = 3, inode_column = 9;
  constexpr std::string_view listening = "0A";
  std::vector<ListeningSocket> found;
  for (const char* const table : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream sockets(table);
    for (std::string line; std::getline(sockets, line);) {
      std::istringstream words(line);
      std::array<std::string, inode_column + 1> columns;
      for (std::string& column : columns) words >> column;
      if (columns[state_column] != listening) continue;
      const std::string& local = columns[local_column];
      const std::size_t colon = local.find(':');
      for (ListeningSocket socket : descriptors["socket:[" + columns[inode_column] + "]"]) {
        socket.port = static_cast<std::uint16_t>(std::stoul(local.substr(colon + 1), nullptr, 16));
        socket.address = fmt::format("{}:{}", host_of_socket(local.substr(0, colon)), socket.port);
        found.push_back(std::move(socket));
      }
    }
  }
  return found;
}

}  // namespace perdure::net

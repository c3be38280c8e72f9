// What /proc shows of other processes. They come and go, so every result may be out of date.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace perdure::net {

pid_t parent_of(pid_t pid);
std::uint64_t faults_of_ended_children(pid_t pid);  // minor page faults
std::vector<std::string> arguments_of(pid_t pid);

std::vector<pid_t> members_of_group(pid_t group);
std::vector<pid_t> descendants_of(pid_t ancestor);

// A process's descriptor of a listening TCP socket. Several may refer to one socket.
struct ListeningSocket {
  std::string address;  // "host:port" at which this machine reaches it
  std::uint16_t port = 0;
  pid_t pid = 0;
  std::string link, socket;  // "/proc/17/fd/5", and its target "socket:[4711]"

  bool is_open() const;
  friend bool operator==(const ListeningSocket&, const ListeningSocket&) = default;
};

// Those of IPv4 come first.
std::vector<ListeningSocket> listening_sockets_of(const std::vector<pid_t>& processes);

}  // namespace perdure::net

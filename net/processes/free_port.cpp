// A service binds its port some time after it was chosen, and again after each restart. Meanwhile
// the kernel could give a port of its own range to any connection, so these ports lie below that.
// A process claims a block of them by binding the block's first port for as long as it lives.
#include "net/processes/free_port.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <random>
#include <vector>

#include "net/loop/fd.h"

namespace perdure::net {
namespace {

// tests/cluster/ports.py has the same blocks.
constexpr int ports_from = 10'000, ports_end = 32'768, ports_of_a_block = 32;

// Returns a closed descriptor if the port is taken.
Fd bound_to(int port) {
  Fd socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  if (::bind(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) {
    socket.close();
  }
  return socket;
}

}  // namespace

Result<std::uint16_t> free_port() {
  static std::vector<Fd> claims;
  static int next = 0, end = 0;  // the unused ports of the last claim
  for (; next < end; ++next) {
    if (bound_to(next).open()) return static_cast<std::uint16_t>(next++);
  }
  constexpr int blocks = (ports_end - ports_from) / ports_of_a_block;
  const int start = static_cast<int>(std::random_device()() % blocks);
  for (int tried = 0; tried < blocks; ++tried) {
    const int first = ports_from + (start + tried) % blocks * ports_of_a_block;
    Fd claim = bound_to(first);
    if (!claim.open() || !bound_to(first + 1).open()) continue;
    claims.push_back(std::move(claim));
    next = first + 2;
    end = first + ports_of_a_block;
    return static_cast<std::uint16_t>(first + 1);
  }
  return fail(Code::failed, "found no free loopback port between 10000 and 32767");
}

}  // namespace perdure::net

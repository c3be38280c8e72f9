// net/sockets/sockets.h
//
// io::Streams over the kernel's TCP.
//
//     read():  note says "maybe" ──► recv ──► bytes
//                    ▲                 └─ EAGAIN, or fewer than asked: note says "no"
//                    └── edge from epoll ◄── park
//
// A system call is tried first and epoll is only asked about its edges, so a stream
// costs one epoll_ctl in its life, and a read that finds bytes costs one recv.
//
// A port of ours is ours alone: the shards of the process share one socket (listener.h).
// An empty host means all interfaces, IPv4 and IPv6; its address is shown as 0.0.0.0.
//
// Bounds: a fiber that finds bytes at once 64 times in a row yields, so a fast peer
// cannot keep the others of the shard waiting.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/names.h"
#include "engine/io/streams.h"
#include "net/loop/loop.h"
#include "net/sockets/address.h"
#include "net/sockets/descriptors.h"

namespace perdure::net {

class SharedSocket;

// Who of this process listens where: one for all shards.
class Ports {
 public:
  Ports() = default;
  explicit Ports(const DescriptorBudget& budget) : budget_(budget) {}

  // The listening socket at `address`, which the first call opens. With `both_families`, the
  // address 0.0.0.0 also takes IPv6 if the machine has it. Errors: conflict, invalid, failed.
  Result<std::shared_ptr<SharedSocket>> share(const SocketAddress& address, bool both_families);
  // The same as a descriptor of the caller's own.
  Result<Fd> listen(const SocketAddress& address);
  void closed(const SocketAddress& bound);  // once for each share() and listen()
  const DescriptorBudget& budget() const { return budget_; }

 private:
  struct Open {
    std::shared_ptr<SharedSocket> socket;
    int users = 0;
  };

  const DescriptorBudget budget_;
  std::mutex mutex_;
  std::map<std::string, Open> listeners_;  // by the address really bound
};

class SocketStream;

class SocketStreams : public io::Streams {
 public:
  SocketStreams(Loop& loop, io::Names& names, Ports& ports)
      : loop_(loop), names_(names), ports_(ports) {}
  Result<std::unique_ptr<io::Listener>> listen(std::string_view address) override;
  Result<std::unique_ptr<io::Stream>> connect(std::string_view address, Instant deadline) override;
  // The same, for those who know that it is a socket.
  Result<std::unique_ptr<SocketStream>> open(std::string_view address, Instant deadline);

 private:
  struct Rotation {
    std::size_t connects = 0;
    std::map<std::string, Instant> failed_at;  // by address
  };

  void put_in_turn(const std::string& name, std::vector<std::string>& hosts);
  Result<std::unique_ptr<SocketStream>> connect_to(const SocketAddress& to, Instant deadline);

  Loop& loop_;
  io::Names& names_;
  Ports& ports_;
  std::map<std::string, Rotation> rotations_;  // by "host:port", if it has several addresses
};

}  // namespace perdure::net

// What the processes of one host share, until the host crashes.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <set>

#include "engine/io/world.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/world/host.h"
#include "sim/posix/kernel/file_locks.h"
#include "sim/posix/kernel/mappings.h"

namespace perdure::posix {

class Machine {
 public:
  static std::shared_ptr<Machine> of(sim::Host& host);
  explicit Machine(sim::Host& of_host);

  std::int64_t monotonic_ns() const { return world.fibers.now().time_since_epoch().count(); }
  std::int64_t real_ns();

  // Lets one call at a time change a file, or the directories, although the call waits for the
  // disk.
  class Exclusive {
   public:
    static constexpr Inode directories = UINT64_MAX;
    Exclusive(Machine& machine, Inode what);
    ~Exclusive();
    Exclusive(const Exclusive&) = delete;
    Exclusive& operator=(const Exclusive&) = delete;

   private:
    Machine& machine_;
    const Inode what_;
  };

  sim::Host& host;
  sim::Shard& shard;
  const io::World world;
  sim::DiskStore& store;  // for what needs no access to the disk
  FileLocks locks;
  Mappings mappings;
  std::set<std::uint16_t> bound_ports;
  std::uint16_t last_port = 0;  // that was chosen for a socket

 private:
  std::int64_t real_minus_monotonic_ns_ = 0;
  std::set<Inode> busy_;
  io::Event became_idle_;
};

}  // namespace perdure::posix

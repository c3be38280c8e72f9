// The shared file mappings of one host. Each is anonymous memory in its guest. It is copied from
// the file after each write, and back to the file before any call could see the difference.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include "sim/posix/kernel/file_locks.h"
#include "sim/posix/kernel/guest_handle.h"

namespace perdure::posix {

struct Mapping {
  GuestHandle* guest = nullptr;
  Address address = 0;
  std::size_t bytes = 0;
  int protection = 0;
  Inode file = 0;
  std::uint64_t offset = 0;
  std::shared_ptr<void> open_file;  // keeps a removed file alive
  std::string copied = {};          // of a writable mapping: what the file was last known to have

  bool is_writable() const;
};

class Mappings {
 public:
  explicit Mappings(sim::DiskStore& store) : store_(store) {}

  // Fills the memory. Only a shared mapping is kept up to date.
  void add(Mapping mapping, bool is_shared);
  void remove(const GuestHandle& guest, Address address, std::size_t bytes);
  void forget(const GuestHandle& guest);  // without writing its changes
  const Mapping* find(const GuestHandle& guest, Address address) const;

  void copy_to_file(Inode file);
  void copy_from_file(Inode file, std::uint64_t begin, std::uint64_t end);

 private:
  void fill(Mapping& mapping, std::uint64_t begin, std::uint64_t end);
  void write_changes(Mapping& mapping);
  void write_page(Mapping& mapping, std::size_t at, std::string_view page);

  sim::DiskStore& store_;
  std::list<Mapping> mappings_;
};

}  // namespace perdure::posix

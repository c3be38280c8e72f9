// Open files and directories of the simulated disk.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/posix/kernel/description.h"
#include "sim/posix/kernel/machine.h"

namespace perdure::posix {

class OpenInode : public Description {
 public:
  OpenInode(Machine& machine, Inode of_inode, int open_flags)
      : Description(open_flags), inode(of_inode), machine_(machine) {}
  ~OpenInode() override { machine_.locks.release(inode, this); }

  struct stat status() const override { return status_of(machine_, inode); }
  static struct stat status_of(Machine& machine, Inode inode);
  virtual void sync() = 0;

  const Inode inode;
  std::int64_t offset = 0;

 protected:
  Machine& machine_;
};

class RegularFile final : public OpenInode {
 public:
  RegularFile(Machine& machine, Inode of_inode, int open_flags, std::unique_ptr<io::File> file)
      : OpenInode(machine, of_inode, open_flags), file_(std::move(file)) {}

  std::string read(Thread& thread, std::size_t bytes_max, int message_flags) override;
  std::size_t write(Thread& thread, std::string_view bytes, int message_flags) override;
  std::string read_at(std::int64_t at, std::size_t bytes_max);
  // With O_APPEND the bytes go to the end, as on Linux.
  void write_at(std::int64_t at, std::string_view bytes);
  void resize(std::int64_t new_size, bool may_shrink = true);
  void sync() override;
  std::int64_t size() const;
  std::size_t unread_bytes() const override;

 private:
  std::int64_t write_exclusively(std::int64_t at, std::string_view bytes);  // returns their end
  void sync_if_synchronous();

  const std::unique_ptr<io::File> file_;
};

class Directory final : public OpenInode {
 public:
  using OpenInode::OpenInode;

  std::string read(Thread& /*thread*/, std::size_t /*bytes_max*/, int /*message_flags*/) override {
    throw CallFailed{EISDIR};
  }
  void sync() override;
  // The next entries, as getdents64() returns them. Their order is drawn, as it is unspecified.
  std::string next_entries(std::size_t bytes_max);

 private:
  std::vector<std::pair<std::string, Inode>> entries_;  // as they were at offset 0
};

// Relative to the root, or nothing if the directory has been removed.
std::optional<std::string> path_of_directory(const sim::DiskStore& store, Inode directory);

}  // namespace perdure::posix

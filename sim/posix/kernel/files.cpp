#include "sim/posix/kernel/files.h"

#include <dirent.h>

#include <algorithm>
#include <cstring>
#include <span>

#include "engine/base/bytes.h"
#include "sim/framework/world/universe.h"
#include "sim/posix/kernel/thread.h"

namespace perdure::posix {
namespace {

constexpr std::int64_t file_bytes_max = std::int64_t{1} << 30;  // The simulator keeps it in memory.

std::uint64_t number_of(Inode inode) { return inode + 2; }  // 0 would mean a deleted entry

}  // namespace

struct stat OpenInode::status_of(Machine& machine, Inode inode) {
  const sim::DiskStore& store = machine.store;
  const Result<std::uint64_t> size = store.size(inode);
  struct stat status = status_of_type(size ? S_IFREG : S_IFDIR);
  status.st_dev = 1;
  status.st_ino = number_of(inode);
  status.st_nlink = size ? store.names_of(inode) : 2;
  status.st_size = static_cast<off_t>(size.value_or(page_bytes));
  status.st_blocks = static_cast<blkcnt_t>(whole_pages(size.value_or(page_bytes)) / 512);
  const sim::Nanos modified = size ? store.modified_at(inode) : 0;
  const auto time = machine.host.clocks().true_time(0).time_since_epoch() + Duration(modified);
  status.st_mtim = {.tv_sec = time / std::chrono::seconds(1),
                    .tv_nsec = Duration(time % std::chrono::seconds(1)).count()};
  status.st_atim = status.st_ctim = status.st_mtim;
  return status;
}

std::int64_t RegularFile::size() const {
  return static_cast<std::int64_t>(machine_.store.size(inode).value());
}

std::size_t RegularFile::unread_bytes() const { return static_cast<std::size_t>(size() - offset); }

std::string RegularFile::read(Thread& /*thread*/, std::size_t bytes_max, int /*message_flags*/) {
  const Machine::Exclusive exclusive(machine_, inode);
  std::string bytes = read_at(offset, bytes_max);
  offset += std::ssize(bytes);
  return bytes;
}

std::string RegularFile::read_at(std::int64_t at, std::size_t bytes_max) {
  if (at >= size() || bytes_max == 0) return "";
  machine_.mappings.copy_to_file(inode);
  std::string bytes(std::min(bytes_max, static_cast<std::size_t>(size() - at)), '\0');
  bytes.resize(from_disk(
      file_->read(static_cast<std::uint64_t>(at), std::as_writable_bytes(std::span(bytes)))));
  return bytes;
}

std::size_t RegularFile::write(Thread& /*thread*/, std::string_view bytes, int /*message_flags*/) {
  if (bytes.empty()) return 0;
  {
    const Machine::Exclusive exclusive(machine_, inode);
    offset = write_exclusively(offset, bytes);
  }
  sync_if_synchronous();
  return bytes.size();
}

void RegularFile::write_at(std::int64_t at, std::string_view bytes) {
  if (bytes.empty()) return;
  {
    const Machine::Exclusive exclusive(machine_, inode);
    write_exclusively(at, bytes);
  }
  sync_if_synchronous();
}

void RegularFile::sync_if_synchronous() {
  if ((flags & O_DSYNC) != 0) sync();
}

std::int64_t RegularFile::write_exclusively(std::int64_t at, std::string_view bytes) {
  if ((flags & O_APPEND) != 0) at = size();
  fail_if(at > file_bytes_max - std::ssize(bytes), EFBIG);
  const auto begin = static_cast<std::uint64_t>(at);
  machine_.mappings.copy_to_file(inode);
  const Result<void> written = file_->write(begin, std::as_bytes(std::span(bytes)));
  machine_.mappings.copy_from_file(inode, begin, begin + bytes.size());  // A part may be written.
  from_disk(written);
  return at + std::ssize(bytes);
}

void RegularFile::resize(std::int64_t new_size, bool may_shrink) {
  fail_if(new_size > file_bytes_max, EFBIG);
  const Machine::Exclusive exclusive(machine_, inode);
  const std::int64_t old_size = size();
  if (new_size == old_size || (new_size < old_size && !may_shrink)) return;
  machine_.mappings.copy_to_file(inode);
  from_disk(file_->truncate(static_cast<std::uint64_t>(new_size)));
  machine_.mappings.copy_from_file(inode, static_cast<std::uint64_t>(new_size),
                                   static_cast<std::uint64_t>(old_size));
}

void RegularFile::sync() {
  machine_.mappings.copy_to_file(inode);
  from_disk(file_->sync());
}

void Directory::sync() {
  const Machine::Exclusive exclusive(machine_, Machine::Exclusive::directories);
  if (const auto path = path_of_directory(machine_.store, inode))
    from_disk(machine_.world.disk.sync_folder(*path));
}

std::string Directory::next_entries(std::size_t bytes_max) {
  if (offset == 0) {
    const Machine::Exclusive exclusive(machine_, Machine::Exclusive::directories);
    const std::optional<std::string> path = path_of_directory(machine_.store, inode);
    fail_if(!path, ENOENT);
    entries_ = {{".", inode}, {"..", sim::DiskStore::root}};
    for (const std::string& name : from_disk(machine_.world.disk.list(path.value_or(""))))
      entries_.emplace_back(name, machine_.store.look_up(inode, name).value_or(0));
    std::ranges::sort(entries_, {}, [seed = machine_.shard.universe().seed()](const auto& entry) {
      return hash64(entry.first, seed);
    });
  }
  std::string records;
  for (; offset < std::ssize(entries_); ++offset) {
    const auto& [name, target] = entries_[static_cast<std::size_t>(offset)];
    dirent64 entry = {};
    entry.d_ino = number_of(target);
    entry.d_off = offset + 1;
    entry.d_reclen =
        static_cast<unsigned short>((offsetof(dirent64, d_name) + name.size() + 8) / 8 * 8);
    entry.d_type = machine_.store.is_folder(target) ? DT_DIR : DT_REG;
    name.copy(std::data(entry.d_name), sizeof entry.d_name - 1);
    if (records.size() + entry.d_reclen > bytes_max) {
      fail_if(records.empty(), EINVAL);
      break;
    }
    records.append(reinterpret_cast<const char*>(&entry), entry.d_reclen);
  }
  return records;
}

std::optional<std::string> path_of_directory(const sim::DiskStore& store, Inode directory) {
  if (directory == sim::DiskStore::root) return "";
  for (sim::DiskStore::Entry& entry : store.all_entries()) {
    if (entry.inode == directory) return std::move(entry.path);
  }
  return std::nullopt;
}

}  // namespace perdure::posix

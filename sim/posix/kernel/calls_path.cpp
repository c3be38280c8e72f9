// The calls that take a path. They make POSIX's checks first, and then ask the disk.
#include <sys/syscall.h>
#include <unistd.h>

#include <climits>
#include <cstdio>
#include <ranges>

#include "sim/posix/kernel/calls.h"
#include "sim/posix/kernel/devices.h"
#include "sim/posix/kernel/files.h"

namespace perdure::posix {
namespace {

// Where a path leads. All directories on the way exist.
struct Place {
  std::string path;  // from the root, without "." and ".."
  std::optional<Inode> inode;
  bool is_directory = false;
  bool ends_with_slash = false;
  std::string last_name;  // as given; empty for the root

  bool names_no_entry() const { return last_name.empty() || last_name == "." || last_name == ".."; }
  Inode existing() const {
    if (!inode) throw CallFailed{ENOENT};
    fail_if(ends_with_slash && !is_directory, ENOTDIR);
    return *inode;
  }
};

std::string read_path(Thread& thread, Address path) {
  return thread.guest.read_text(path, PATH_MAX - 1);
}

std::optional<std::string> path_of_base(Thread& thread, int base) {
  const Inode directory = base == AT_FDCWD
                              ? thread.process.directory
                              : thread.descriptors.get<Directory>(base, ENOTDIR)->inode;
  return path_of_directory(thread.machine.store, directory);
}

Place resolve(Thread& thread, int base, std::string text) {
  fail_if(text.empty(), ENOENT);
  const sim::DiskStore& store = thread.machine.store;
  Place place = {
      .inode = sim::DiskStore::root, .is_directory = true, .ends_with_slash = text.ends_with('/')};
  if (!text.starts_with('/')) {
    const std::optional<std::string> prefix = path_of_base(thread, base);
    if (!prefix) throw CallFailed{ENOENT};
    text = *prefix + "/" + text;
  }
  std::vector<std::pair<Inode, std::size_t>> parents;  // with the length of each one's path
  for (const auto part : std::views::split(text, '/')) {
    if (part.empty()) continue;
    if (!place.inode) throw CallFailed{ENOENT};
    fail_if(!place.is_directory, ENOTDIR);
    fail_if(part.size() > NAME_MAX, ENAMETOOLONG);
    place.last_name.assign(part.begin(), part.end());
    if (place.last_name == ".." && !parents.empty()) {
      place.inode = parents.back().first;
      place.path.resize(parents.back().second);
      parents.pop_back();
    }
    if (place.names_no_entry()) continue;
    parents.emplace_back(*place.inode, place.path.size());
    place.path += (place.path.empty() ? "" : "/") + place.last_name;
    place.inode = store.look_up(parents.back().first, place.last_name);
    place.is_directory = place.inode && store.is_folder(*place.inode);
  }
  return place;
}

Place resolve(Thread& thread, int base, Address path) {
  return resolve(thread, base, read_path(thread, path));
}

Machine::Exclusive lock_directories(Thread& thread) {
  return {thread.machine, Machine::Exclusive::directories};
}

bool is_empty(Thread& thread, const Place& directory) {
  return thread.machine.store.list(directory.path).value().empty();
}

std::shared_ptr<OpenInode> open_inode(Thread& thread, int base, const std::string& path,
                                      int flags) {
  Machine& machine = thread.machine;
  const auto exclusive = lock_directories(thread);
  const bool creates = (flags & O_CREAT) != 0;
  // Linux refuses "name/" before it notices that the directory has been removed.
  fail_if(creates && path.size() > 1 && path.find('/') == path.size() - 1 &&
              !path_of_base(thread, base),
          EISDIR);
  const Place place = resolve(thread, base, path);
  fail_if(creates && place.ends_with_slash && !place.names_no_entry(), EISDIR);
  fail_if(creates && (flags & O_EXCL) != 0 && place.inode, EEXIST);
  if (!creates) (void)place.existing();
  const int kept = flags & ~(O_CREAT | O_EXCL | O_TRUNC | O_NOCTTY | O_CLOEXEC);
  if (place.is_directory) {
    fail_if((flags & O_ACCMODE) != O_RDONLY || (flags & (O_CREAT | O_TRUNC)) != 0, EISDIR);
    return std::make_shared<Directory>(machine, place.existing(), kept);
  }
  fail_if((flags & O_DIRECTORY) != 0, ENOTDIR);
  auto file = from_disk(
      machine.world.disk.open(place.path, creates ? io::Open::create : io::Open::existing));
  const Inode inode = resolve(thread, AT_FDCWD, "/" + place.path).existing();
  return std::make_shared<RegularFile>(machine, inode, kept, std::move(file));
}

int open_path(Thread& thread, int base, Address address, int flags) {
  fail_if((flags & O_TMPFILE) == O_TMPFILE, EOPNOTSUPP);
  fail_if((flags & O_CREAT) != 0 && (flags & O_DIRECTORY) != 0, EINVAL);
  const std::string path = read_path(thread, address);
  if (auto device = open_device(path, flags))
    return thread.descriptors.add(std::move(device), flags);
  const std::shared_ptr<OpenInode> opened = open_inode(thread, base, path, flags);
  if ((flags & O_TRUNC) != 0) static_cast<RegularFile&>(*opened).resize(0);
  return thread.descriptors.add(opened, flags);
}

struct stat status_of_path(Thread& thread, int base, Address address, int flags) {
  const std::string path = read_path(thread, address);
  if (path.empty() && (flags & AT_EMPTY_PATH) != 0) return thread.descriptors.get(base)->status();
  if (const auto device = open_device(path, 0)) return device->status();
  return OpenInode::status_of(thread.machine, resolve(thread, base, path).existing());
}

void write_status(Thread& thread, int base, Address path, Address into, int flags) {
  thread.guest.write(into, status_of_path(thread, base, path, flags));
}

void check_access(Thread& thread, int base, Address path, int mode) {
  fail_if((mode & ~(R_OK | W_OK | X_OK)) != 0, EINVAL);
  const bool is_directory = S_ISDIR(status_of_path(thread, base, path, 0).st_mode);
  fail_if((mode & X_OK) != 0 && !is_directory, EACCES);
}

void make_directory(Thread& thread, int base, Address path) {
  const auto exclusive = lock_directories(thread);
  const Place place = resolve(thread, base, path);
  fail_if(place.inode.has_value(), EEXIST);
  from_disk(thread.machine.world.disk.make_folder(place.path));
}

void remove_path(Thread& thread, int base, Address path, int flags) {
  fail_if((flags & ~AT_REMOVEDIR) != 0, EINVAL);
  const auto exclusive = lock_directories(thread);
  const Place place = resolve(thread, base, path);
  (void)place.existing();
  if (flags == 0) {
    fail_if(place.is_directory, EISDIR);
    return from_disk(thread.machine.world.disk.remove(place.path));
  }
  fail_if(!place.is_directory, ENOTDIR);
  fail_if(place.last_name == ".", EINVAL);
  fail_if(place.last_name.empty(), EBUSY);
  fail_if(place.last_name == ".." || !is_empty(thread, place), ENOTEMPTY);
  from_disk(thread.machine.world.disk.remove_folder(place.path));
}

void rename_path(Thread& thread, int from_base, Address from_path, int to_base, Address to_path,
                 int flags) {
  fail_if((flags & ~RENAME_NOREPLACE) != 0, EINVAL);  // as on a file system without the others
  const auto exclusive = lock_directories(thread);
  const Place from = resolve(thread, from_base, from_path);
  const Place to = resolve(thread, to_base, to_path);
  fail_if(from.names_no_entry() || to.names_no_entry(), EBUSY);
  fail_if(!from.inode, ENOENT);
  fail_if(flags != 0 && to.inode, EEXIST);

  fail_if(to.path.starts_with(from.path + "/"), EINVAL);
  fail_if(from.path.starts_with(to.path + "/"), ENOTEMPTY);
  fail_if(!from.is_directory && (from.ends_with_slash || to.ends_with_slash), ENOTDIR);
  if (from.inode == to.inode) return;
  if (to.inode) {
    fail_if(from.is_directory != to.is_directory, from.is_directory ? ENOTDIR : EISDIR);
    fail_if(to.is_directory && !is_empty(thread, to), ENOTEMPTY);
  }
  from_disk(thread.machine.world.disk.rename(from.path, to.path));
}

void link_path(Thread& thread, int from_base, Address from_path, int to_base, Address to_path) {
  const auto exclusive = lock_directories(thread);
  const Place from = resolve(thread, from_base, from_path);
  (void)from.existing();
  const Place to = resolve(thread, to_base, to_path);
  fail_if(to.inode.has_value(), EEXIST);
  fail_if(to.ends_with_slash, ENOENT);
  fail_if(from.is_directory, EPERM);
  if (!thread.machine.shard.effect()) thread.machine.shard.park_until_death();
  from_disk(thread.machine.store.link(from.path, to.path));
}

// There are no symbolic links.
void read_link(Thread& thread, int base, Address path) {
  (void)status_of_path(thread, base, path, 0);
  throw CallFailed{EINVAL};
}

void truncate_path(Thread& thread, Address path, long size) {
  fail_if(size < 0, EINVAL);
  const auto file = open_inode(thread, AT_FDCWD, read_path(thread, path), O_WRONLY);
  static_cast<RegularFile&>(*file).resize(size);
}

std::size_t get_directory(Thread& thread, Address into, std::size_t bytes) {
  const auto path = path_of_directory(thread.machine.store, thread.process.directory);
  if (!path) throw CallFailed{ENOENT};
  fail_if(path->size() + 2 > bytes, ERANGE);
  return Buffers(thread.guest, into, bytes).scatter("/" + *path + '\0');
}

void add_old_path_calls(CallTable& table) {
  table.add(SYS_open, [](Thread& thread, Address path, int flags) {
    return open_path(thread, AT_FDCWD, path, flags);
  });
  table.add(SYS_creat, [](Thread& thread, Address path) {
    return open_path(thread, AT_FDCWD, path, O_CREAT | O_WRONLY | O_TRUNC);
  });
  for (const long number : {SYS_stat, SYS_lstat}) {
    table.add(number, [](Thread& thread, Address path, Address into) {
      write_status(thread, AT_FDCWD, path, into, 0);
    });
  }
  table.add(SYS_access, [](Thread& thread, Address path, int mode) {
    check_access(thread, AT_FDCWD, path, mode);
  });
  table.add(SYS_mkdir,
            [](Thread& thread, Address path) { make_directory(thread, AT_FDCWD, path); });
  table.add(SYS_unlink,
            [](Thread& thread, Address path) { remove_path(thread, AT_FDCWD, path, 0); });
  table.add(SYS_rmdir, [](Thread& thread, Address path) {
    remove_path(thread, AT_FDCWD, path, AT_REMOVEDIR);
  });
  table.add(SYS_rename, [](Thread& thread, Address from, Address to) {
    rename_path(thread, AT_FDCWD, from, AT_FDCWD, to, 0);
  });
  table.add(SYS_link, [](Thread& thread, Address from, Address to) {
    link_path(thread, AT_FDCWD, from, AT_FDCWD, to);
  });
  table.add(SYS_readlink, [](Thread& thread, Address path) { read_link(thread, AT_FDCWD, path); });
  // The disk stores neither permissions nor owners.
  for (const long number : {SYS_chmod, SYS_chown})
    table.add(number,
              [](Thread& thread, Address path) { check_access(thread, AT_FDCWD, path, F_OK); });
}

}  // namespace

void add_path_calls(CallTable& table) {
  add_old_path_calls(table);
  table.add(SYS_openat, open_path);
  table.add(SYS_newfstatat, write_status);
  for (const long number : {SYS_faccessat, SYS_faccessat2}) table.add(number, check_access);
  table.add(SYS_fchmodat,
            [](Thread& thread, int base, Address path) { check_access(thread, base, path, F_OK); });
  table.add(SYS_mkdirat, make_directory);
  table.add(SYS_unlinkat, remove_path);
  table.add(SYS_renameat2, rename_path);
  table.add(SYS_renameat, [](Thread& thread, int from_base, Address from, int to_base, Address to) {
    rename_path(thread, from_base, from, to_base, to, 0);
  });
  table.add(SYS_linkat, link_path);
  table.add(SYS_readlinkat, read_link);
  table.add_constant({SYS_symlink, SYS_symlinkat}, -EPERM);  // as on a file system without them
  table.add(SYS_truncate, truncate_path);
  table.add(SYS_getcwd, get_directory);
  table.add(SYS_chdir, [](Thread& thread, Address path) {
    Place place = resolve(thread, AT_FDCWD, path);
    place.ends_with_slash = true;
    thread.process.directory = place.existing();
  });
  table.add(SYS_fchdir, [](Thread& thread, int descriptor) {
    thread.process.directory = thread.descriptors.get<Directory>(descriptor, ENOTDIR)->inode;
  });
}

}  // namespace perdure::posix

#include "net/objects/folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <ranges>
#include <system_error>

#include "engine/base/bytes.h"
#include "engine/base/hex.h"
#include "engine/base/percent.h"
#include "net/disk/disk.h"
#include "net/loop/fd.h"

namespace perdure::net {
namespace {

namespace fs = std::filesystem;

bool plain(char c, bool first) {
  const bool word = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  return word || c == '-' || c == '_' || (c == '.' && !first);
}

std::string name_of_key(std::string_view key) {
  std::string name;
  for (const char c : key) {
    if (plain(c, name.empty())) {
      name += c;
    } else {
      name.append("%").append(hexadecimal({&c, 1}));
    }
  }
  return name;
}

// Two independent 64-bit hashes and the length.
std::string etag_of(std::string_view bytes) {
  return padded_hexadecimal(hash64(bytes)) + padded_hexadecimal(hash64(bytes, bytes.size() + 1));
}

constexpr std::string_view object_suffix = ".obj";
constexpr std::size_t name_bytes_max = 250;
constexpr std::size_t piece_bytes_max = 1 << 20;  // in memory during a put
constexpr auto abandoned_after = std::chrono::hours(24);

// The subfolder for one segment of a key. Its name is never empty and never ends with the suffix.
std::string subfolder_name(std::string_view segment) {
  std::string name = segment.empty() ? "%" : name_of_key(segment);
  if (name.ends_with(object_suffix)) name.replace(name.size() - object_suffix.size(), 1, "%2e");
  return name;
}

std::string object_file_name(std::string_view segment) {
  return (segment.empty() ? "%" : name_of_key(segment)).append(object_suffix);
}

std::string segment_of_name(std::string_view name) {
  return name == "%" ? "" : percent_decode(name);
}

// "a/b/" for the key "a/b/c".
std::string subfolders_of(std::string_view key) {
  std::string path;
  for (auto slash = key.find('/'); slash != std::string_view::npos; slash = key.find('/')) {
    path.append(subfolder_name(key.substr(0, slash))).append("/");
    key.remove_prefix(slash + 1);
  }
  return path;
}

// Missing permissions are `invalid`, as with S3: an operator must act.
std::unexpected<Error> read_error(std::string_view doing, std::string_view path, int number) {
  Error error = disk_error(doing, path, number);
  if (number == EACCES || number == EPERM || number == EROFS) error.code = Code::invalid;
  return std::unexpected(std::move(error));
}

// A failed write must not look like a missing object or a failed condition.
std::unexpected<Error> write_error(std::string_view doing, std::string_view path, int number) {
  Error error = read_error(doing, path, number).error();
  if (error.code == Code::not_found || error.code == Code::conflict) error.code = Code::failed;
  return std::unexpected(std::move(error));
}

// What follows blocks; errors are errno.

Result<std::string> read_now(const std::string& path, std::uint64_t at = 0,
                             std::size_t size = std::string::npos) {
  const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat facts = {};
  if (!file.open() || ::fstat(file.get(), &facts) != 0) {
    return read_error("reading object", path, errno);
  }
  const auto total = static_cast<std::uint64_t>(facts.st_size);
  std::string bytes(std::min<std::uint64_t>(size, total - std::min(at, total)), '\0');
  for (std::size_t taken = 0; taken < bytes.size();) {
    const ::ssize_t count = ::pread(file.get(), bytes.data() + taken, bytes.size() - taken,
                                    static_cast<::off_t>(at + taken));
    if (count <= 0) return read_error("reading object", path, count == 0 ? EIO : errno);
    taken += static_cast<std::size_t>(count);
  }
  return bytes;
}

Result<void> append_now(const Fd& file, const std::string& path, std::string_view bytes) {
  while (!bytes.empty()) {
    const ::ssize_t count = ::write(file.get(), bytes.data(), bytes.size());
    if (count < 0) return write_error("writing object", path, errno);
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  return {};
}

// Syncs the folders from that of `path` up to `top`.
Result<void> sync_folders_now(const fs::path& top, const fs::path& path) {
  for (fs::path folder = path.parent_path();; folder = folder.parent_path()) {
    const Fd file(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    // A subfolder is missing if the object has been removed meanwhile.
    if (file.open() ? ::fsync(file.get()) != 0 : errno != ENOENT) {
      return write_error("syncing bucket", folder.native(), errno);
    }
    if (folder.native().size() <= top.native().size()) return {};
  }
}

Result<void> create_bucket_now(const std::string& folder) {
  std::error_code error;
  fs::path existing = fs::absolute(folder, error);
  if (fs::is_directory(existing, error)) return {};
  while (existing.has_relative_path() && !fs::exists(existing, error)) {
    existing = existing.parent_path();
  }
  fs::create_directories(folder, error);
  if (error) return write_error("creating bucket", folder, error.value());
  return sync_folders_now(existing, fs::absolute(folder, error));
}

void sweep_now(const std::string& folder) {
  std::error_code error, ignored;
  for (fs::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    if (!entry->path().filename().native().starts_with(".new-")) continue;
    const auto written = entry->last_write_time(ignored);
    if (!ignored && written < fs::file_time_type::clock::now() - abandoned_after) {
      fs::remove(entry->path(), ignored);
    }
  }
}

// Names change only under this lock.
Result<Fd> lock_bucket_now(const std::string& folder) {
  Fd lock(::open((folder + "/.lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (lock.open() && ::flock(lock.get(), LOCK_EX) == 0) return lock;
  return write_error("locking bucket", folder, errno);
}

std::unexpected<Error> condition_fails(const std::string& path) {
  return fail(Code::conflict, "object '" + path + "' does not meet the precondition of the write");
}

// Gives the finished file `fresh` its name.  All puts pass here one by one.
Result<void> name_now(const std::string& folder, const std::string& fresh, const std::string& path,
                      const io::PutIf& condition) {
  const Result<Fd> lock = lock_bucket_now(folder);
  if (!lock) return std::unexpected(lock.error());
  if (condition.kind == io::PutIf::Kind::etag) {
    const Result<std::string> current = read_now(path);
    if (!current && current.error().code != Code::not_found)
      return std::unexpected(current.error());
    if (!current || etag_of(*current) != condition.etag) return condition_fails(path);
  }
  std::error_code error;
  fs::create_directories(fs::path(path).parent_path(), error);
  if (error) return write_error("creating the folder of object", path, error.value());
  if (condition.kind == io::PutIf::Kind::absent) {
    if (::link(fresh.c_str(), path.c_str()) == 0) return {};
    // Without hard links, the bucket's lock alone keeps other writers out.
    if (errno == EEXIST || ::access(path.c_str(), F_OK) == 0) return condition_fails(path);
    if (errno == ENOENT && ::rename(fresh.c_str(), path.c_str()) == 0) return {};
  } else if (::rename(fresh.c_str(), path.c_str()) == 0) {
    return {};
  }
  return write_error("committing object", path, errno);
}

Result<void> remove_now(const std::string& folder, const std::string& path) {
  if (::access(path.c_str(), F_OK) != 0 && errno == ENOENT) return {};
  const Result<Fd> lock = lock_bucket_now(folder);
  if (!lock) return std::unexpected(lock.error());
  if (::unlink(path.c_str()) != 0 && errno != ENOENT) {
    return write_error("removing object", path, errno);
  }
  fs::path empty = fs::path(path).parent_path();
  while (empty.native().size() > folder.size() && ::rmdir(empty.c_str()) == 0) {
    empty = empty.parent_path();
  }
  return {};
}

// Calls `each` with the entries of a folder. A missing folder has none.
Result<void> scan_now(const std::string& folder,
                      const std::function<void(const fs::directory_entry&, std::string)>& each) {
  std::error_code error;
  for (fs::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    std::string name = entry->path().filename().string();
    if (!name.starts_with('.')) each(*entry, std::move(name));
  }
  if (error && error.value() != ENOENT) return read_error("listing bucket", folder, error.value());
  return {};
}

Result<void> list_flat_now(const std::string& folder, std::string_view prefix,
                           std::vector<std::string>& keys) {
  return scan_now(folder, [&](const fs::directory_entry&, const std::string& name) {
    std::string key = percent_decode(name);
    if (key.starts_with(prefix)) keys.push_back(std::move(key));
  });
}

// Skips names that no key maps to, such as "lost+found".
Result<void> list_nested_now(const std::string& folder, std::string_view prefix,
                             std::vector<std::string>& keys) {
  std::vector<std::string> pending = {std::string(prefix.substr(0, prefix.rfind('/') + 1))};
  while (!pending.empty()) {
    const std::string parent = std::move(pending.back());
    pending.pop_back();
    const auto visit = [&](const fs::directory_entry& entry, const std::string& name) {
      const bool is_object = name.ends_with(object_suffix);
      const std::string segment =
          segment_of_name(name.substr(0, name.size() - (is_object ? object_suffix.size() : 0)));
      std::string key = parent + segment;
      if (!key.starts_with(prefix)) return;
      std::error_code error;  // the scan of the subfolder reports it
      if (is_object) {
        if (object_file_name(segment) == name) keys.push_back(std::move(key));
      } else if (subfolder_name(segment) == name && (entry.is_directory(error) || error)) {
        pending.push_back(key + "/");
      }
    };
    TRY_VOID(scan_now(folder + "/" + subfolders_of(parent), visit));
  }
  return {};
}

template <class Job>
auto off_loop(Offload& offload, Job job) {
  decltype(job()) result = fail(Code::cancelled, "the process is stopping");
  offload.run([&] { result = job(); });
  return result;
}

}  // namespace

Result<std::string> FolderObjects::path_of(std::string_view key) const {
  const std::string path =
      layout_ == Layout::flat
          ? name_of_key(key)
          : subfolders_of(key) + object_file_name(key.substr(key.rfind('/') + 1));
  const auto too_long = [](const auto& name) { return name.size() > name_bytes_max; };
  if (key.empty() || std::ranges::any_of(std::views::split(path, '/'), too_long)) {
    return fail(Code::invalid, "'" + std::string(key) +
                                   "' is not a valid object key: it must encode to 1 to 250 bytes");
  }
  return folder_ + "/" + path;
}

Result<void> FolderObjects::store(std::string_view key, std::uint64_t size, const Source& source,
                                  const io::PutIf& condition) {
  TRY(path, path_of(key));
  const std::string fresh = folder_ + "/.new-" + padded_hexadecimal(random_.draw("objects.new"));
  const bool sweep = !std::exchange(swept_, true);
  TRY(file, off_loop(offload_, [&]() -> Result<Fd> {
        TRY_VOID(create_bucket_now(folder_));
        if (sweep) sweep_now(folder_);
        Fd created(::open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
        if (!created.open()) return write_error("writing object", path, errno);
        return created;
      }));
  const auto fill = [&]() -> Result<void> {
    for (std::uint64_t left = size; left > 0;) {
      TRY(piece, source(std::min<std::uint64_t>(left, piece_bytes_max)));
      CHECK(!piece.empty());
      CHECK(piece.size() <= left);
      left -= piece.size();
      TRY_VOID(off_loop(offload_, [&] { return append_now(file, path, piece); }));
    }
    return {};
  };
  Result<void> done = fill();
  return off_loop(offload_, [&] {
    if (done && ::fsync(file.get()) != 0) done = write_error("syncing object", path, errno);
    file = Fd();
    if (done) done = name_now(folder_, fresh, path, condition);
    ::unlink(fresh.c_str());  // gone already after a rename
    return done ? sync_folders_now(folder_, path) : done;
  });
}

Result<std::string> FolderObjects::put(std::string_view key, std::string_view bytes,
                                       io::PutIf condition, Instant) {
  std::string_view rest = bytes;
  const auto source = [&](std::size_t size_max) -> Result<std::string> {
    std::string piece(rest.substr(0, size_max));
    rest.remove_prefix(piece.size());
    return piece;
  };
  TRY_VOID(store(key, bytes.size(), source, condition));
  return etag_of(bytes);
}

Result<void> FolderObjects::put_stream(std::string_view key, std::uint64_t size,
                                       const Source& source, Instant) {
  return store(key, size, source, {});
}

Result<io::Object> FolderObjects::get(std::string_view key, Instant deadline) {
  TRY(bytes, get_range(key, 0, std::string::npos, deadline));
  std::string etag = etag_of(bytes);
  return io::Object{.bytes = std::move(bytes), .etag = std::move(etag)};
}

Result<std::string> FolderObjects::get_range(std::string_view key, std::uint64_t at,
                                             std::size_t size, Instant) {
  TRY(path, path_of(key));
  return off_loop(offload_, [&] { return read_now(path, at, size); });
}

Result<std::vector<std::string>> FolderObjects::list(std::string_view prefix, Instant) {
  return off_loop(offload_, [&]() -> Result<std::vector<std::string>> {
    std::vector<std::string> keys;
    TRY_VOID(layout_ == Layout::flat ? list_flat_now(folder_, prefix, keys)
                                     : list_nested_now(folder_, prefix, keys));
    std::ranges::sort(keys);
    return keys;
  });
}

Result<void> FolderObjects::remove(std::string_view key, Instant) {
  TRY(path, path_of(key));
  return off_loop(offload_, [&] { return remove_now(folder_, path); });
}

}  // namespace perdure::net

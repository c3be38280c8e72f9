#include "engine/rocks/direct_env.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <algorithm>
#include <array>
#include <utility>

#include "engine/base/bytes.h"

namespace perdure::rocks {
namespace {

constexpr std::size_t direct_alignment = 4096;  // of the memory, position and size of a write

class DirectFile final : public rocksdb::FSWritableFile {
 public:
  using IOStatus = rocksdb::IOStatus;
  using IOOptions = rocksdb::IOOptions;
  using Debug = rocksdb::IODebugContext;

  DirectFile(std::unique_ptr<rocksdb::FSWritableFile> file, io::FileDigest& digest)
      : file_(std::move(file)), digest_(digest) {}

  using FSWritableFile::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options, Debug* debug) override {
    if (is_finished_) return IOStatus::IOError("cannot append to a finished SST file");
    for (std::string_view rest(data.data(), data.size()); !rest.empty();) {
      const std::size_t copied = rest.copy(piece_->bytes.data() + used_, piece_bytes - used_);
      rest.remove_prefix(copied);
      used_ += copied;
      if (used_ < piece_bytes) break;
      if (IOStatus status = write_piece(options, debug); !status.ok()) return status;
    }
    return IOStatus::OK();
  }
  IOStatus Flush(const IOOptions&, Debug*) override { return IOStatus::OK(); }
  IOStatus Sync(const IOOptions& options, Debug* debug) override {
    const IOStatus status = finish(options, debug);
    return status.ok() ? file_->Sync(options, debug) : status;
  }
  // A file that was not synced is abandoned.
  IOStatus Close(const IOOptions& options, Debug* debug) override {
    return file_->Close(options, debug);
  }
  std::uint64_t GetFileSize(const IOOptions&, Debug*) override { return digest_.size + used_; }

 private:
  static constexpr std::size_t piece_bytes = io::FileDigest::piece_bytes;
  struct alignas(direct_alignment) Piece {
    std::array<char, piece_bytes> bytes;
  };

  IOStatus write_piece(const IOOptions& options, Debug* debug) {
    char* const bytes = piece_->bytes.data();
    const std::size_t size = std::exchange(used_, 0);
    digest_.checksum = hash64({bytes, size}, digest_.checksum);
    digest_.size += size;
    const std::size_t padding = file_->use_direct_io() ? (0 - size) % direct_alignment : 0;
    std::fill_n(bytes + size, padding, '\0');
    const IOStatus status = file_->Append({bytes, size + padding}, options, debug);
    return status.ok() && padding > 0 ? file_->Truncate(digest_.size, options, debug) : status;
  }
  IOStatus finish(const IOOptions& options, Debug* debug) {
    is_finished_ = true;
    return used_ == 0 ? IOStatus::OK() : write_piece(options, debug);
  }

  const std::unique_ptr<rocksdb::FSWritableFile> file_;
  io::FileDigest& digest_;
  const std::unique_ptr<Piece> piece_ = std::make_unique_for_overwrite<Piece>();
  std::size_t used_ = 0;
  bool is_finished_ = false;
};

class DirectFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  DirectFileSystem(const std::shared_ptr<rocksdb::FileSystem>& files, io::FileDigest& digest)
      : FileSystemWrapper(files), digest_(digest) {}

  const char* Name() const override { return "PerdureDirectFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::FileOptions direct = options;
    direct.use_direct_writes = true;
    direct.use_mmap_writes = false;
    std::unique_ptr<rocksdb::FSWritableFile> file;
    rocksdb::IOStatus status = target()->NewWritableFile(path, direct, &file, debug);
    if (!status.ok() || file->GetRequiredBufferAlignment() > direct_alignment) {
      file.reset();
      status = target()->NewWritableFile(path, options, &file, debug);
    }
    if (status.ok()) *result = std::make_unique<DirectFile>(std::move(file), digest_);
    return status;
  }

 private:
  io::FileDigest& digest_;
};

class DirectEnv final : public rocksdb::EnvWrapper {
 public:
  DirectEnv(rocksdb::Env* env, io::FileDigest& digest) : EnvWrapper(env) {
    file_system_ = std::make_shared<DirectFileSystem>(env->GetFileSystem(), digest);
    system_clock_ = env->GetSystemClock();
  }
};

}  // namespace

std::unique_ptr<rocksdb::Env> direct_env(rocksdb::Env* env, io::FileDigest& digest) {
  return std::make_unique<DirectEnv>(env, digest);
}

}  // namespace perdure::rocks

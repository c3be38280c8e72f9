#include "engine/rocks/adapted_env.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <map>
#include <mutex>
#include <utility>

#include "engine/rocks/spin_lock.h"

namespace perdure::rocks {
namespace {

class BorrowedDirectory final : public rocksdb::FSDirectoryWrapper {
 public:
  using FSDirectoryWrapper::FSDirectoryWrapper;
  rocksdb::IOStatus Close(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return rocksdb::IOStatus::OK();
  }
};

// The table files that could not be written, by path. Compactions run on several threads.
class FailedFiles {
 public:
  void add(const std::string& path, const rocksdb::IOStatus& error) {
    const std::lock_guard guard(lock_);
    errors_.emplace(path, error);
  }
  void remove(const std::string& path) {
    const std::lock_guard guard(lock_);
    errors_.erase(path);
  }
  rocksdb::IOStatus status_of(const std::string& path) const {
    const std::lock_guard guard(lock_);
    const auto found = errors_.find(path);
    return found == errors_.end() ? rocksdb::IOStatus::OK() : found->second;
  }

 private:
  mutable SpinLock lock_;
  std::map<std::string, rocksdb::IOStatus> errors_;
};

// Holds back the errors of a compaction's output for as long as that may be an empty table.
class TableFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  TableFile(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path, FailedFiles& failed)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), failed_(failed) {}

  // RocksDB gives this hint for the tables that it builds, but not for those that it copies.
  void SetWriteLifeTimeHint(rocksdb::Env::WriteLifeTimeHint hint) override {
    is_verified_before_use_ = true;
    target()->SetWriteLifeTimeHint(hint);
  }

  using FSWritableFileOwnerWrapper::Append;
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    bytes_ += data.size();
    return hold_back(target()->Append(data, options, debug));
  }
  rocksdb::IOStatus Flush(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override {
    return hold_back(target()->Flush(options, debug));
  }
  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* debug) override {
    return hold_back(target()->Sync(options, debug));
  }
  rocksdb::IOStatus Close(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override {
    return hold_back(target()->Close(options, debug));
  }

 private:
  static constexpr std::size_t empty_table_bytes_max = 4096;

  rocksdb::IOStatus hold_back(rocksdb::IOStatus status) {
    if (status.ok() || !is_verified_before_use_ || bytes_ > empty_table_bytes_max) return status;
    failed_.add(path_, status);
    return rocksdb::IOStatus::OK();
  }

  const std::string path_;
  FailedFiles& failed_;
  std::size_t bytes_ = 0;
  bool is_verified_before_use_ = false;
};

class AdaptedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  AdaptedFileSystem(const std::shared_ptr<rocksdb::FileSystem>& files, std::string database_folder)
      : FileSystemWrapper(files), database_folder_(std::move(database_folder)) {}

  const char* Name() const override { return "PerdureFileSystem"; }

  // DB::Open makes the first call, before any other thread can use the database.
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* result,
                                 rocksdb::IODebugContext* debug) override {
    if (path != database_folder_) return target()->NewDirectory(path, options, result, debug);
    if (directory_ == nullptr) {
      rocksdb::IOStatus opened = target()->NewDirectory(path, options, &directory_, debug);
      if (!opened.ok()) return opened;
    }
    *result = std::make_unique<BorrowedDirectory>(directory_.get());
    return rocksdb::IOStatus::OK();
  }

  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus linked = target()->LinkFile(from, to, options, debug);
    const std::string text = linked.ToString();  // RocksDB does not keep errno.
    for (const char* reason : {"Operation not permitted", "Function not implemented",
                               "Operation not supported", "Permission denied", "Too many links"}) {
      if (text.ends_with(reason)) return rocksdb::IOStatus::NotSupported(text);
    }
    return linked;
  }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus created = target()->NewWritableFile(path, options, result, debug);
    if (created.ok() && path.starts_with(database_folder_) && path.ends_with(".sst")) {
      *result = std::make_unique<TableFile>(std::move(*result), path, failed_);
    }
    return created;
  }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                                        rocksdb::IODebugContext* debug) override {
    if (rocksdb::IOStatus written = failed_.status_of(path); !written.ok()) return written;
    return target()->NewRandomAccessFile(path, options, result, debug);
  }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus deleted = target()->DeleteFile(path, options, debug);
    if (deleted.ok()) failed_.remove(path);
    return deleted;
  }

 private:
  const std::string database_folder_;
  FailedFiles failed_;
  std::unique_ptr<rocksdb::FSDirectory> directory_;
};

class AdaptedEnv final : public rocksdb::EnvWrapper {
 public:
  AdaptedEnv(rocksdb::Env* env, const std::string& database_folder) : EnvWrapper(env) {
    file_system_ = std::make_shared<AdaptedFileSystem>(env->GetFileSystem(), database_folder);
    system_clock_ = env->GetSystemClock();
  }

  // An export links through the Env, and an ingestion through the FileSystem.
  rocksdb::Status LinkFile(const std::string& from, const std::string& to) override {
    return file_system_->LinkFile(from, to, {}, nullptr);
  }
  rocksdb::Status DeleteFile(const std::string& path) override {
    return file_system_->DeleteFile(path, {}, nullptr);
  }
};

}  // namespace

std::unique_ptr<rocksdb::Env> adapted_env(rocksdb::Env* env, const std::string& database_folder) {
  return std::make_unique<AdaptedEnv>(env, database_folder);
}

}  // namespace perdure::rocks

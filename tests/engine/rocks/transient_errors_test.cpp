// An I/O error while the database opens must never be taken for damage, which deletes all tables.
#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <atomic>
#include <filesystem>
#include <iterator>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "engine/rocks/database.h"
#include "tests/engine/rocks/rocks_host.h"

namespace perdure::rocks {
namespace {

// Fails every call from the `from`th on that lists a folder, measures a file or opens one to read.
class FailingEnv final : public rocksdb::EnvWrapper {
 public:
  explicit FailingEnv(int from) : EnvWrapper(rocksdb::Env::Default()), calls_left_(from) {}
  bool has_failed() const { return calls_left_ < 0; }

  rocksdb::Status GetChildren(const std::string& path, std::vector<std::string>* names) override {
    return fails() ? error() : target()->GetChildren(path, names);
  }
  rocksdb::Status GetFileSize(const std::string& path, std::uint64_t* size) override {
    return fails() ? error() : target()->GetFileSize(path, size);
  }
  rocksdb::Status NewSequentialFile(const std::string& path,
                                    std::unique_ptr<rocksdb::SequentialFile>* file,
                                    const rocksdb::EnvOptions& options) override {
    return fails() ? error() : target()->NewSequentialFile(path, file, options);
  }
  rocksdb::Status NewRandomAccessFile(const std::string& path,
                                      std::unique_ptr<rocksdb::RandomAccessFile>* file,
                                      const rocksdb::EnvOptions& options) override {
    return fails() ? error() : target()->NewRandomAccessFile(path, file, options);
  }

 private:
  bool fails() { return --calls_left_ < 0; }
  static rocksdb::Status error() { return rocksdb::Status::IOError("Too many open files"); }

  std::atomic<int> calls_left_;
};

// Counts the MANIFEST files that are begun, and fails the `failing_sync`th sync from now on.
class ManifestEnv final : public rocksdb::EnvWrapper {
 public:
  ManifestEnv() : EnvWrapper(rocksdb::Env::Default()) {}

  rocksdb::Status NewWritableFile(const std::string& path,
                                  std::unique_ptr<rocksdb::WritableFile>* file,
                                  const rocksdb::EnvOptions& options) override {
    const rocksdb::Status opened = target()->NewWritableFile(path, file, options);
    if (!opened.ok() || !path.contains("MANIFEST")) return opened;
    ++manifests;
    *file = std::make_unique<Manifest>(std::move(*file), failing_sync);
    return opened;
  }

  std::atomic<int> manifests = 0, failing_sync = 0;

 private:
  class Manifest final : public rocksdb::WritableFileWrapper {
   public:
    Manifest(std::unique_ptr<rocksdb::WritableFile> file, std::atomic<int>& syncs_left)
        : WritableFileWrapper(file.get()), file_(std::move(file)), syncs_left_(syncs_left) {}
    rocksdb::Status Sync() override {
      return --syncs_left_ == 0 ? rocksdb::Status::NoSpace("No space left") : file_->Sync();
    }

   private:
    const std::unique_ptr<rocksdb::WritableFile> file_;
    std::atomic<int>& syncs_left_;
  };
};

// A disk with space for a new MANIFEST, but not for the file that would make it the current one.
class NearlyFullEnv final : public rocksdb::EnvWrapper {
 public:
  NearlyFullEnv() : EnvWrapper(rocksdb::Env::Default()) {}

  rocksdb::Status NewWritableFile(const std::string& path,
                                  std::unique_ptr<rocksdb::WritableFile>* file,
                                  const rocksdb::EnvOptions& options) override {
    return path.ends_with(".dbtmp") ? rocksdb::Status::NoSpace("No space left")
                                    : target()->NewWritableFile(path, file, options);
  }
};

TEST(RocksDatabase, FailedOpensDoNotFillTheDisk) {
  std::string folder = testing::TempDir() + "perdure_rocks_XXXXXX";
  ASSERT_TRUE(mkdtemp(folder.data()));
  const Options options{.data_folder = folder};
  tests::AtOnce offload;
  ASSERT_TRUE(Database::open(options).value()->front(offload)->open("p").value()->ingest(
      {.changes = {{.key = "key", .value = "value"}}}));
  NearlyFullEnv env;
  std::vector<std::ptrdiff_t> files;
  for (int attempt = 0; attempt < 8; ++attempt) {
    ASSERT_FALSE(Database::open(options, &env));
    files.push_back(std::ranges::distance(std::filesystem::recursive_directory_iterator(folder)));
  }
  EXPECT_EQ(files.back(), files.front());
  EXPECT_EQ(Database::open(options).value()->front(offload)->open("p").value()->get("key").value(),
            "value");
  std::filesystem::remove_all(folder);
}

// RocksDB would resume on a thread of its own, and then abort at the next ingestion.
TEST(RocksDatabase, StaysStoppedAfterItsManifestLackedSpace) {
  std::string folder = testing::TempDir() + "perdure_rocks_XXXXXX";
  ASSERT_TRUE(mkdtemp(folder.data()));
  ManifestEnv env;
  tests::AtOnce offload;
  {
    const auto database = Database::open({.data_folder = folder}, &env).value();
    const auto tables = database->front(offload);
    const auto family = tables->open("p").value();
    for (const char* value : {"old", "new"})
      ASSERT_TRUE(family->ingest({.changes = {{.key = "key", .value = value}}}));
    env.manifests = 0;
    env.failing_sync = 1;
    ASSERT_FALSE(family->reclaim());
    for (int attempt = 0; attempt < 10'000; ++attempt) {
      ASSERT_FALSE(family->ingest({.changes = {{.key = "key", .value = "value"}}}));
      std::this_thread::yield();
    }
  }
  EXPECT_EQ(env.manifests, 0);
  std::filesystem::remove_all(folder);
}

TEST(RocksDatabase, AnIoErrorAtOpenDeletesNothing) {
  std::string folder = testing::TempDir() + "perdure_rocks_XXXXXX";
  ASSERT_TRUE(mkdtemp(folder.data()));
  const Options options{.data_folder = folder};
  tests::AtOnce offload;
  for (int from = 0;; ++from) {
    std::filesystem::remove_all(folder + "/" + options.folder);
    {
      const auto fresh = Database::open(options).value();
      ASSERT_TRUE(fresh->front(offload)->open("p").value()->ingest(
          {.changes = {{.key = "key", .value = "value"}}}));
    }
    FailingEnv env(from);
    const auto dropped = [from](const Error& why) { ADD_FAILURE() << from << ": " << why.detail; };
    (void)Database::open_or_begin_anew(options, dropped, &env);
    const auto database = Database::open(options).value();
    ASSERT_EQ(database->front(offload)->open("p").value()->get("key").value(), "value") << from;
    if (!env.has_failed()) break;
  }
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace perdure::rocks

// Checks the tables on a machine that lacks descriptors, space or hard links.
#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <atomic>
#include <filesystem>
#include <memory>
#include <string>

#include "engine/rocks/database.h"
#include "tests/engine/rocks/rocks_host.h"

namespace perdure::rocks::adapted_env_test {
namespace {

class LimitedFile final : public rocksdb::WritableFileWrapper {
 public:
  LimitedFile(std::unique_ptr<rocksdb::WritableFile> file, std::atomic<int>& appends_left)
      : WritableFileWrapper(file.get()), file_(std::move(file)), appends_left_(appends_left) {}

  using WritableFileWrapper::Append;
  rocksdb::Status Append(const rocksdb::Slice& data) override {
    return appends_left_-- == 0 ? rocksdb::Status::NoSpace() : file_->Append(data);
  }

 private:
  std::unique_ptr<rocksdb::WritableFile> file_;
  std::atomic<int>& appends_left_;
};

class LimitedEnv final : public rocksdb::EnvWrapper {
 public:
  LimitedEnv() : EnvWrapper(rocksdb::Env::Default()) {}

  rocksdb::Status NewDirectory(const std::string& path,
                               std::unique_ptr<rocksdb::Directory>* result) override {
    return lacks_descriptors ? exhausted() : target()->NewDirectory(path, result);
  }
  rocksdb::Status NewWritableFile(const std::string& path,
                                  std::unique_ptr<rocksdb::WritableFile>* result,
                                  const rocksdb::EnvOptions& options) override {
    if (lacks_descriptors) return exhausted();
    rocksdb::Status created = target()->NewWritableFile(path, result, options);
    if (created.ok() && path.contains("MANIFEST")) {
      *result = std::make_unique<LimitedFile>(std::move(*result), manifest_appends_left);
    }
    return created;
  }
  rocksdb::Status LinkFile(const std::string& from, const std::string& to) override {
    return link_error.ok() ? target()->LinkFile(from, to) : link_error;
  }

  std::atomic<bool> lacks_descriptors = false;
  std::atomic<int> manifest_appends_left = -1;  // Before one that lacks space.
  rocksdb::Status link_error;

 private:
  static rocksdb::Status exhausted() { return rocksdb::Status::IOError("Too many open files"); }
};

struct RocksOnALimitedMachine : testing::Test {
  void SetUp() override {
    ASSERT_TRUE(mkdtemp(folder.data()));
    database = Database::open({.data_folder = folder}, &env).value();
    tables = database->front(offload);
  }
  void TearDown() override {
    tables.reset();
    database.reset();
    std::filesystem::remove_all(folder);
  }

  std::string folder = testing::TempDir() + "perdure_rocks_XXXXXX";
  LimitedEnv env;
  tests::AtOnce offload;
  std::unique_ptr<Database> database;
  std::unique_ptr<io::Tables> tables;
  const io::Run run{.changes = {{.key = "key", .value = "value"}}};
};

TEST_F(RocksOnALimitedMachine, AFirstCheckpointThatLackedDescriptorsSucceedsLater) {
  const auto family = tables->open("p").value();
  env.lacks_descriptors = true;
  const Result<void> first = family->ingest(run);
  ASSERT_FALSE(first);
  EXPECT_EQ(first.error().code, Code::retry_later) << first.error().detail;
  env.lacks_descriptors = false;
  const Result<void> second = family->ingest(run);
  ASSERT_TRUE(second) << second.error().detail;
  EXPECT_EQ(family->get("key").value(), "value");
}

TEST_F(RocksOnALimitedMachine, AManifestThatLackedSpaceStopsTheTablesUntilTheyAreOpenedAgain) {
  auto family = tables->open("p").value();
  ASSERT_TRUE(family->ingest(run));
  const io::Run later{.changes = {{.key = "key", .value = "later"}}};
  env.manifest_appends_left = 1;  // An ingestion reserves its file numbers first.
  ASSERT_FALSE(family->ingest(later));
  const Result<void> refused = family->ingest(later);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::failed);
  EXPECT_TRUE(refused.error().detail.contains("No space")) << refused.error().detail;

  family.reset();
  tables.reset();
  database.reset();
  database = Database::open({.data_folder = folder}, &env).value();
  tables = database->front(offload);
  family = tables->open("p").value();
  EXPECT_EQ(family->get("key").value(), "value");
  EXPECT_TRUE(family->ingest(later));
}

TEST_F(RocksOnALimitedMachine, SnapshotsAreWrittenAndRestoredWithoutHardLinks) {
  int number = 0;
  for (const rocksdb::Status& error : {rocksdb::Status::NotSupported("No cross FS links allowed"),
                                       rocksdb::Status::IOError("Operation not permitted")}) {
    env.link_error = error;
    const std::string name = "p" + std::to_string(++number);
    const auto family = tables->open(name).value();
    ASSERT_TRUE(family->ingest(run)) << error.ToString();
    ASSERT_TRUE(family->export_to(name)) << error.ToString();
    for (const std::string& copy : {name + "a", name + "b"}) {  // An import keeps the snapshot.
      ASSERT_TRUE(tables->import_family(copy, name)) << error.ToString();
      EXPECT_EQ(tables->open(copy).value()->get("key").value(), "value");
    }
    EXPECT_TRUE(std::filesystem::is_empty(folder + "/tables/runs"));
  }
}

}  // namespace
}  // namespace perdure::rocks::adapted_env_test

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "net/disk/disk.h"
#include "tests/net/run_on_loop.h"
#include "tests/net/temporary_folder.h"

namespace perdure::net {
namespace {

// The write-ahead log relies on this: a record that it accepted cannot meet a full disk.
TEST(FolderFile, GrowingByTruncateReservesTheSpace) {
  constexpr off_t size = 1 << 20, block_bytes = 512;
  const TemporaryFolder folder;
  Loop loop;
  Pool pool("test", 1);
  Offload offload(loop, pool);
  FolderDisk disk(folder.path(), offload, offload);
  run_on(loop, [&] {
    const auto file = disk.open("segment", io::Open::create);
    ASSERT_TRUE(file);
    EXPECT_TRUE((*file)->truncate(size));
  });
  struct stat facts = {};
  ASSERT_EQ(::stat((folder.path() + "/segment").c_str(), &facts), 0);
  EXPECT_EQ(facts.st_size, size);
  EXPECT_GE(facts.st_blocks * block_bytes, size);
}

}  // namespace
}  // namespace perdure::net

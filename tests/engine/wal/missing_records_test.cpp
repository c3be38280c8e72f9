// Recovery must know of records that were written and are no longer there.
#include <gtest/gtest.h>

#include <string>

#include "engine/wal/loglets.h"
#include "tests/engine/wal/wal_node.h"

namespace perdure::wal::missing_records_test {
namespace {

// Returns the error of the next start, after the file has lost all but `kept` bytes of a record.
std::string start_after_a_cut(std::size_t kept) {
  WalNode node;
  node.start();
  const std::string record(1000, 'r');
  EXPECT_TRUE(node.run([&] { EXPECT_TRUE(node.write(1, 1, record)); }));
  node.lose_power();
  const std::string path = node.only_segment(), bytes = node.disk.bytes(path);
  node.disk.put(path, bytes.substr(0, bytes.find(record) + kept));
  node.try_start();
  return node.error;
}

TEST(MissingRecords, AFileThatEndsInsideARecordIsCorrupt) {
  EXPECT_TRUE(start_after_a_cut(500).contains("is cut short")) << start_after_a_cut(500);
}

TEST(MissingRecords, TheListOfLogletsGivesTheLastOffset) {
  const std::string roster =
      encode_roster({{.loglet = LogletId(1), .trim_point = Offset(2), .last = Offset(6)}});
  Loglets loglets;
  ASSERT_TRUE(loglets.apply({.kind = Kind::roster}, roster, {}));
  EXPECT_EQ(loglets.find(LogletId(1)).value().last, Offset(6));
}

}  // namespace
}  // namespace perdure::wal::missing_records_test

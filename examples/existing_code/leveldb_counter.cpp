// Counts in a LevelDB database, with synced writes. It exits at any error.
#include <leveldb/db.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>

#include "programs.h"

namespace {

void require(const leveldb::Status& status) {
  if (status.ok()) return;
  // LevelDB reports a file that its CURRENT or its manifest names, and that is gone, in both ways.
  const bool is_corrupt = status.IsCorruption() || status.IsNotFound();
  std::fprintf(is_corrupt ? stdout : stderr, "%s: %s\n", is_corrupt ? "corrupt" : "error",
               status.ToString().c_str());
  std::_Exit(1);
}

}  // namespace

int leveldb_counter_main(int /*argc*/, char** /*argv*/) {
  leveldb::Options options;
  options.create_if_missing = true;
  options.write_buffer_size = 64 << 10;  // so that it flushes and compacts often
  leveldb::DB* database = nullptr;
  require(leveldb::DB::Open(options, ".", &database));
  std::string value;
  if (const leveldb::Status status = database->Get({}, "count", &value);
      status.ToString() != "NotFound: ")
    require(status);
  long count = std::strtol(value.c_str(), nullptr, 10);
  std::printf("found %ld\n", count);
  leveldb::WriteOptions synced;
  synced.sync = true;
  while (true) {
    require(database->Put(synced, "count", std::to_string(++count) + std::string(8000, ' ')));
    std::printf("committed %ld\n", count);
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
}

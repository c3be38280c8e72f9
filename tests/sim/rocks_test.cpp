// RocksDB on a simulated disk: one thread, one order, the same bytes for the same seed.
#include <gtest/gtest.h>
#include <rocksdb/cache.h>
#include <rocksdb/version.h>
#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>
#endif

#include <algorithm>
#include <filesystem>
#include <map>

#include "engine/base/bytes.h"
#include "engine/io/tables.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/world/guests.h"
#include "sim/framework/world/universe.h"
#include "sim/perdure/rocks/disk_env.h"
#include "sim/perdure/rocks/machine.h"

namespace perdure::sim {
namespace {

using Rows = std::map<std::string, std::string>;

// A run of which every row says its number: torn, it would show two.
Rows rows_of(std::uint64_t number) {
  Rows rows;
  for (std::uint64_t i = 0; i < 200; ++i) {
    rows["row" + std::to_string(i)] = std::to_string(number) + " " + std::string(i, 'x');
  }
  return rows;
}

Result<void> ingest(io::Family& family, const Rows& rows) {
  io::Run run;
  for (const auto& [key, value] : rows) run.changes.push_back({.key = key, .value = value});
  return family.ingest(std::move(run));
}

// Ingests until it is killed; says what was said to be durable.
Factory ingester(std::uint64_t& durable) {
  return on_shard_0([&durable](io::World& world) {
    auto family = world.tables.open("partition-1");
    ASSERT_TRUE(family) << family.error().detail;
    for (std::uint64_t number = durable + 1;; ++number) {
      const Result<void> done = ingest(**family, rows_of(number));
      ASSERT_TRUE(done) << done.error().detail;
      durable = number;
      if (!world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(1))) return;
    }
  });
}

std::uint64_t number_in(Host& host) {
  std::map<std::string, std::uint64_t> seen;
  host.visit_rows("partition-1", [&seen](const std::string& key, const std::string& value) {
    seen[key] = std::stoull(value);
  });
  if (seen.empty()) return 0;
  for (const auto& [key, number] : seen) EXPECT_EQ(number, seen.begin()->second) << key;
  EXPECT_EQ(seen.size(), 200U);
  return seen.begin()->second;
}

// One life after the other, each cut short at some moment; the digest of all that happened.
std::string lives(std::uint64_t seed, std::uint64_t& last) {
  std::uint64_t durable = 0;
  Universe universe({.seed = seed, .rocks = true});
  Host& host = universe.add_host({.name = "n1"});
  host.start(ingester(durable));
  Dice dice = universe.dice("test.crashes");
  for (int life = 0; life < 12; ++life) {
    const Nanos until = universe.loop.now() + dice.between(20, 400) * 1'000'000;
    universe.loop.run(until);
    host.crash(dice.chance(0.7) ? Death::power_loss : Death::process_crash);
    host.restart();
    // Opened by the first call: wait for that, then look from outside.
    const std::uint64_t before = durable;
    universe.run_until(universe.loop.now() + 60 * second,
                       [&] { return durable > before || universe.loop.stopped(); });
    EXPECT_GE(number_in(host), before) << "seed " << seed << " life " << life;
  }
  last = durable;
  std::uint64_t bytes = 0;
  const auto files = host.disk().list("tables/db");
  if (files) {
    for (const std::string& file : *files) {
      bytes = hash64(host.disk().bytes("tables/db/" + file).value_or(""), hash64(file, bytes));
    }
  }
  return universe.loop.digest().hex() + " " + std::to_string(bytes);
}

TEST(RocksOnSimulatedDisk, ARunIsThereWholeOrNotAtAll) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    std::uint64_t last = 0;
    lives(seed, last);
    EXPECT_GT(last, 50U) << seed;
  }
}

TEST(RocksOnSimulatedDisk, ASeedDoesTheSameToTheLastByte) {
  for (std::uint64_t seed = 10; seed <= 12; ++seed) {
    std::uint64_t one = 0, two = 0;
    EXPECT_EQ(lives(seed, one), lives(seed, two)) << seed;
    EXPECT_EQ(one, two);
  }
}

// A library that is built otherwise would undo it without a word.
TEST(RocksOnSimulatedDisk, TheLibraryStartsNoThreadAndDrawsNothing) {
  std::uint64_t durable = 0;
  Universe universe({.seed = 3, .rocks = true});
  Host& host = universe.add_host({.name = "n1"});
  const auto threads = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/task"),
                         std::filesystem::directory_iterator());
  };
  const auto before = threads();
  host.start(ingester(durable));
  universe.run_until(60 * second, [&] { return durable >= 20; });
  EXPECT_EQ(threads(), before);
  const auto files = host.disk().list("tables/db");
  ASSERT_TRUE(files);
  EXPECT_TRUE(std::ranges::any_of(*files, [](const auto& name) { return name.ends_with(".sst"); }));
  const auto identity = host.disk().bytes("tables/db/IDENTITY");
  ASSERT_TRUE(identity);
  EXPECT_EQ(identity->size(), 20U);  // our form of an id, not the system's
}

// What a block costs there, its handle included, says which block has to go, so which peeks
// find what they look for: it must not be the heap's word.
TEST(RocksOnSimulatedDisk, TheHeapHasNoSayInWhatIsCached) {
  DiskStore disk(1, 1, 1 << 20);
  DiskEnv env({.disk = disk, .now = [] { return Nanos(0); }, .queued = [] {}});
  const DiskEnv::Entered here(env);
  const auto cache = rocksdb::NewLRUCache(1 << 20, 0);
  const auto cost_of = [&](const std::string& key) {
    const std::size_t before = cache->GetUsage();
#if ROCKSDB_MAJOR >= 8
    EXPECT_TRUE(cache->Insert(key, nullptr, &rocksdb::kNoopCacheItemHelper, 100).ok());
#else
    EXPECT_TRUE(cache->Insert(key, nullptr, 100, [](const rocksdb::Slice&, void*) {}).ok());
#endif
    return cache->GetUsage() - before;
  };
  EXPECT_EQ(cost_of("short"), cost_of(std::string(1000, 'x')));
}

// An export compacts deleted ranges. If they cover every row, the compaction's output is empty.
TEST(RocksOnSimulatedDisk, AFailedCompactionOutputNeitherAbortsNorLosesRows) {
  for (const bool is_full : {false, true}) {
    for (const bool keeps_a_row : {false, true}) {
      Universe universe({.seed = 1, .rocks = true});
      Host& host = universe.add_host({.name = "n1"});
      std::uint32_t finished = 0;
      host.start(on_shard_0([&](io::World& world) {
        const auto family = world.tables.open("partition-1").value();
        if (host.incarnation() == 1) {
          Rows rows = {{"a", "1"}, {"b", "2"}};
          // A range with fewer rows would be erased row by row.
          for (int i = 0; i < 1000; ++i) rows.emplace("a" + std::to_string(i), "1");
          ASSERT_TRUE(ingest(*family, rows));
          io::Run deletion;
          deletion.erase_ranges.push_back({"a", keeps_a_row ? "b" : "c"});
          ASSERT_TRUE(family->ingest(std::move(deletion)));
          is_full ? host.disk().full_until(10 * second) : host.disk().fail_next_syncs(1);
          EXPECT_EQ(family->export_to("export").has_value(), !keeps_a_row && !is_full);
        }
        EXPECT_EQ(family->get("a").value(), std::nullopt);
        EXPECT_EQ(family->get("b").value().has_value(), keeps_a_row);
        ++finished;
      }));
      EXPECT_TRUE(universe.run_until(60 * second, [&] { return finished == 1; }));
      host.crash(Death::power_loss);
      host.restart_after(20 * second);
      EXPECT_TRUE(universe.run_until(120 * second, [&] { return finished == 2; }));
    }
  }
}

}  // namespace
}  // namespace perdure::sim

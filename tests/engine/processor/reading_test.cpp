#include "engine/processor/reading.h"

#include <gtest/gtest.h>

#include <set>

#include "engine/tables/payloads.h"
#include "host/manual_loop.h"
#include "tests/engine/processor/names.h"
#include "tests/engine/tables/test_family.h"

namespace perdure::processor {
namespace {

// A busy partition with objects that have much state.
TEST(Reader, KeepsNoMoreStateThanItMay) {
  constexpr std::size_t bytes_max = 1000, bytes_each = 300;
  host::ManualLoop loop;
  tests::TestFamily family(loop.fibers);
  std::vector<wire::InvocationId> ids;
  for (std::uint64_t n = 0; n < 50; ++n) {
    const std::string key = std::to_string(n);
    const wire::InvocationId id{.partition_key = wire::keyed_partition_key(key),
                                .uuid = {.high = 1, .low = n}};
    const tables::InvocationRow row{.status = tables::Active{},
                                    .target = tests::target_from("shared:Counter/" + key + "/get")};
    family.rows[tables::live_key(id).str()] = wire::encode(row);
    family.rows[tables::state_key(tables::object_of(id, row.target), "s").str()] =
        std::string(bytes_each, 's');
    ids.push_back(id);
  }
  ASSERT_TRUE(loop.run([&] {
    tables::Store store(loop.fibers, family);
    Reader reader(store, bytes_max);
    for (const wire::InvocationId& id : ids) {
      const auto replay = reader.replay(id, 1 << 20);
      ASSERT_TRUE(replay) << replay.error().detail;
      ASSERT_EQ(replay->state.size(), 1u);
      EXPECT_LE(reader.pinned_bytes(), 2 * (bytes_max + 2 * bytes_each));
    }
    const std::size_t pinned = reader.pinned_bytes();
    ASSERT_LE(pinned, 2 * bytes_max);
    reader.release_excess();
    EXPECT_EQ(reader.pinned_bytes(), pinned);
  }));
}

TEST(Reader, ReadsALongJournalInPiecesWhileItGrows) {
  host::ManualLoop loop;
  tests::TestFamily family(loop.fibers);
  const wire::InvocationId id{.partition_key = 1, .uuid = {.high = 1, .low = 1}};
  tables::InvocationRow row{
      .status = tables::Active{}, .journal = {.entries = 12, .chunks = 1}, .born = Lsn(5)};
  std::string whole, chunk, tail;
  for (std::uint64_t n = 1; n <= row.journal.entries; ++n) {
    const std::string payload(400'000, static_cast<char>('a' + n));
    wire::put_frame(whole, wire::MessageType::run_completion, payload);
    tables::put_reference(n <= 5 ? chunk : tail, wire::MessageType::run_completion, n);
    family.rows[tables::payload_key(n).str()] = payload;
  }
  family.rows[tables::live_key(id).str()] = wire::encode(row);
  family.rows[tables::journal_chunk_key(id, 0).str()] = chunk;
  family.rows[tables::journal_tail_key(id).str()] = tail;
  ASSERT_TRUE(loop.run([&] {
    tables::Store store(loop.fibers, family);
    Reader reader(store);
    Replay replay = reader.replay_beginning(id, nullptr, nullptr).value();
    EXPECT_EQ(replay.entries, 12);
    EXPECT_EQ(replay.rest.entries, 9);
    replay.frames += reader.journal_piece(id, replay.rest).value();
    const wire::JournalRest in_the_tail = replay.rest;

    wire::put_frame(tail, wire::MessageType::run_command, "later");
    store.put(tables::journal_chunk_key(id, row.journal.chunks++), tail);
    store.put(tables::journal_tail_key(id), "");
    store.put(tables::live_key(id), wire::encode(row));
    while (replay.rest.entries > 0) replay.frames += reader.journal_piece(id, replay.rest).value();
    EXPECT_TRUE(replay.frames == whole);

    row.born = Lsn(6);
    store.put(tables::live_key(id), wire::encode(row));
    replay.rest = in_the_tail;
    EXPECT_EQ(reader.journal_piece(id, replay.rest).error().code, Code::not_found);
  }));
}

// An object may have more state than the memory of a node.
TEST(Reader, ReadsNoMoreStateThanAnAttemptMayHave) {
  constexpr std::size_t rows = 10, bytes_each = 300;
  host::ManualLoop loop;
  tests::TestFamily family(loop.fibers);
  const wire::InvocationId id{.partition_key = wire::keyed_partition_key("k"),
                              .uuid = {.high = 1, .low = 1}};
  const tables::InvocationRow row{.status = tables::Active{},
                                  .target = tests::target_from("shared:Counter/k/get")};
  family.rows[tables::live_key(id).str()] = wire::encode(row);
  for (std::size_t n = 0; n < rows; ++n) {
    const auto key = tables::state_key(tables::object_of(id, row.target), std::to_string(n));
    family.rows[key.str()] = std::string(bytes_each, 's');
  }
  ASSERT_TRUE(loop.run([&] {
    tables::Store store(loop.fibers, family);
    Reader reader(store);
    const auto some = reader.replay(id, 1000);
    ASSERT_TRUE(some) << some.error().detail;
    EXPECT_EQ(some->state.size(), 3u);
    EXPECT_TRUE(some->state_is_partial);
    EXPECT_LT(reader.pinned_bytes(), bytes_each);
    const auto all = reader.replay(id, 1 << 20);
    ASSERT_TRUE(all) << all.error().detail;
    EXPECT_EQ(all->state.size(), rows);
    EXPECT_FALSE(all->state_is_partial);
    const auto listed = Reader(store).replay(id, [](const Replay&) {
      return wire::StateSelection{.bytes_max = 700, .keys = {{"9", "absent", "2", "5"}}};
    });
    ASSERT_TRUE(listed) << listed.error().detail;
    ASSERT_EQ(listed->state.size(), 2u);
    EXPECT_EQ(listed->state[0].key + listed->state[1].key, "92");
    EXPECT_TRUE(listed->state_is_partial);
  }));
}

TEST(Reader, FindsAnInvocationThatIsRetriedDuringTheRead) {
  const wire::InvocationId id{.partition_key = 1, .uuid = {.high = 1, .low = 1}};
  const WallTime now(std::chrono::hours(1)), kept_until = now + std::chrono::hours(1);
  const tables::Key result_key = tables::completed_key(tables::bucket_of(kept_until), id);
  host::ManualLoop loop;
  tests::TestFamily family(loop.fibers);
  family.rows[tables::ended_key(id).str()] =
      wire::encode(tables::EndedRow{.kept_until = kept_until});
  family.rows[result_key.str()] = wire::encode(tables::CompletedRow{.kept_until = kept_until});
  std::set<State> seen;
  ASSERT_TRUE(loop.run([&] {
    for (int round = 0; round < 200; ++round) {
      tables::Store store(loop.fibers, family);
      io::Group retry(loop.fibers);
      retry.start("retry", [&] {
        for (int turn = 0; turn < round % 20; ++turn) loop.fibers.yield();
        store.erase(tables::ended_key(id));
        store.erase(result_key);
        store.put(tables::live_key(id),
                  wire::encode(tables::InvocationRow{.status = tables::Active{}}));
      });
      seen.insert(Reader(store).status(id, now).value().state);
      retry.join();
    }
  }));
  EXPECT_EQ(seen, (std::set{State::running, State::completed}));
}

}  // namespace
}  // namespace perdure::processor

// Runs a stored job against partitions that refuse or fail its requests.
#include "engine/jobs/runner.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "tests/engine/admin/pretence.h"
#include "tests/support/bare_world.h"

namespace perdure::jobs::runner_test {
namespace {

using namespace std::chrono_literals;

constexpr wire::InvocationId invocation{.partition_key = 1, .uuid = {.high = 1, .low = 1}};

class OneKey final : public metadata::Metadata {
 public:
  explicit OneKey(io::Fibers& fibers) : changed_(fibers) {}

  Result<metadata::Versioned> get(std::string_view /*key*/, Instant /*deadline*/) override {
    return stored;
  }
  Result<void> compare_and_set(metadata::Proposal proposal, Instant /*deadline*/) override {
    if (proposal.writes.at(0).expected != stored.version) return fail(Code::conflict, "changed");
    stored = {.version = stored.version + 1, .value = std::move(proposal.writes.at(0).value)};
    changed_.notify_all();
    return {};
  }
  Result<metadata::Versioned> wait_newer(std::string_view /*key*/, std::uint64_t seen,
                                         Instant deadline) override {
    while (stored.version <= seen) TRY_VOID(changed_.wait(deadline));
    return stored;
  }

  metadata::Versioned stored;

 private:
  io::Event changed_;
};

class OneMatch final : public admin::Queries {
 public:
  explicit OneMatch(std::uint64_t rows_max) : rows_max_(rows_max) {}

 private:
  const std::uint64_t rows_max_;

  Result<std::string> query(std::string_view sql, bool /*as_json*/, Instant /*deadline*/) override {
    if (std::stoull(std::string(sql.substr(sql.rfind(' ')))) > rows_max_)
      return fail(Code::full, "the result is too large");
    return R"({"rows":[{"id":")" + invocation.text() + R"(","created":1,"status":"running"}]})";
  }
};

admin::Job kill_one(tests::AdminBench& bench, std::uint64_t rows_max = UINT64_MAX) {
  bench.partitions.stages[invocation] = {};
  tests::BareWorld bare({.clock = bench.loop.clock,
                         .fibers = bench.loop.fibers,
                         .random = bench.random,
                         .trace = bench.trace});
  OneKey metadata(bench.loop.fibers);
  const JobList list{.jobs = {{.job = {.action = admin::Action::kill, .filter = "true"}}}};
  metadata.stored = {.version = 1, .value = wire::encode(list)};
  OneMatch queries(rows_max);
  Runner runner({.world = bare.world,
                 .metadata = metadata,
                 .admin = {.clock = bench.loop.clock,
                           .fibers = bench.loop.fibers,
                           .random = bench.random,
                           .trace = bench.trace,
                           .registry = bench.registry,
                           .partitions = bench.partitions,
                           .queries = queries},
                 .leads = [] { return true; }});
  runner.start();
  bench.loop.run_for(5min);
  bench.loop.run([&] { runner.stop(); });
  return wire::decode<JobList>(metadata.stored.value).value().jobs.at(0).job;
}

TEST(JobRunner, UsesThePartitionsTimeIfItsOwnIsRefused) {
  tests::AdminBench bench;
  bench.partitions.not_before = bench.loop.clock.wall() + 1h;
  const admin::Job job = kill_one(bench);
  EXPECT_EQ(job.succeeded, 1U);
  EXPECT_EQ(job.failed, 0U);
  EXPECT_EQ(bench.partitions.records.size(), 2U);
}

TEST(JobRunner, ListsFewerInvocationsIfTheResultIsTooLarge) {
  tests::AdminBench bench;
  EXPECT_EQ(kill_one(bench, /*rows_max=*/1000).succeeded, 1U);
}

TEST(JobRunner, FailsIfTheFilterItselfNeedsTooMuchMemory) {
  tests::AdminBench bench;
  EXPECT_EQ(kill_one(bench, /*rows_max=*/0).state, admin::JobState::failed);
}

TEST(JobRunner, RepeatsTheSameRequestUntilAPartitionIsAvailable) {
  tests::AdminBench bench;
  bench.partitions.errors.assign(2000, Code::retry_later);
  const admin::Job job = kill_one(bench);
  EXPECT_EQ(job.succeeded, 1U);
  EXPECT_EQ(job.failed, 0U);
  const std::vector<wire::Record>& sent = bench.partitions.records;
  EXPECT_EQ(wire::encode(sent.front()), wire::encode(sent.back()));
}

}  // namespace
}  // namespace perdure::jobs::runner_test

#include "engine/registry/schema_parts.h"

#include <gtest/gtest.h>

#include "engine/base/bytes.h"
#include "engine/metadata/metadata_state.h"
#include "engine/registry/schema_copy.h"
#include "engine/registry/schema_rules.h"
#include "engine/wire/packed_revisions.h"
#include "host/manual_loop.h"

namespace perdure::registry::schema_parts_test {
namespace {

class SchemaParts : public testing::Test, public metadata::Metadata {
 public:
  Result<metadata::Versioned> get(std::string_view key, Instant /*deadline*/) override {
    if (before_read) std::exchange(before_read, {})(key);
    if (round_trip) TRY_VOID(round_trip());
    metadata::Versioned found = state.get(key);
    bytes_read += found.value.size();
    return found;
  }
  Result<metadata::Versioned> wait_newer(std::string_view key, std::uint64_t /*seen*/,
                                         Instant deadline) override {
    return get(key, deadline);
  }
  Result<void> compare_and_set(metadata::Proposal proposal, Instant /*deadline*/) override {
    proposal.id.low = ++proposals;
    TRY_VOID(state.check(proposal, {}));
    bytes_written = metadata::MetadataState::entry_of(proposal).size();
    return state.apply(metadata::MetadataState::entry_of(proposal));
  }

  Result<void> store(wire::Schema after) {
    TRY_VOID(writer.refresh(Instant()));
    after.version = writer.schema().version + 1;
    wire::pack_revisions(after);
    TRY(writes, writes_of_change(writer.root(), writer.schema(), after));
    TRY_VOID(compare_and_set({.id = {}, .writes = std::move(writes)}, Instant()));
    latest = after;
    return {};
  }
  // 20 handlers with 20 kB of texts.
  static Declared application(std::uint64_t number, std::uint64_t build) {
    wire::Service service{.name = "Shop"};
    for (int i = 0; i < 20; ++i) {
      service.handlers.push_back({.name = "h" + std::to_string(i),
                                  .input = {.json_schema = std::string(1000, 'x')},
                                  .documentation = "build " + std::to_string(build)});
    }
    return {.uri = "http://h/" + std::to_string(number), .manifest = {.services = {service}}};
  }
  static wire::DeploymentId id_of(std::uint64_t number) {
    return {.ulid = {.high = number, .low = hash64("id", number)}};
  }
  wire::Schema with_deployment(std::uint64_t number, std::uint64_t build) const {
    return register_deployment(latest, application(number, build), {}, id_of(number), WallTime())
        .value()
        .schema;
  }
  wire::Schema with_rule(const std::string& pattern) const {
    wire::Schema after = latest;
    after.flow.rules.insert(
        std::ranges::lower_bound(after.flow.rules, pattern, {}, &wire::LimitRule::pattern),
        {.pattern = pattern});
    return after;
  }
  void expect_current(SchemaCopy& copy) const {
    ASSERT_TRUE(copy.refresh(Instant()));
    EXPECT_EQ(wire::encode(copy.schema()), wire::encode(latest));
  }

  metadata::MetadataState state;
  std::function<void(std::string_view key)> before_read;
  std::function<Result<void>()> round_trip;
  std::uint64_t proposals = 0;
  std::size_t bytes_read = 0, bytes_written = 0;
  SchemaCopy writer{*this}, reader{*this};
  wire::Schema latest;
};

TEST_F(SchemaParts, AChangeWritesAndReadsLittleOfALargeSchema) {
  for (std::uint64_t n = 1; n <= 500; ++n) ASSERT_TRUE(store(with_deployment(n, n / 2)));
  EXPECT_LT(bytes_written, 80'000);
  EXPECT_LT(state.bytes(), 500'000);
  expect_current(reader);
  const auto& deployments = reader.schema().deployments;
  EXPECT_TRUE(deployments[3].services[0].packed_handlers.shares_with(
      deployments[400].services[0].packed_handlers));

  ASSERT_TRUE(store(with_rule("tenant")));
  EXPECT_LT(bytes_written, 4'000);
  bytes_read = 0;
  expect_current(reader);
  EXPECT_LT(bytes_read, 4'000);
}

TEST_F(SchemaParts, AStartTakesFewRoundTripsAndSurvivesAFailedOne) {
  for (std::uint64_t n = 1; n <= 200; ++n) ASSERT_TRUE(store(with_rule(std::to_string(n))));
  ASSERT_GT(writer.root().parts.size(), 64U);
  constexpr Duration one = std::chrono::milliseconds(200);
  host::ManualLoop loop;
  round_trip = [&, reads = 0]() mutable -> Result<void> {
    if (++reads == 40) return fail(Code::retry_later, "there is no leader");
    return loop.fibers.sleep_until(loop.in(one));
  };
  SchemaCopy copy(*this, loop.fibers, {});
  ASSERT_TRUE(loop.run([&] {
    const Result<void> failed = copy.refresh(Instant());
    ASSERT_FALSE(failed);
    EXPECT_EQ(failed.error().code, Code::retry_later);
    EXPECT_EQ(copy.schema().version, 0U);
    const Instant deadline = loop.in(6 * one);
    expect_current(copy);
    EXPECT_LT(loop.fibers.now(), deadline);
  }));
}

TEST_F(SchemaParts, EveryListSurvivesAdditionsChangesAndRemovals) {
  for (std::uint64_t n = 1; n <= 300; ++n) {
    wire::Schema after =
        n % 3 == 0 ? with_deployment(n, n % 7) : with_rule(std::to_string(hash64("rule", n)));
    if (n % 9 == 0) after = without_deployments(after, {id_of(n - 3), id_of(n - 6)});
    if (n % 5 == 0) after.flow.rules.erase(after.flow.rules.cbegin());
    if (n % 7 == 0) after.flow.rules.back().description = std::to_string(n);
    if (n % 11 == 0) after.flow.paused_queues.push_back("q" + std::to_string(1000 + n));
    if (n % 13 == 0) after.flow.cluster_limits = {{.subject = "S" + std::to_string(n)}};
    if (n % 17 == 0) after.subscriptions.resize(n % 4);
    ASSERT_TRUE(store(after));
    if (n % 4 == 0) expect_current(reader);
  }
  EXPECT_EQ(
      read_whole_schema([this](std::string_view key) { return state.get(key); }).value().value,
      wire::encode(latest));
}

TEST_F(SchemaParts, AReplacedRevisionKeepsItsTextsUntilItIsRemoved) {
  for (std::uint64_t n = 1; n <= 3; ++n) ASSERT_TRUE(store(with_deployment(n, n)));
  ASSERT_EQ(latest.packed_texts.size(), 2);
  const wire::Service first = wire::unpacked(latest, latest.deployments[0].services[0]).value();
  EXPECT_EQ(first.handlers[19].documentation, "build 1");
  EXPECT_EQ(first.handlers[19].input.json_schema, std::string(1000, 'x'));

  ASSERT_TRUE(store(without_deployments(latest, {id_of(1), id_of(3)})));
  EXPECT_EQ(latest.services[0].handlers[0].documentation, "build 2");
  EXPECT_EQ(latest.deployments[0].services[0].handlers.size(), 20);
  EXPECT_TRUE(latest.packed_texts.empty());

  ASSERT_TRUE(store(with_deployment(4, 4)));
  EXPECT_NE(wire::find_handler(latest.deployments[0].services[0], "h7"), nullptr);
  latest.packed_texts.at(0).size += 1;
  EXPECT_EQ(wire::unpacked(latest, latest.deployments[0].services[0]).error().code, Code::corrupt);
}

TEST_F(SchemaParts, TheFirstChangeDividesAWholeSchema) {
  latest = with_deployment(1, 1);
  latest = with_rule("a");
  ASSERT_TRUE(compare_and_set(
      {.id = {}, .writes = {{.key = "schema", .value = wire::encode(latest)}}}, Instant()));
  expect_current(reader);
  ASSERT_TRUE(store(without_deployments(latest, {id_of(1)})));
  EXPECT_FALSE(wire::decode<wire::Schema>(state.get("schema").value));
  expect_current(reader);
}

TEST_F(SchemaParts, ACopyNeverMixesTwoVersions) {
  ASSERT_TRUE(store(with_deployment(1, 1)));
  std::vector<std::string> seen;
  SchemaCopy copy(*this, [&] { seen.push_back(wire::encode(copy.schema())); });
  before_read = [this](std::string_view) {
    before_read = [this](std::string_view) { ASSERT_TRUE(store(with_deployment(2, 2))); };
  };
  ASSERT_TRUE(copy.refresh(Instant()));
  EXPECT_EQ(seen, std::vector{wire::encode(latest)});
}

TEST_F(SchemaParts, RefusesToGrowBeyondItsLimit) {
  wire::Schema after = with_rule("a");
  after.flow.rules[0].description.resize(schema_bytes_max);
  const Result<void> stored = store(after);
  ASSERT_FALSE(stored);
  EXPECT_TRUE(stored.error().detail.contains("exceeds the limit of 24 MiB"));
}

}  // namespace
}  // namespace perdure::registry::schema_parts_test

#include "sim/perdure/check/feature_level_rules.h"

#include <gtest/gtest.h>

#include "engine/tables/flow.h"
#include "engine/tables/rows.h"

namespace perdure::sim {
namespace {

std::string violation_at(std::uint32_t level, wire::Command command, const std::string& key) {
  const std::map<std::string, std::string, std::less<>> rows = {
      {tables::partition_row_key().str(), wire::encode(tables::PartitionRow{.features = level})},
      {key, ""}};
  return exceeds_feature_level({.commands = {std::move(command)}}, {key}, rows);
}

TEST(FeatureLevelRules, ACommandNeedsItsLevel) {
  const std::string key = tables::live_key({}).str();
  EXPECT_EQ(violation_at(0, {.body = wire::Kill{}}, key), "");
  EXPECT_EQ(violation_at(4, {.body = wire::SealIndex{}}, key), "");
  EXPECT_EQ(violation_at(3, {.body = wire::SealIndex{}}, key),
            "the log has SealIndex at feature level 3");
}

TEST(FeatureLevelRules, ARowNeedsItsLevel) {
  const wire::Command kill{.body = wire::Kill{}};
  EXPECT_EQ(violation_at(6, kill, tables::slot_key({}).str()), "");
  EXPECT_EQ(violation_at(5, kill, tables::slot_key({}).str()),
            "a row of kind slot was written at feature level 5");
  EXPECT_EQ(violation_at(6, kill, "\x02"), "a row of an undeclared kind was written");
}

}  // namespace
}  // namespace perdure::sim

#include <gtest/gtest.h>

#include <utility>

#include "engine/wire/command.h"

namespace perdure::wire {
namespace {

template <std::size_t... indexes>
std::vector<Command> one_of_each_kind(std::index_sequence<indexes...>) {
  return {Command{.body = std::variant_alternative_t<indexes + 1, CommandBody>()}...};
}

TEST(CommandKinds, EachCommandIsEncodedAndNamedAsDeclared) {
  const auto commands = one_of_each_kind(std::make_index_sequence<command_kinds.size()>());
  ASSERT_EQ(commands.size() + 1, std::variant_size_v<CommandBody>);
  for (std::size_t i = 0; i < commands.size(); ++i) {
    const std::string bytes = encode(commands[i]);
    EXPECT_EQ(detail::Reader{bytes}.varint() >> 3, command_kinds[i].number);
    EXPECT_EQ(name_of(decode<Command>(bytes).value()), command_kinds[i].name);
    EXPECT_EQ(feature_level_of(commands[i]), command_kinds[i].feature_level);
  }
}

TEST(CommandKinds, AScopeOrATriggerRaisesTheFeatureLevel) {
  EXPECT_EQ(feature_level_of({.body = Invoke{.target = {.scope = "a"}}}), release_6);
  EXPECT_EQ(feature_level_of({.body = Invoke{.trigger = Trigger{}}}), release_6);
  EXPECT_EQ(feature_level_of({.body = PatchState{.target = {.scope = "a"}}}), release_6);
  EXPECT_GT(feature_level_of(Command()), features_known);
}

TEST(CommandKinds, ARepeatedOrRetiredNumberAndAnUnknownLevelAreFound) {
  constexpr CommandKind one{1, "One", 1}, two{2, "Two", 2};
  constexpr std::array<std::uint32_t, 1> retired = {3};
  EXPECT_TRUE(has_unique_numbers(std::array{one, two}, retired));
  EXPECT_FALSE(has_unique_numbers(std::array{one, two, one}, retired));
  EXPECT_FALSE(has_unique_numbers(std::array{one, CommandKind{3, "Three", 1}}, retired));
  EXPECT_TRUE(has_levels_up_to(std::array{one, two}, 2));
  EXPECT_FALSE(has_levels_up_to(std::array{one, two}, 1));
}

// Programs written when `body` was a std::variant use it like this.
TEST(CommandKinds, TheBodyStillWorksAsAVariant) {
  Command command;
  command.body = Kill{};
  EXPECT_TRUE(std::holds_alternative<Kill>(command.body));
  command.body.emplace<Purge>().journal_only = true;
  const CommandVariant plain = command.body;
  command = {.body = plain};
  EXPECT_TRUE(std::get<Purge>(command.body).journal_only);
  EXPECT_EQ(std::visit([](const auto& body) { return sizeof(body); }, command.body), sizeof(Purge));
  command.body = {};
  EXPECT_EQ(command.body.index(), 0U);
}

}  // namespace
}  // namespace perdure::wire

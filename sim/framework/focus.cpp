#include "sim/framework/focus.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "sim/framework/world/choices.h"
#include "sim/framework/world/draw.h"

namespace perdure::sim {
namespace {

constexpr std::uint64_t unfocused_one_in = 4;
// A need that is sometimes left to chance shows whether it still is one.
constexpr std::uint64_t need_skipped_one_in = 16;

using Needs = std::map<std::string, FocusTarget::Need>;

bool has_ended(std::istringstream& words) { return words && (words >> std::ws).eof(); }

// False, without a change, if the target's needs contradict those so far.
bool add_needs(Needs& all, const FocusTarget& target, Dice& dice) {
  Needs merged = all;
  for (const FocusTarget::Need& need : target.needs) {
    if (dice.below(need_skipped_one_in) == 0) continue;
    FocusTarget::Need& both = merged.try_emplace(need.choice, need).first->second;
    both.from = std::max(both.from, need.from);
    both.to = std::min(both.to, need.to);
    if (both.from >= both.to) return false;
  }
  all = std::move(merged);
  return true;
}

}  // namespace

Result<std::vector<FocusTarget>> parse_focus_table(std::string_view text) {
  std::vector<FocusTarget> table;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    if (line.empty()) continue;
    std::istringstream words(line + " ");
    bool is_valid = false;
    if (!line.starts_with(' ')) {
      FocusTarget& target = table.emplace_back();
      words >> target.mark >> target.scenario >> target.percent;
      is_valid = target.percent <= 100;
    } else if (!table.empty()) {
      FocusTarget::Need& need = table.back().needs.emplace_back();
      words >> need.choice >> need.from >> need.to;
      is_valid = need.from < need.to && need.to <= choice_positions;
    }
    if (!is_valid || !has_ended(words))
      return fail(Code::invalid, fmt::format("the focus table has an invalid line: '{}'", line));
  }
  return table;
}

Focus draw_focus(std::span<const FocusTarget> table, std::string_view scenario,
                 std::uint64_t seed) {
  if (Dice(seed, "focus").below(unfocused_one_in) == 0) return {};
  std::multimap<std::uint64_t, const FocusTarget*> drawn;  // in random order
  for (const FocusTarget& target : table) {
    Dice dice(seed, "focus.target", stream_id(target.mark));
    if (target.scenario == scenario && dice.below(100) < target.percent)
      drawn.emplace(dice.next(), &target);
  }
  Focus focus;
  Needs needs;
  for (const auto& [order, target] : drawn) {
    Dice dice(seed, "focus.needs", stream_id(target->mark));
    if (add_needs(needs, *target, dice)) focus.marks.push_back(target->mark);
  }
  for (const auto& [choice, need] : needs) {
    focus.choices[choice] =
        Dice(seed, "focus.choice", stream_id(choice)).between(need.from, need.to - 1);
  }
  return focus;
}

}  // namespace perdure::sim

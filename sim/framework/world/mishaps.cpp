#include "sim/framework/world/mishaps.h"

#include <algorithm>

#include "engine/base/bytes.h"
#include "sim/framework/old_names.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

std::optional<Dice> Mishaps::befalls(faults::Kind kind, std::string_view where, double chance) {
  if (chance <= 0) return std::nullopt;
  auto found = counts_.find(Before::View(kind, where));
  if (found == counts_.end()) {
    found = counts_.emplace(Place{.kind = kind, .where = std::string(where)}, 0).first;
  }
  const std::uint64_t ordinal = ++found->second;
  Dice dice(universe_.seed() ^ ordinal * 0x9E3779B97F4A7C15u, "mishap",
            hash64(former_host_names(where), static_cast<std::uint64_t>(kind)));
  const bool by_chance = dice.chance(chance);
  const bool happens =
      only_ ? only_->contains({.kind = kind, .where = found->first.where, .ordinal = ordinal})
            : by_chance;
  if (!happens) return std::nullopt;
  // After a reseed, a listed fault is as uncertain as everything else.
  if (only_ && universe_.salt() != 0 && dice.chance(0.5)) return std::nullopt;
  if (only_ && on_listed_)
    on_listed_({.kind = kind, .where = found->first.where, .ordinal = ordinal});
  if (happened_.size() < keep_) {
    happened_.push_back({.kind = kind, .where = found->first.where, .ordinal = ordinal});
  }
  return dice;
}

std::optional<Dice> Mishaps::holds(std::string_view site) {
  constexpr double halved_after = 20;   // calls
  constexpr double least_share = 0.02;  // of the chance of the first call
  const double calls = calls_at(faults::Kind::code_sites, site);
  const double share = std::max(halved_after / (halved_after + calls), least_share);
  return befalls(faults::Kind::code_sites, site, universe_.weather.held_calls * share);
}

bool Mishaps::fails(std::string_view site) {
  constexpr double first_chance = 0.4, quartered_after = 3;  // about 1.4 errors in all
  const double share = quartered_after / (quartered_after + calls_at(faults::Kind::io_error, site));
  return befalls(faults::Kind::io_error, site, first_chance * share * share).has_value();
}

double Mishaps::calls_at(faults::Kind kind, std::string_view site) const {
  const auto found = counts_.find(Before::View(kind, site));
  return found == counts_.end() ? 0 : static_cast<double>(found->second);
}

}  // namespace perdure::sim

// The marks that a seed counts when it really evaluates one of the five properties of a cluster.
// docs/design/simulator.md describes them, and `perdure-sim run` prints their shares.
#pragma once

#include <array>
#include <string_view>

namespace perdure::sim::property {

inline constexpr std::string_view true_time = "property.true_time";
inline constexpr std::string_view its_word = "property.its_word";
inline constexpr std::string_view no_harm = "property.no_harm";
inline constexpr std::string_view not_silent = "property.not_silent";
inline constexpr std::string_view back_to_normal = "property.back_to_normal";
// The other half of that one. It applies only to workloads that end all their work.
inline constexpr std::string_view resources_returned = "property.resources_returned";

inline constexpr std::array all = {true_time, its_word, no_harm, not_silent, back_to_normal};

}  // namespace perdure::sim::property

#include "sim/framework/world/choices.h"

#include <fmt/format.h>

#include <bit>
#include <charconv>

namespace perdure::sim {
namespace {

constexpr std::uint64_t draws_per_position = UINT64_MAX / choice_positions + 1;

}  // namespace

ChoiceStream::Choice& ChoiceStream::at(std::size_t ordinal) {
  if (ordinal >= choices_.size()) choices_.resize(ordinal + 1);
  return choices_[ordinal];
}

std::uint64_t ChoiceStream::decide(std::uint32_t ordinal, std::uint64_t drawn) {
  Choice& choice = at(ordinal);
  if (choice.forced) return *choice.forced * draws_per_position + drawn / choice_positions / 2;
  if (!choice.drawn) choice.drawn = drawn / draws_per_position;
  return drawn;
}

std::uint64_t decide_low_bits(ChoiceStream& stream, std::uint64_t drawn, int bits) {
  return std::rotl(stream.decide(0, std::rotr(drawn, bits)), bits);
}

ChoiceStream& Choices::stream(std::string_view name) {
  const auto found = streams_.find(name);
  return found != streams_.end() ? found->second : streams_[std::string(name)];
}

Result<void> Choices::force(std::string_view name, std::uint64_t position) {
  const std::size_t sign = name.rfind('#');
  const std::string_view digits = sign == name.npos ? "" : name.substr(sign + 1);
  std::uint32_t ordinal = choices_per_stream;
  const auto parsed = std::from_chars(digits.begin(), digits.end(), ordinal);
  if (parsed.ptr != digits.end() || ordinal >= choices_per_stream) {
    return fail(Code::invalid, fmt::format("'{}' is not a choice; write STREAM#N, with N below {}",
                                           name, choices_per_stream));
  }
  if (position >= choice_positions) {
    return fail(Code::invalid, fmt::format("choice '{}' is {}, but must be below {}", name,
                                           position, choice_positions));
  }
  stream(name.substr(0, sign)).at(ordinal).forced = position;
  return {};
}

std::map<std::string, std::uint64_t> Choices::made_by_chance() const {
  std::map<std::string, std::uint64_t> made;
  for (const auto& [name, stream] : streams_) {
    for (std::size_t ordinal = 0; ordinal < stream.choices_.size(); ++ordinal) {
      if (const auto& drawn = stream.choices_[ordinal].drawn)
        made.emplace(fmt::format("{}#{}", name, ordinal), *drawn);
    }
  }
  return made;
}

}  // namespace perdure::sim

#include "engine/metadata/metadata_words.h"

#include "engine/base/number.h"

namespace perdure::metadata {
namespace {
constexpr std::string_view leader_is = "the leader is n";
}

SwapWords swap_of(Proposal proposal) {
  SwapWords swap{.high = proposal.id.high, .low = proposal.id.low};
  for (Write& write : proposal.writes) {
    swap.writes.push_back(
        {.key = std::move(write.key), .expected = write.expected, .value = std::move(write.value)});
  }
  return swap;
}

std::string question_of(Proposal proposal) {
  return wire::encode(MetadataQuestion{.is = swap_of(std::move(proposal))});
}

Proposal proposal_of(SwapWords swap) {
  Proposal proposal{.id = {.high = swap.high, .low = swap.low}};
  for (WriteWords& write : swap.writes) {
    proposal.writes.push_back(
        {.key = std::move(write.key), .expected = write.expected, .value = std::move(write.value)});
  }
  return proposal;
}

std::string answer_of(Versioned found) {
  return wire::encode(FoundObject{.version = found.version, .value = std::move(found.value)});
}

Result<Versioned> versioned_of(std::string_view answer) {
  TRY(found, wire::decode<FoundObject>(answer));
  return Versioned{.version = found.version, .value = std::move(found.value)};
}

std::unexpected<Error> not_the_leader(std::optional<NodeId> leader) {
  if (!leader) return fail(Code::retry_elsewhere, "no leader is known");
  return fail(Code::retry_elsewhere, std::string(leader_is) + std::to_string(leader->raw()));
}

std::optional<NodeId> leader_named_in(const Error& error) {
  if (error.code != Code::retry_elsewhere || !error.detail.starts_with(leader_is)) {
    return std::nullopt;
  }
  const auto node = number_in(std::string_view(error.detail).substr(leader_is.size()));
  if (!node) return std::nullopt;
  return NodeId(*node);
}

}  // namespace perdure::metadata

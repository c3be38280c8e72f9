// engine/metadata/metadata_words.h
//
// What is asked of a member of the metadata group by those who are not its leader, as bytes:
// the questions of metadata.h and the operator's acts on the group.
//
//     Get, Watch  ─► FoundObject          Swap, Act  ─► nothing but ok
//
// A member that is not the leader answers `retry_elsewhere` and names the leader, if it
// knows one: not_the_leader() writes that, leader_named_in() reads it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "engine/base/result.h"
#include "engine/metadata/metadata.h"
#include "engine/wire/codec.h"

namespace perdure::metadata {

enum class GroupAct : std::uint8_t {
  add = 1,       // becomes a learner, catches up, becomes a voter
  remove = 2,    // voter or learner
  transfer = 3,  // leads from now on
  demote = 4,    // a voter becomes a learner
};

struct GetWords {
  std::string key;
  static constexpr auto fields = wire::list(wire::field(1, "key", &GetWords::key));
};
struct WatchWords {
  std::string key;
  std::uint64_t seen = 0;
  static constexpr auto fields = wire::list(wire::field(1, "key", &WatchWords::key),
                                            wire::field(2, "seen", &WatchWords::seen));
};
struct WriteWords {
  std::string key;
  std::uint64_t expected = 0;
  std::string value;
  static constexpr auto fields = wire::list(wire::field(1, "key", &WriteWords::key),
                                            wire::field(2, "expected", &WriteWords::expected),
                                            wire::field(3, "value", &WriteWords::value));
};
struct SwapWords {
  std::uint64_t high = 0, low = 0;  // the proposal's id
  std::vector<WriteWords> writes;
  static constexpr auto fields =
      wire::list(wire::field(1, "high", &SwapWords::high), wire::field(2, "low", &SwapWords::low),
                 wire::field(3, "writes", &SwapWords::writes));
};
struct ActWords {
  GroupAct act = GroupAct::add;
  NodeId node;
  static constexpr auto fields =
      wire::list(wire::field(1, "act", &ActWords::act), wire::field(2, "node", &ActWords::node));
};
// Any member responds with its own MemberView. Before release 0.3.0, the error is `invalid`.
struct ViewRequest {
  std::string key;
  static constexpr auto fields = wire::list(wire::field(1, "key", &ViewRequest::key));
};
struct MemberView {
  std::vector<NodeId> voters;
  // Of the key: the applied value, and those of later log entries, which may never commit.
  std::vector<std::string> values;
  static constexpr auto fields = wire::list(wire::field(1, "voters", &MemberView::voters),
                                            wire::field(2, "values", &MemberView::values));
};
struct MetadataQuestion {
  std::variant<std::monostate, GetWords, WatchWords, SwapWords, ActWords, ViewRequest> is;
  bool may_relay = false;  // A follower passes it on to the leader, from release 0.3.0 on.
  static constexpr auto fields =
      wire::list(wire::one_of("is", &MetadataQuestion::is, 1, 2, 3, 4, 6),
                 wire::field(5, "may_relay", &MetadataQuestion::may_relay));
};
struct FoundObject {
  std::uint64_t version = 0;
  std::string value;
  static constexpr auto fields = wire::list(wire::field(1, "version", &FoundObject::version),
                                            wire::field(2, "value", &FoundObject::value));
};

SwapWords swap_of(Proposal);
std::string question_of(Proposal);
Proposal proposal_of(SwapWords);
std::string answer_of(Versioned);
Result<Versioned> versioned_of(std::string_view answer);

std::unexpected<Error> not_the_leader(std::optional<NodeId> leader);
std::optional<NodeId> leader_named_in(const Error&);

}  // namespace perdure::metadata

// engine/routing/messages.h
//
// The RPC requests that a shard sends to a partition's leader, and the response to `submit`.  The
// other responses are ingress::Answer, admin::Look and admin::Past.  Nodes of different releases
// exchange these, so field numbers never change.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/ingress/ingress.h"
#include "engine/wire/codec.h"

namespace perdure::routing {

struct SubmitQuestion {
  PartitionId partition;
  std::string record;
  ingress::Wait wait = ingress::Wait::applied;
  std::optional<wire::InvocationId> invocation;
  std::chrono::milliseconds within{0};
  static constexpr auto fields =
      wire::list(wire::field(1, "partition", &SubmitQuestion::partition),
                 wire::field(2, "record", &SubmitQuestion::record),
                 wire::field(3, "wait", &SubmitQuestion::wait),
                 wire::field(4, "invocation", &SubmitQuestion::invocation),
                 wire::field(5, "within", &SubmitQuestion::within));
};
struct InvocationQuestion {
  wire::InvocationId id;
  std::chrono::milliseconds within{0};
  static constexpr auto fields = wire::list(wire::field(1, "id", &InvocationQuestion::id),
                                            wire::field(2, "within", &InvocationQuestion::within));
};
struct PastQuestion {
  wire::InvocationId id;
  std::chrono::milliseconds within{0};
  std::optional<std::uint64_t> from;  // absent from an older build: it wants the whole journal
  static constexpr auto fields = wire::list(wire::field(1, "id", &PastQuestion::id),
                                            wire::field(2, "within", &PastQuestion::within),
                                            wire::field(3, "from", &PastQuestion::from));
};
struct AdmittedMessage {
  bool fresh = false;
  std::optional<ingress::Answer> answer;
  std::optional<WallTime> refused_at;
  std::uint64_t own_requests = 0;  // of the leader's shard (shard_load.h)
  std::optional<WallTime> due = {};
  static constexpr auto fields =
      wire::list(wire::field(1, "fresh", &AdmittedMessage::fresh),
                 wire::field(2, "answer", &AdmittedMessage::answer),
                 wire::field(3, "refused_at", &AdmittedMessage::refused_at),
                 wire::field(4, "own_requests", &AdmittedMessage::own_requests),
                 wire::field(5, "due", &AdmittedMessage::due));
};

}  // namespace perdure::routing

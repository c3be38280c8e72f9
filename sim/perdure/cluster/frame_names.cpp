#include "sim/perdure/cluster/frame_names.h"

#include <fmt/format.h>

#include <array>
#include <map>

#include "engine/base/bytes.h"
#include "engine/base/match.h"
#include "engine/log/messages.h"
#include "engine/metadata/metadata_words.h"
#include "engine/raft/message.h"
#include "engine/rpc/rpc.h"

namespace perdure::sim {
namespace {

constexpr std::size_t kind_and_number_bytes = 1 + sizeof(std::uint64_t);

// `names` has one for each alternative of the variant.
template <class Variant, std::size_t count>
std::string_view name_in(const Variant& variant, const std::array<std::string_view, count>& names) {
  static_assert(std::variant_size_v<Variant> == count);
  return names[variant.index()];
}

std::string name_log_request(std::string_view bytes) {
  constexpr auto names = std::to_array<std::string_view>(
      {"unknown", "seal", "tail", "digest", "read", "repair", "trim"});
  return fmt::format(
      "log {}", name_in(wire::decode<log::Question>(bytes).value_or(log::Question()).what, names));
}

std::string name_log_message(std::string_view bytes) {
  if (const auto store = log::decode_store(bytes))
    return store->records.empty() ? "log commit point" : "log records";
  const auto stored = log::decode_stored(bytes);
  return stored && stored->status == log::StoredStatus::durable ? "log acknowledgement"
                                                                : "log refusal";
}

std::string name_raft_message(std::string_view bytes) {
  bytes.remove_prefix(std::min(bytes.size(), sizeof(std::uint64_t)));  // the number of the group
  return match(
      wire::decode<raft::Envelope>(bytes).value_or(raft::Envelope()).message,
      [](std::monostate) { return "raft message"; },
      [](const raft::VoteRequest& m) {
        return m.pre ? "raft pre-vote request" : "raft vote request";
      },
      [](const raft::VoteReply& m) { return m.pre ? "raft pre-vote" : "raft vote"; },
      [](const raft::Append& m) {
        if (m.entries.empty()) return "raft heartbeat";
        return m.entries.back().kind == raft::EntryKind::configuration ? "raft configuration"
               : m.entries.back().kind == raft::EntryKind::nothing     ? "raft first entry"
                                                                       : "raft entries";
      },
      [](const raft::AppendReply& m) { return m.agrees ? "raft acknowledgement" : "raft refusal"; },
      [](const raft::SnapshotPart&) { return "raft snapshot part"; },
      [](const raft::SnapshotReply&) { return "raft snapshot acknowledgement"; },
      [](const raft::LeadNow&) { return "raft leadership transfer"; });
}

std::string name_metadata_request(std::string_view bytes) {
  constexpr auto names = std::to_array<std::string_view>(
      {"unknown", "read", "watch", "compare-and-set", "membership change", "view"});
  const auto request = wire::decode<metadata::MetadataQuestion>(bytes);
  return fmt::format("metadata {}", request ? name_in(request->is, names) : "unknown");
}

std::string name_rpc(rpc::Verb verb, std::string_view bytes) {
  using enum rpc::Verb;
  switch (verb) {
    case group: return name_raft_message(bytes);
    case group_ask: return name_metadata_request(bytes);
    case log_ask: return name_log_request(bytes);
    case log_frame: return name_log_message(bytes);
    case submit: return "submit";
    case await: return "await";
    case output: return "output";
    case gossip: return "gossip";
    case snapshot: return "snapshot";
    case progress: return "replica progress";
    case confirm: return "leadership check";
    case handover: return "handover";
    case backup_leader: return "backup";
    case read_index: return "read index";
    case clock: return "clock";
    default: return fmt::format("RPC {}", static_cast<int>(verb));
  }
}

class Requests {
 public:
  std::string sent(std::uint64_t number, std::string name) {
    return (pending_[number] = std::move(name)) + " request";
  }
  std::string ended(std::uint64_t number, std::string_view how) {
    const auto request = pending_.extract(number);
    return fmt::format("{} {}", request.empty() ? "late" : request.mapped(), how);
  }

 private:
  std::map<std::uint64_t, std::string> pending_;  // Each process draws its first number.
};

}  // namespace

// See engine/rpc/rpc.cpp for the format.
std::function<std::string(std::string_view)> rpc_frame_namer() {
  return [requests = Requests()](std::string_view frame) mutable -> std::string {
    if (frame.size() <= kind_and_number_bytes) return "frame";
    const auto number = get_be<std::uint64_t>(frame.substr(1));
    const auto verb_or_code = static_cast<std::uint8_t>(frame[kind_and_number_bytes]);
    const auto name = [&] {
      return name_rpc(static_cast<rpc::Verb>(verb_or_code),
                      frame.substr(kind_and_number_bytes + 1));
    };
    switch (frame[0]) {
      case 1: return requests.sent(number, name());
      case 2: return requests.ended(number, verb_or_code == 0xFF ? "response" : "error");
      case 3: return name();
      case 4: return requests.ended(number, "cancellation");
      default: return "frame";
    }
  };
}

std::function<std::string(std::string_view)> log_frame_namer() {
  return [requests = Requests()](std::string_view frame) mutable -> std::string {
    const auto number = get_be<std::uint64_t>(frame.substr(1));
    const std::string_view body = frame.substr(kind_and_number_bytes);
    switch (frame[0]) {
      case 1: return requests.sent(number, name_log_request(body));
      case 2: return requests.ended(number, "response");
      case 3: return requests.ended(number, "error");
      default: return name_log_message(body);
    }
  };
}

}  // namespace perdure::sim

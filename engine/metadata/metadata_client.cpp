#include "engine/metadata/metadata_client.h"

#include <algorithm>

namespace perdure::metadata {
namespace {

// From one who names the leader to the next, without a pause: more would be a circle of
// members that are all behind.
constexpr std::uint32_t hops_max = 2;
constexpr Duration relay_kept_for = std::chrono::seconds(10);
// For a member that is asked only in case it leads. A node that has just started knows nothing of
// which members are dead, and would wait for each of them for the whole of Options::patience.
constexpr Duration guess_timeout = std::chrono::milliseconds(250);

// Whatever says that this member could not or would not answer; another may.
bool goes_on(Code code) {
  switch (code) {
    case Code::retry_later:
    case Code::retry_elsewhere:
    case Code::overloaded:
    case Code::timed_out:
    case Code::not_found:  // no such node to be reached
    case Code::failed: return true;
    case Code::fenced:
    case Code::conflict:
    case Code::invalid:
    case Code::corrupt:
    case Code::full:
    case Code::cancelled: return false;
  }
  return false;
}

}  // namespace

Result<MemberView> ask_for_view(Members& members, NodeId member, std::string key,
                                Instant deadline) {
  const MetadataQuestion request{.is = ViewRequest{.key = std::move(key)}};
  TRY(response, members.ask(member, wire::encode(request), deadline));
  return wire::decode<MemberView>(response);
}

MetadataClient::MetadataClient(io::Fibers& fibers, Members& members, Candidates candidates,
                               Options options)
    : fibers_(fibers), members_(members), candidates_(std::move(candidates)), options_(options) {}

MetadataClient::MetadataClient(io::Fibers& fibers, Members& members, Candidates candidates)
    : MetadataClient(fibers, members, std::move(candidates), Options()) {}

std::optional<NodeId> MetadataClient::whom() {
  if (leader_) return leader_;
  std::vector<NodeId> candidates = candidates_();
  const auto is_silent = [this](NodeId member) { return members_.is_silent(member); };
  if (!std::ranges::all_of(candidates, is_silent)) std::erase_if(candidates, is_silent);
  if (candidates.empty()) return std::nullopt;
  return candidates[turn_++ % candidates.size()];
}

// Empty if there is no relay, or if it has failed.
std::optional<Result<std::string>> MetadataClient::ask_relay(MetadataQuestion& question,
                                                             Instant deadline) {
  if (!relay_ || fibers_.now() >= relay_->until) return std::nullopt;
  question.may_relay = true;
  Result<std::string> answer = members_.ask(relay_->member, wire::encode(question),
                                            std::min(deadline, fibers_.now() + options_.patience));
  if (answer || !goes_on(answer.error().code)) return answer;
  if (!std::holds_alternative<WatchWords>(question.is)) relay_.reset();
  return std::nullopt;
}

Result<std::string> MetadataClient::ask(MetadataQuestion question, Instant deadline) {
  if (auto relayed = ask_relay(question, deadline)) return *std::move(relayed);
  if (leader_ && members_.is_silent(*leader_)) leader_.reset();
  // Any member serves a watch, and it is normal for one to take long.
  const Instant relays_from = std::holds_alternative<WatchWords>(question.is)
                                  ? io::never
                                  : fibers_.now() + options_.patience;
  std::uint32_t hops = 0;  // since the last pause
  std::size_t guesses = 0;
  for (;;) {
    const std::optional<NodeId> to = whom();
    if (to) {
      // Only the first round is hurried, so that a distant or slow member is heard in the next.
      const bool is_hurried =
          !leader_ && relays_from != io::never && guesses++ < candidates_().size();
      const Duration timeout =
          is_hurried ? std::min(guess_timeout, options_.patience) : options_.patience;
      const Instant until = std::min(deadline, fibers_.now() + timeout);
      question.may_relay = fibers_.now() >= relays_from;
      Result<std::string> answer = members_.ask(*to, wire::encode(question), until);
      if (answer) {
        leader_ = to;
        if (question.may_relay) relay_ = {.member = *to, .until = fibers_.now() + relay_kept_for};
        return answer;
      }
      if (!goes_on(answer.error().code)) return answer;
      const std::optional<NodeId> named = leader_named_in(answer.error());
      const bool news = named && named != to && named != leader_;
      leader_ = named == to ? std::nullopt : named;
      if (news && hops++ < hops_max && fibers_.now() < deadline) continue;
    }
    if (fibers_.now() + options_.pause >= deadline) {
      return fail(Code::timed_out,
                  "the metadata group has no reachable leader; check that a majority of the nodes "
                  "with the metadata role are running");
    }
    hops = 0;
    TRY_VOID(fibers_.sleep_until(fibers_.now() + options_.pause));
  }
}

Result<Versioned> MetadataClient::get(std::string_view key, Instant deadline) {
  TRY(answer, ask({.is = GetWords{.key = std::string(key)}}, deadline));
  return versioned_of(answer);
}

Result<void> MetadataClient::compare_and_set(Proposal proposal, Instant deadline) {
  TRY_VOID(ask({.is = swap_of(std::move(proposal))}, deadline));
  return {};
}

// A member waits shorter than we may want to; then it says timed_out, and is asked again.
Result<Versioned> MetadataClient::wait_newer(std::string_view key, std::uint64_t seen,
                                             Instant deadline) {
  TRY(answer, ask({.is = WatchWords{.key = std::string(key), .seen = seen}}, deadline));
  return versioned_of(answer);
}

Result<void> MetadataClient::act(GroupAct act, NodeId node, Instant deadline) {
  TRY_VOID(ask({.is = ActWords{.act = act, .node = node}}, deadline));
  return {};
}

}  // namespace perdure::metadata

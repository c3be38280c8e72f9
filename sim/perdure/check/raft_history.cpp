#include "sim/perdure/check/raft_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace perdure::sim {

namespace {
constexpr std::uint64_t unseen = 0;  // for a term
}  // namespace

void RaftGroup::see(const TraceEvent& event) {
  if (!event.name.starts_with("raft.") || ignored_.contains(event.host)) return;
  if (event.name == "raft.leads") leads(event);
  if (event.name == "raft.kept") kept(event);
  if (event.name == "raft.appended") appended(event);
  if (event.name == "raft.applied") applied(event);
  if (event.name == "raft.promised") promised(event);
  if (event.name == "raft.restored") restored(event);
  if (event.name == "raft.installed") installed(event);
}

void RaftGroup::fail(std::string_view check, std::string_view who, std::string detail) {
  report_({.check = std::string(check), .subject = std::string(who), .detail = std::move(detail)});
}

void RaftGroup::leads(const TraceEvent& event) {
  const std::uint64_t term = event.number("term");
  const auto [known, first] = leaders_.emplace(term, event.host);
  if (!first && known->second != event.host) {
    return fail("raft-election-safety", event.host,
                fmt::format("became leader of term {}, which {} also led", term, known->second));
  }
  const Member& leader = members_[std::string(event.host)];
  for (const auto& [index, entry] : committed_) {
    // Elected, and told of it late: what later leaders have committed it need not have.
    if (entry.newest_term >= term || index <= leader.snapshot) continue;
    const auto has = leader.log.find(index);
    if (has != leader.log.end() && (has->second == entry.term || has->second == unseen)) continue;
    return fail("raft-leader-completeness", event.host,
                fmt::format("became leader of term {} without entry {}/t{}, which {} applied", term,
                            index, entry.term, entry.entry.who));
  }
}

void RaftGroup::stands_at(const TraceEvent& event) {
  const std::uint64_t index = event.number("index"), term = event.number("term");
  const Stands stands{
      .hash = event.number("hash"), .after = event.number("after"), .who = std::string(event.host)};
  const auto [known, first] = entries_.emplace(std::pair(index, term), stands);
  if (!first && (known->second.hash != stands.hash || known->second.after != stands.after)) {
    fail("raft-log-matching", event.host,
         fmt::format(
             "entry {}/t{} follows term {} here, but term {} on {}; the hashes are {:x} and {:x}",
             index, term, stands.after, known->second.after, known->second.who, stands.hash,
             known->second.hash));
  }
  Member& member = members_[std::string(event.host)];
  member.log.erase(member.log.lower_bound(index), member.log.end());
  member.log[index] = term;
}

// On its disk after a crash; told before the rest of what is restored.
void RaftGroup::kept(const TraceEvent& event) { stands_at(event); }

void RaftGroup::appended(const TraceEvent& event) {
  stands_at(event);
  Member& member = members_[std::string(event.host)];
  const std::uint64_t index = event.number("index");
  member.last = index;
  member.durable = std::min(member.durable, index - 1);  // a leader may overwrite what we held
}

void RaftGroup::applied(const TraceEvent& event) {
  const std::uint64_t index = event.number("index"), term = event.number("term");
  const Stands stands{
      .hash = event.number("hash"), .state = event.number("state"), .who = std::string(event.host)};
  members_[std::string(event.host)].applied = index;
  const auto known =
      committed_
          .emplace(index, Applied{.term = term,
                                  .entry = stands,
                                  .newest_term = leaders_.empty() ? 0 : leaders_.rbegin()->first})
          .first;
  const Stands& before = known->second.entry;
  if (known->second.term != term || before.hash != stands.hash) {
    fail("raft-state-machine", event.host,
         fmt::format(
             "applied entry {}/t{} with hash {:x}, but {} applied one of term {} with hash {:x}",
             index, term, stands.hash, before.who, known->second.term, before.hash));
  } else if (before.state != stands.state) {
    fail("raft-state-machine", event.host,
         fmt::format("its state after entry {}/t{} differs from that of {}", index, term,
                     before.who));
  }
}

void RaftGroup::promised(const TraceEvent& event) {
  Member& member = members_[std::string(event.host)];
  const std::uint64_t term = event.number("term");
  if (term > member.term) member.vote = 0;
  member.term = std::max(member.term, term);
  if (event.number("vote") != 0) member.vote = event.number("vote");
  member.durable = std::max(member.durable, event.number("durable"));
}

void RaftGroup::restored(const TraceEvent& event) {
  Member& member = members_[std::string(event.host)];
  const std::uint64_t term = event.number("term"), vote = event.number("vote");
  const std::uint64_t last = event.number("last");
  const bool forgot_vote = term == member.term && member.vote != 0 && vote != member.vote;
  if (term < member.term || forgot_vote || last < member.durable) {
    fail("raft-durability", event.host,
         fmt::format("had persisted term {}, a vote for n{} and entries up to {}, but restarted "
                     "with term {}, a vote for n{} and entries up to {}",
                     member.term, member.vote, member.durable, term, vote, last));
  }
  member.log.erase(member.log.upper_bound(last), member.log.end());
  member.last = last;
  member.snapshot = member.applied = event.number("snapshot");
  // Those that the turn brought in which it died: they are on its disk, and nobody was told.
  const std::uint64_t known = member.log.empty() ? 0 : member.log.rbegin()->first;
  for (std::uint64_t index = std::max(known, member.snapshot) + 1; index <= last; ++index) {
    member.log[index] = unseen;
  }
}

void RaftGroup::installed(const TraceEvent& event) {
  Member& member = members_[std::string(event.host)];
  member.log.clear();
  member.last = member.snapshot = member.applied = event.number("last");
  member.durable = std::min(member.durable, member.last);
}

void RaftGroup::answered_read(std::string_view who, const AnsweredRead& read) {
  const std::uint64_t applied = members_[std::string(who)].applied;
  if (applied >= read.applied_most && read.version >= read.newest) return;
  fail("raft-reads", who,
       fmt::format("stale read: returned version {} at applied index {}, but version {} existed "
                   "and index {} was applied when the read began",
                   read.version, applied, read.newest, read.applied_most));
}

// --- registers ---------------------------------------------------------------------------

std::size_t RegisterHistory::begin(RegisterCall call, Nanos now) {
  call.span = {.begin = now, .end = std::nullopt};
  calls_.push_back(std::move(call));
  return calls_.size() - 1;
}

void RegisterHistory::end(std::size_t number, Nanos now, RegisterCall::End how) {
  calls_[number].end = how;
  if (how == RegisterCall::End::unknown) return;
  const RegisterCall& call = calls_[number];
  const bool writes = !call.is_read && how == RegisterCall::End::done;
  if (call.is_read || writes) {
    versions_.emplace(std::pair(call.key, call.version + (writes ? 1 : 0)), call.value);
  }
  calls_[number].span.end = now;
  ++done_;
}

void RegisterHistory::watched(const std::string& key, std::uint64_t known, std::uint64_t version,
                              const std::string& value) {
  const std::string& before = versions_.emplace(std::pair(key, version), value).first->second;
  if (version > known && before == value) return;
  report_(
      {.check = "metadata-register",
       .subject = key,
       .detail = fmt::format(
           "a client that had seen version {} read version {} with value '{}'; its value was '{}'",
           known, version, value, before)});
}

std::size_t RegisterHistory::in_doubt() const {
  return static_cast<std::size_t>(std::ranges::count_if(calls_, [](const RegisterCall& call) {
    return !call.is_read && call.end == RegisterCall::End::unknown;
  }));
}

namespace {

using CallsOfKey = std::vector<const RegisterCall*>;

// The state of a register is "version value".
std::optional<std::string> state_after(const std::string& state, const RegisterCall& call) {
  const std::uint64_t version = std::stoull(state);
  if (call.is_read) {
    return state == fmt::format("{} {}", call.version, call.value) ? std::optional(state)
                                                                   : std::nullopt;
  }
  const bool fits = version == call.version;
  if (call.end == RegisterCall::End::conflict) return fits ? std::nullopt : std::optional(state);
  if (fits) return fmt::format("{} {}", version + 1, call.value);
  return call.end == RegisterCall::End::unknown ? std::optional(state) : std::nullopt;
}

std::string line_of_call(const RegisterCall& call) {
  const std::string end =
      call.span.end ? fmt::format("{:.6f}", static_cast<double>(*call.span.end) / 1e9) : "?";
  return fmt::format("  {:.6f}..{} {} {} {}\n", static_cast<double>(call.span.begin) / 1e9, end,
                     call.is_read                              ? "read"
                     : call.end == RegisterCall::End::done     ? "write after"
                     : call.end == RegisterCall::End::conflict ? "conflict after"
                                                               : "write with unknown outcome after",
                     call.version, call.value);
}

// Where the search came furthest: the last calls that fit, and the first that do not.
std::string story_of_calls(const std::string& key, const CallsOfKey& calls,
                           const LinearityResult& result) {
  constexpr std::size_t fitting_most = 12, others_most = 8;
  std::string story = fmt::format(
      "{} calls on '{}' are not linearizable; the longest valid order is:\n", calls.size(), key);
  const std::size_t from = std::max(result.order.size(), fitting_most) - fitting_most;
  for (std::size_t i = from; i < result.order.size(); ++i) {
    story += line_of_call(*calls[result.order[i]]);
  }
  story += "calls that do not fit that order:\n";
  std::size_t told = 0;
  for (std::size_t n = 0; n < calls.size() && told < others_most; ++n) {
    if (std::ranges::find(result.order, n) != result.order.end()) continue;
    story += line_of_call(*calls[n]);
    ++told;
  }
  return story;
}

}  // namespace

void RegisterHistory::judge() {
  std::set<std::string> keys;
  for (const RegisterCall& call : calls_) keys.insert(call.key);
  for (const std::string& key : keys) {
    std::vector<CallSpan> spans;
    CallsOfKey calls;
    for (const RegisterCall& call : calls_) {
      if (call.key != key || (call.is_read && !call.span.end)) continue;
      spans.push_back(call.span);
      calls.push_back(&call);
    }
    const LinearityResult result =
        linearizable(spans, "0 ", [&calls](const std::string& state, std::size_t n) {
          return state_after(state, *calls[n]);
        });
    if (result.verdict == Linearity::unknown) ++undecided_;
    if (result.verdict != Linearity::no) continue;
    report_({.check = "metadata-register",
             .subject = key,
             .detail = story_of_calls(key, calls, result)});
  }
}

}  // namespace perdure::sim

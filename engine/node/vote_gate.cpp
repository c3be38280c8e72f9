#include "engine/node/vote_gate.h"

#include <utility>

#include "engine/base/probe.h"
#include "engine/node/rooms.h"

namespace perdure::node {
namespace {

constexpr Duration confirmation_timeout = std::chrono::seconds(1);
constexpr std::size_t held_messages_max = 64;  // for each member

}  // namespace

VoteGate::VoteGate(Shard::Rooms& shard, std::shared_ptr<MarksAtStart> marks)
    : r_(shard), marks_(std::move(marks)) {}

void VoteGate::receive(NodeId from, std::string_view message) {
  if (is_open_to(from)) return r_.store_of_metadata->receive(from, message);
  hold(from,
       [this, from, held = std::string(message)] { r_.store_of_metadata->receive(from, held); });
}

void VoteGate::send(NodeId to, std::string message) {
  if (is_open_to(to)) return r_.group_members.send(to, std::move(message));
  hold(to, [this, to, held = std::move(message)] { r_.group_members.send(to, held); });
}

Result<std::string> VoteGate::ask(NodeId to, std::string_view question, Instant deadline) {
  return r_.group_members.ask(to, question, deadline);
}

bool VoteGate::is_silent(NodeId member) const { return r_.group_members.is_silent(member); }

bool VoteGate::is_open_to(NodeId member) const {
  return (marks_->has_passed() && !was_only_voter_) || confirmed_by_.contains(member);
}

void VoteGate::hold(NodeId member, std::function<void()> delivery) {
  if (r_.stopped) return;
  const auto [entry, is_first] = held_.try_emplace(member);
  if (entry->second.size() < held_messages_max) entry->second.push_back(std::move(delivery));
  if (!is_first) return;
  r_.errands.start("node.vote_gate", [this, member] {
    const bool is_confirmed = ask_to_confirm(member).has_value();
    const auto waiting = held_.extract(member);
    if (!is_confirmed || r_.stopped) return;
    confirmed_by_.insert(member);
    for (const std::function<void()>& deliver : waiting.mapped()) deliver();
  });
}

Result<void> VoteGate::ask_to_confirm(NodeId member) {
  const Result<metadata::MemberView> view =
      metadata::ask_for_view(r_.group_members, member, cluster::write_marks_key(r_.layout.node),
                             r_.world.fibers.now() + confirmation_timeout);
  if (is_open_to(member)) return {};
  if (!view && view.error().code == Code::invalid) return {};  // It runs an earlier release.
  if (!view) return std::unexpected(view.error());
  cluster::WriteMarks known;
  for (const std::string& value : view->values) {
    TRY(marks, wire::decode<cluster::WriteMarks>(value));
    for (const cluster::WriteMark& mark : marks.marks) known.raise(mark);
  }
  const Result<void> confirmed = marks_->check_against(r_, known);
  if (confirmed || confirmed.error().code != Code::invalid) return confirmed;
  PROBE("node.old_copy_refused_before_voting");
  r_.failure_watch.failed(confirmed.error());
  return confirmed;
}

}  // namespace perdure::node

// What a Partition answers from its rows.
#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/processor/leader.h"
#include "engine/processor/partition.h"
#include "engine/wire/schema.h"

namespace perdure::processor {
namespace {

constexpr Duration admission_pause = std::chrono::milliseconds(2);
constexpr std::uint64_t small_state_bytes = 16 << 10;

}  // namespace

Result<void> Partition::confirm(Instant deadline) {
  if (!leads()) return std::unexpected(elsewhere());
  const Result<Lsn> at = append_own({}, std::nullopt);
  Result<void> applied = at ? wait_applied(*at, deadline) : std::unexpected(at.error());
  if (!applied && applied.error().code == Code::fenced) return std::unexpected(elsewhere());
  IMPLIES(applied.has_value(), applied_ >= *at);
  return applied;
}

Result<void> Partition::catch_up(Lsn lsn, Instant deadline) {
  while (applied_ < lsn && !broken_) TRY_VOID(applied_grew_.wait(deadline));
  if (broken_) return fail(Code::failed, "the partition stopped: " + broken_->detail);
  return {};
}

void Partition::hold_outbox_truncation(Instant until) {
  if (leader_) leader_->hold_outbox_truncation(until);
}

Result<InvocationStatus> Partition::status(const wire::InvocationId& id) {
  if (!leads()) return std::unexpected(elsewhere());
  return reader_.status(id, world_.clock.wall());
}

Result<Past> Partition::past(const wire::InvocationId& id) {
  if (!leads()) return std::unexpected(elsewhere());
  return reader_.past(id, world_.clock.wall());
}

Result<ObjectFacts> Partition::object_facts(const wire::InvocationId& id, const Past& past) {
  return reader_.object_facts(id, past);
}

Result<InvocationStatus> Partition::await_completion(const wire::InvocationId& id,
                                                     Instant deadline) {
  if (!reader_.is_known_to_live(id)) {
    TRY(now, status(id));
    if (now.state == State::absent) return fail(Code::not_found, "there is no such invocation");
    if (now.state == State::completed) return std::move(now);
  }
  if (!leads()) return std::unexpected(elsewhere());
  return leader_->await_completion(id, deadline);
}

Result<Replay> Partition::replay(const wire::InvocationId& id, std::uint64_t state_bytes_max) {
  return replay(id,
                [=](const Replay&) { return wire::StateSelection{.bytes_max = state_bytes_max}; });
}

Result<Replay> Partition::replay(const wire::InvocationId& id, const wire::SelectState& select) {
  TRY(replay, replay_beginning(id, select));
  while (replay.rest.entries > 0) {
    TRY(piece, journal_piece(id, replay.rest));
    replay.frames += piece;
  }
  return std::move(replay);
}

Result<std::string> Partition::journal_piece(const wire::InvocationId& id,
                                             wire::JournalRest& rest) {
  if (!leads()) return fail(Code::fenced, "this node is no longer the partition's leader");
  Result<std::string> piece = reader_.journal_piece(id, rest);
  reader_.release_excess();
  return piece;
}

Result<Replay> Partition::replay_beginning(const wire::InvocationId& id,
                                           const wire::SelectState& select) {
  return admitted_replay(id, select, /*is_small_only=*/false);
}

Result<Replay> Partition::small_replay(const wire::InvocationId& id,
                                       const wire::SelectState& select) {
  bool is_capped = false;
  const auto select_little = [&select, &is_capped](const Replay& replay) {
    wire::StateSelection selection = select(replay);
    const std::uint64_t bytes_max = knob("processor.small_state_bytes", small_state_bytes);
    is_capped = !selection.keys && selection.bytes_max > bytes_max;
    if (is_capped) selection.bytes_max = bytes_max;
    return selection;
  };
  Result<Replay> replay = admitted_replay(id, select_little, /*is_small_only=*/true);
  if (replay && is_capped && replay->state_is_partial)
    return fail(Code::full, "the state is not small");
  return replay;
}

// Every attempt begins here, so this is where an invocation that lacks a slot is sent to its lane.
Result<Replay> Partition::admitted_replay(const wire::InvocationId& id,
                                          const wire::SelectState& select, bool is_small_only) {
  bool is_too_large = false;
  const auto check_row = [&](const tables::InvocationRow& row) {
    is_too_large = is_small_only && (row.journal.chunks > 0 || !row.journal.payloads.empty());
    const Dispatcher* dispatcher = leader_ ? leader_->dispatcher() : nullptr;
    return !is_too_large && (dispatcher == nullptr || dispatcher->may_attempt(id, row));
  };
  const Reader::Admit admit = std::cref(check_row);  // A copy would be allocated.
  const auto schema_version = [this] {
    const wire::Schema* schema = handlers_.schema();
    return schema != nullptr ? schema->version : 0;
  };
  while (leads()) {
    if (leader_->dispatcher() == nullptr || leader_->dispatcher()->has_current_schema()) {
      const std::uint64_t version = schema_version();
      Result<Replay> replay = reader_.replay_beginning(id, select, admit);
      reader_.release_excess();
      // The attempt must not choose its deployment by another schema than the one that admitted it.
      PROBE_IF(replay && version != schema_version(), "processor.schema_changed_during_replay");
      if (replay && version != schema_version()) continue;
      if (replay || replay.error().code != Code::conflict) return replay;
      if (is_too_large) return fail(Code::full, "the journal is not small");
      std::vector<wire::Command> commands;
      commands.push_back({.body = wire::Enqueue{.id = id}});
      const Result<Lsn> proposed = append_own(std::move(commands), std::nullopt);
      if (proposed) return fail(Code::not_found, "the invocation waits for a slot");
      if (proposed.error().code != Code::retry_later) return std::unexpected(proposed.error());
    }
    TRY_VOID(world_.fibers.sleep_until(world_.fibers.now() + admission_pause));
  }
  return fail(Code::fenced, "this node is no longer the partition's leader");
}

}  // namespace perdure::processor

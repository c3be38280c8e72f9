// The leader's side of Partitions: requests to a partition that this shard leads, whether they
// come from this shard or by RPC.
#include <algorithm>
#include <optional>
#include <utility>

#include "engine/admin/restart.h"
#include "engine/base/check.h"
#include "engine/io/clock.h"
#include "engine/routing/messages.h"
#include "engine/routing/partitions.h"

namespace perdure::routing {
namespace {

using ingress::Admitted;
using ingress::Answer;
using ingress::Submission;
using ingress::Wait;

constexpr Duration confirm_within = std::chrono::seconds(5);
constexpr std::size_t stamp_bytes_max = 48;  // The leader appends a wire::Stamp to the record.

Answer answer_of(processor::InvocationStatus status) {
  return {.outcome = std::move(status.outcome),
          .expires = status.kept_until,
          .service = std::move(status.service),
          .handler = std::move(status.handler),
          .output_type = std::move(status.output_type),
          .stacktrace = std::move(status.stacktrace)};
}

Error not_found() { return {Code::not_found, "no such invocation"}; }
Error too_many_wait() {
  return {Code::retry_later, "too many requests are waiting for results on this shard"};
}

Result<admin::Look> look_of(const processor::InvocationStatus& status) {
  using processor::State;
  const auto found = [&](admin::Stage stage) {
    return admin::Look{.stage = stage,
                       .pinned = status.deployment,
                       .protocol_version = status.protocol_version,
                       .service = status.service,
                       .has_failed = std::holds_alternative<wire::Failure>(status.outcome),
                       .repair = status.repair,
                       .invoked_by = status.invoked_by,
                       .restarted_from = status.restarted_from};
  };
  switch (status.state) {
    case State::absent: return std::unexpected(not_found());
    case State::scheduled: return found(admin::Stage::scheduled);
    case State::queued: return found(admin::Stage::inboxed);
    case State::running: return found(admin::Stage::running);
    case State::suspended: return found(admin::Stage::suspended);
    case State::paused: return found(admin::Stage::paused);
    case State::completed: return found(admin::Stage::completed);
  }
  UNREACHABLE();
}

Result<Answer> output_of(Result<processor::InvocationStatus> status) {
  if (!status) return std::unexpected(status.error());
  if (status->state == processor::State::absent) return std::unexpected(not_found());
  if (status->state != processor::State::completed) {
    return fail(Code::conflict, "the invocation has not completed");
  }
  return answer_of(std::move(*status));
}

}  // namespace

Result<std::shared_ptr<processor::Partition>> Partitions::here(PartitionId partition) {
  std::shared_ptr<processor::Partition> found = find(partition);
  if (!found) {
    return fail(Code::retry_later,
                "partition " + std::to_string(partition.raw()) + " is not open on this node");
  }
  return found;
}

void Partitions::refuse_when(IsOverloaded is_overloaded) {
  admit_ = [is_overloaded = std::move(is_overloaded)](const wire::Record& /*record*/,
                                                      bool is_send) -> Result<void> {
    if (is_overloaded && is_overloaded(is_send)) return std::unexpected(ingress::overloaded());
    return {};
  };
}

Result<Admitted> Partitions::submit_here(PartitionId id, const Submission& submission,
                                         Instant deadline, const rpc::Asker* asker) {
  TRY(partition, here(id));
  Result<wire::Record> received =
      submission.decoded ? wire::Record() : wire::decode<wire::Record>(submission.record);
  if (!received)
    return fail(Code::invalid, "cannot decode the submitted record: " + received.error().detail);
  wire::Record& record = submission.decoded ? *submission.decoded : *received;
  if (submission.invocation && admit_) TRY_VOID(admit_(record, submission.wait == Wait::applied));
  const auto* const unseen = submission.unseen ? &*submission.invocation : nullptr;
  const bool is_call = submission.invocation && submission.wait != Wait::applied;
  std::string bytes;
  bytes.reserve(submission.record.size() + stamp_bytes_max);
  bytes.append(submission.record);
  TRY(submitted, partition->submit(std::move(bytes), std::move(record), deadline, unseen, is_call));
  Admitted admitted{.fresh = submitted.began, .answer = {}, .refused_at = submitted.refused_at};
  if (admitted.refused_at) return admitted;
  if (!submission.invocation) return admitted;  // nothing begins, so nothing is fresh or not
  if (!admitted.fresh) {
    TRY(status, partition->status(*submission.invocation));
    TRY(fresh, is_fresh(status, submission, submitted.duplicate));
    admitted.fresh = fresh;
    admitted.due = status.due;
  }
  const bool wait = submission.wait == Wait::answered ||
                    (submission.wait == Wait::answered_if_fresh && admitted.fresh);
  if (!wait) return admitted;
  std::optional<rpc::Rpc::Waiting> waiting;
  if (asker) waiting.emplace(rpc_, *asker);
  Result<processor::InvocationStatus> ended =
      partition->await_completion(*submission.invocation, deadline);
  if (ended) {
    admitted.answer = answer_of(std::move(*ended));
  } else if (ended.error().code == Code::cancelled) {
    return std::unexpected(ended.error());
  }  // else: it took effect, and its end is asked for by await()
  return admitted;
}

// An earlier submission of the same bytes may have begun it: the seed they share tells, or,
// when nothing is left of it, that there was one.
Result<bool> Partitions::is_fresh(const processor::InvocationStatus& status,
                                  const Submission& submission, bool duplicate) {
  TRY(record, wire::decode<wire::Record>(submission.record));
  if (status.state == processor::State::absent) return duplicate;
  return std::ranges::any_of(record.commands, [&](const wire::Command& command) {
    const auto* invoke = std::get_if<wire::Invoke>(&command.body);
    return invoke && invoke->id == *submission.invocation && invoke->random_seed != 0 &&
           invoke->random_seed == status.random_seed;
  });
}

template <class Look>
auto Partitions::confirmed(Read read, processor::Partition& leader, Instant deadline, Look look)
    -> decltype(look()) {
  ReadCheck check(read, state_->is_alone());
  bool is_current = state_->is_alone();
  while (true) {
    if (check.step() == ReadCheck::Step::confirm) {
      TRY_VOID(leader.confirm(std::min(deadline, world_.clock.steady() + confirm_within)));
      check.confirmed();
      is_current = true;
    }
    auto found = look();
    check.read(found ? std::nullopt : std::optional(found.error().code), state_->is_alone());
    if (check.step() != ReadCheck::Step::answer) continue;
    // Tables that may be stale can vouch only for an outcome that they have.
    if (!is_current && !state_->is_alone()) {
      CHECK(read == Read::outcome);
      CHECK(found ||
            (found.error().code != Code::not_found && found.error().code != Code::conflict));
    }
    return found;
  }
}

Result<Answer> Partitions::await_here(const wire::InvocationId& id, Instant deadline) {
  TRY(found, here(partition_of(id.partition_key)));
  TRY(ended, confirmed(Read::outcome, *found, deadline,
                       [&, leader = found] { return leader->await_completion(id, deadline); }));
  return answer_of(std::move(ended));
}

Result<Answer> Partitions::output_here(const wire::InvocationId& id, Instant deadline) {
  TRY(found, here(partition_of(id.partition_key)));
  return confirmed(Read::outcome, *found, deadline,
                   [&, leader = found] { return output_of(leader->status(id)); });
}

// Operators ask rarely, and any stage of its life may mean yes or no to them.
Result<admin::Look> Partitions::look_here(const wire::InvocationId& id) {
  TRY(found, here(partition_of(id.partition_key)));
  TRY(status, confirmed(Read::current, *found, io::never,
                        [&, leader = found] { return leader->status(id); }));
  return look_of(status);
}

Result<admin::Past> Partitions::past_here(const wire::InvocationId& id, Instant deadline,
                                          bool is_for_retry) {
  TRY(found, here(partition_of(id.partition_key)));
  TRY(past,
      confirmed(Read::outcome, *found, deadline, [&, leader = found] { return leader->past(id); }));
  TRY(facts, is_for_retry ? found->object_facts(id, past) : processor::ObjectFacts());
  admin::Past answer{.target = std::move(past.target),
                     .retention = past.retention,
                     .pinned = past.deployment,
                     .protocol_version = past.protocol_version,
                     .random_seed = past.random_seed,
                     .traceparent = std::move(past.traceparent),
                     .journal = std::move(past.frames),
                     .labels = std::move(past.labels),
                     .is_hook_work = past.is_hook_work,
                     .state = std::move(facts.state),
                     .state_keys = facts.state_keys,
                     .is_locked = facts.is_locked};
  if (!is_for_retry) return answer;
  answer.born = past.born;
  answer.entry_times = std::move(past.entry_times);
  answer.failure = std::move(past.failure);
  answer.stacktrace = std::move(past.stacktrace);
  return answer;
}

// --- requests of other shards ----------------------------------------------------------------

void Partitions::serve() {
  const auto deadline_of = [this](std::chrono::milliseconds within) {
    return world_.clock.steady() + within;
  };
  using Bytes = Result<std::string>;
  rpc_.serve_long(rpc::Verb::submit,
                  [=, this](std::string_view bytes, const rpc::Asker& asker) -> Bytes {
                    TRY(question, wire::decode<SubmitQuestion>(bytes));
                    // Checked before anything is appended: an invocation that has begun may have
                    // ended and be forgotten when its result is asked for again.
                    const bool may_wait = question.wait == Wait::applied || rpc_.may_wait(asker);
                    if (!may_wait) return std::unexpected(too_many_wait());
                    TRY(admitted, submit_here(question.partition,
                                              Submission{.record = std::move(question.record),
                                                         .wait = question.wait,
                                                         .invocation = question.invocation},
                                              deadline_of(question.within), &asker));
                    return wire::encode(AdmittedMessage{.fresh = admitted.fresh,
                                                        .answer = std::move(admitted.answer),
                                                        .refused_at = admitted.refused_at,
                                                        .own_requests = load_.own_requests(),
                                                        .due = admitted.due});
                  });
  rpc_.serve_long(rpc::Verb::await,
                  [=, this](std::string_view bytes, const rpc::Asker& asker) -> Bytes {
                    TRY(question, wire::decode<InvocationQuestion>(bytes));
                    if (!rpc_.may_wait(asker)) return std::unexpected(too_many_wait());
                    const rpc::Rpc::Waiting waiting(rpc_, asker);
                    TRY(answer, await_here(question.id, deadline_of(question.within)));
                    return wire::encode(answer);
                  });
  rpc_.serve(rpc::Verb::output, [this](std::string_view bytes) -> Result<std::string> {
    TRY(question, wire::decode<InvocationQuestion>(bytes));
    TRY(answer, output_here(question.id, io::never));
    return wire::encode(answer);
  });
  rpc_.serve(rpc::Verb::look, [this](std::string_view bytes) -> Result<std::string> {
    TRY(question, wire::decode<InvocationQuestion>(bytes));
    TRY(found, look_here(question.id));
    return wire::encode(found);
  });
  rpc_.serve(rpc::Verb::past, [=, this](std::string_view bytes) -> Result<std::string> {
    TRY(question, wire::decode<PastQuestion>(bytes));
    TRY(found, past_here(question.id, deadline_of(question.within),
                         question.from == admin::whole_journal));
    // The whole journal may be more than a frame holds.
    if (question.from) found.journal = admin::prefix_of(found.journal, *question.from, question.id);
    return wire::encode(found);
  });
}

}  // namespace perdure::routing

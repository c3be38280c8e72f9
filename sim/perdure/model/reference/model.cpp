// Which records and commands count, and the messages and timers of a partition.
#include "sim/perdure/model/reference/model.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/knob.h"

namespace perdure::sim::reference {
namespace {

constexpr std::chrono::minutes request_window(10), request_window_step(1);

}  // namespace

void Model::apply(const wire::Record& record) {
  record_ = &record;
  lsn_ = lsn_.next();
  effects_ = {};
  open_calls_before_.clear();

  std::vector<const wire::Command*> fresh;
  const auto* source = std::get_if<wire::SourceProducer>(&record.producer);
  for (std::size_t i = 0; i < record.commands.size(); ++i) {
    const bool has_arrived = source != nullptr && i < source->seqs.size() &&
                             source->seqs[i] <= source_seqs_[source->partition];
    if (!has_arrived && !is_repeated_kafka_record(i)) fresh.push_back(&record.commands[i]);
  }
  effects_.is_applied = accept_record();
  if (!effects_.is_applied) return;
  for (const wire::Command* command : fresh) {
    run(*command);
    for (; !local_messages_.empty(); local_messages_.pop_front()) run(local_messages_.front());
  }
}

bool Model::accept_record() {
  const auto raise = [](std::uint64_t& highest, std::uint64_t seq) {
    return std::exchange(highest, std::max(highest, seq)) < seq;
  };
  if (leader() != nullptr) return leader()->epoch == epoch_ && raise(leader_seq_, leader()->seq);
  if (const auto* source = std::get_if<wire::SourceProducer>(&record_->producer)) {
    return raise(source_seqs_[source->partition], source->seq);
  }
  if (const auto* request = std::get_if<wire::RequestProducer>(&record_->producer)) {
    return accept_request(*request);
  }
  // A submission from before the window is refused, unless all removed ones are older still.
  return std::ranges::none_of(record_->commands, [this](const wire::Command& command) {
    const auto* invoke = std::get_if<wire::Invoke>(&command.body);
    return invoke != nullptr && invoke->submitted_at != WallTime() &&
           invoke->submitted_at < requests_from_ &&
           removed_requests_.lower_bound({invoke->submitted_at, {}, 0}) != removed_requests_.end();
  });
}

// The model forgets no request, so it notices if the engine forgets one that is still in the
// window.
bool Model::accept_request(const wire::RequestProducer& request) {
  advance_request_window();
  const WallTime now = std::max(record_->at, requests_from_ + request_window);
  return std::chrono::abs(request.first_attempt - now) <= request_window &&
         requests_.emplace(request.first_attempt, request.id()).second;
}

void Model::advance_request_window() {
  if (record_->at - request_window <= requests_from_ + request_window_step) return;
  requests_from_ = record_->at - request_window;
}

void Model::remember_request(const wire::Invoke& request) {
  if (request.submitted_at == WallTime()) return;
  advance_request_window();
  removed_requests_.emplace(request.submitted_at, request.id, request.random_seed);
}

bool Model::is_removed_request(const wire::Invoke& request) const {
  return removed_requests_.contains({request.submitted_at, request.id, request.random_seed});
}

void Model::run(const wire::Command& command) {
  std::visit([this](const auto& body) { on(body); }, command.body);
}

const wire::SelfProducer* Model::leader() const {
  return std::get_if<wire::SelfProducer>(&record_->producer);
}

void Model::require(bool holds, std::string_view subject, std::string_view violation) {
  if (holds || !effects_.violation.empty()) return;
  effects_.violation = fmt::format("{} {}", subject, violation);
}

void Model::on(const wire::AnnounceLeader& command) {
  if (command.epoch <= epoch_) return;
  epoch_ = command.epoch;
  leader_seq_ = 0;
  feature_level_ = std::max(feature_level_, command.features);
}

// These change only what the model leaves out: the history, the indexes and a hint to the leader.
void Model::on(const wire::RecordFailure& /*command*/) {}
void Model::on(const wire::SealIndex& /*command*/) {}
void Model::on(const wire::IndexScopedState& /*command*/) {}
void Model::on(const wire::IndexRows& /*command*/) {}
void Model::on(const wire::CalleeQueued& /*command*/) {}

// --- messages ---

void Model::send(const Id& to, wire::CommandBody command) {
  if (wire::partition_of(to.partition_key, partitions_) != partition_) {
    return send_by_outbox(to, std::move(command));
  }
  local_messages_.push_back({std::move(command)});
}

void Model::send_by_outbox(const Id& to, wire::CommandBody command) {
  effects_.messages.insert(++last_message_);
  state_.outbox[last_message_] = {.to = wire::partition_of(to.partition_key, partitions_),
                                  .command = {std::move(command)}};
}

// The responses to a caller with many open calls take the outbox, which delivers them in batches.
void Model::respond(const wire::Waiter& waiter, wire::NotificationResult result) {
  constexpr std::size_t many_calls = 64;
  find(waiter.invocation);
  const bool is_batched = feature_level_ >= wire::release_5 &&
                          waiter.notification == wire::MessageType::call_completion &&
                          open_calls_before_.at(waiter.invocation) >=
                              knob("processor.open_calls_batched_min", many_calls);
  wire::Respond response{.to = waiter, .result = std::move(result)};
  if (is_batched) return send_by_outbox(waiter.invocation, std::move(response));
  send(waiter.invocation, std::move(response));
}

void Model::on(const wire::TruncateOutbox& command) {
  require(command.through <= last_message_, "the outbox", "is truncated beyond its end");
  while (!state_.outbox.empty() && state_.outbox.begin()->first <= command.through) {
    effects_.messages.insert(state_.outbox.extract(state_.outbox.begin()).key());
  }
}

// --- timers ---

void Model::add_timer(const Timer& timer, ExpiringPromise promise) {
  effects_.timers.insert(timer);
  state_.timers[timer] = std::move(promise);
}

void Model::remove_timers(const Id& id, wire::TimerKind kind) {
  std::erase_if(state_.timers, [&](const auto& each) {
    const bool matches = each.first.id == id && each.first.kind == kind;
    if (matches) effects_.timers.insert(each.first);
    return matches;
  });
}

void Model::on(const wire::Fire& command) {
  if (command.due > record_->at) return;
  const auto timer = state_.timers.extract(
      {command.due, command.kind, command.id, command.completion_id, command.arrival});
  if (timer.empty()) return;
  effects_.timers.insert(timer.key());
  if (command.kind == wire::TimerKind::promise) return expire_promise(timer.key(), timer.mapped());
  Invocation* invocation = find(command.id);
  CHECK(invocation != nullptr);
  if (command.kind == wire::TimerKind::start) return admit(*invocation);
  if (command.kind == wire::overdue_timer) return report_overdue(*invocation);
  if (command.kind == wire::TimerKind::retry) return end_backoff(*invocation);
  complete(*invocation, wire::MessageType::sleep_completion, command.completion_id, wire::Void{});
}

}  // namespace perdure::sim::reference

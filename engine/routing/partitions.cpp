#include "engine/routing/partitions.h"

#include <algorithm>
#include <utility>

#include "engine/io/clock.h"
#include "engine/io/peers.h"
#include "engine/routing/messages.h"

namespace perdure::routing {
namespace {

using ingress::Admitted;
using ingress::Answer;
using ingress::Submission;

// What another shard is given beyond the asker's own deadline to say that it was missed.
constexpr Duration grace = std::chrono::seconds(1);
// For what a leader said before it heard that it was replaced: a result may be kept nowhere else.
constexpr Duration last_words = std::chrono::milliseconds(100);
// Who waits longer asks again.
constexpr Duration longest_question = std::chrono::hours(1);
constexpr Duration deliver_within = std::chrono::seconds(30);

}  // namespace

Partitions::Partitions(io::World& world, rpc::Rpc& rpc) : world_(world), rpc_(rpc) {}

void Partitions::begin(std::uint64_t partitions, const cluster::ClusterState& state) {
  partitions_ = partitions;
  state_ = &state;
}

void Partitions::follow_plan() {
  if (std::exchange(plan_seen_, state_->plan_version()) == state_->plan_version()) return;
  const auto is_replaced = [this](io::ShardAddress asked, PartitionId partition) {
    const auto leader = state_->leader_of(partition);
    return leader && *leader != asked;
  };
  rpc_.hurry(is_replaced, world_.clock.steady() + last_words);
}

void Partitions::add(std::shared_ptr<processor::Partition> here) {
  const PartitionId partition = here->owner().partition;
  here_[partition] = std::move(here);
}

std::shared_ptr<processor::Partition> Partitions::find(PartitionId partition) {
  const auto found = here_.find(partition);
  return found == here_.end() ? nullptr : found->second;
}

std::shared_ptr<processor::Partition> Partitions::find_for(const wire::InvocationId& id) {
  return find(partition_of(id.partition_key));
}

PartitionId Partitions::partition_of(std::uint64_t partition_key) const {
  return wire::partition_of(partition_key, partitions_);
}

Result<io::ShardAddress> Partitions::leader_of(PartitionId partition) const {
  const auto leader = state_ == nullptr ? std::nullopt : state_->leader_of(partition);
  if (!leader) {
    return fail(Code::retry_later,
                "no leader is available for partition " + std::to_string(partition.raw()));
  }
  return *leader;
}

// --- ingress -----------------------------------------------------------------------------

Result<Admitted> Partitions::submit(const Submission& submission, Instant deadline) {
  const PartitionId partition = partition_of(submission.partition_key);
  TRY(leader, leader_of(partition));
  const io::Counted counted = load_.count_request();
  if (is_self(leader)) return submit_here(partition, submission, deadline);

  if (submission.decoded) *submission.decoded = {};  // as large as the request, which may wait long
  TRY(bytes, ask(leader, partition, rpc::Verb::submit,
                 wire::encode(SubmitQuestion{.partition = partition,
                                             .record = submission.record,
                                             .wait = submission.wait,
                                             .invocation = submission.invocation,
                                             .within = within(deadline)}),
                 deadline));
  TRY(message, wire::decode<AdmittedMessage>(bytes));
  load_.reported(message.own_requests, world_.clock.steady());
  return Admitted{.fresh = message.fresh,
                  .answer = std::move(message.answer),
                  .refused_at = message.refused_at,
                  .due = message.due};
}

// Reads on this shard if it leads the invocation's partition; else sends `request` to the leader.
template <class T, class Request, class ReadHere>
Result<T> Partitions::route(rpc::Verb verb, const Request& request, Instant deadline,
                            ReadHere read_here) {
  const PartitionId partition = partition_of(request.id.partition_key);
  TRY(leader, leader_of(partition));
  if (is_self(leader)) return read_here();
  TRY(bytes, ask(leader, partition, verb, wire::encode(request), deadline));
  return wire::decode<T>(bytes);
}

Result<Answer> Partitions::await(const wire::InvocationId& id, Instant deadline) {
  return route<Answer>(rpc::Verb::await, InvocationQuestion{.id = id, .within = within(deadline)},
                       deadline, [&] { return await_here(id, deadline); });
}

Result<Answer> Partitions::output(const wire::InvocationId& id, Instant deadline) {
  return route<Answer>(rpc::Verb::output, InvocationQuestion{.id = id}, deadline,
                       [&] { return output_here(id, deadline); });
}

Result<ingress::Stage> Partitions::stage(const wire::InvocationId& id, Instant deadline) {
  TRY(found, look(id, deadline));
  if (found.stage == admin::Stage::completed) return ingress::Stage::completed;
  const bool waits = found.stage == admin::Stage::scheduled || found.stage == admin::Stage::inboxed;
  return waits ? ingress::Stage::created : ingress::Stage::started;
}

Result<std::string> Partitions::service_of(const wire::InvocationId& id, Instant deadline) {
  TRY(found, look(id, deadline));
  return std::move(found.service);
}

// A partition that is to be led here, and is not yet, counts as far away: a request would wait.
ingress::Distance Partitions::distance(std::uint64_t partition_key) const {
  const PartitionId partition = partition_of(partition_key);
  const auto leader = leader_of(partition);
  if (!leader || leader->node != world_.peers.self().node) return ingress::Distance::beyond;
  if (!is_self(*leader)) return ingress::Distance::node;
  const auto found = here_.find(partition);
  const bool leads = found != here_.end() && found->second->leads();
  return leads ? ingress::Distance::shard : ingress::Distance::beyond;
}

bool Partitions::are_others_as_busy() const {
  return load_.are_others_as_busy(world_.clock.steady());
}

// --- admin ---------------------------------------------------------------------------------

Result<admin::Look> Partitions::look(const wire::InvocationId& id, Instant deadline) {
  return route<admin::Look>(rpc::Verb::look, InvocationQuestion{.id = id}, deadline,
                            [&] { return look_here(id); });
}

Result<admin::Past> Partitions::past(const wire::InvocationId& id, std::uint64_t from,
                                     Instant deadline) {
  return route<admin::Past>(
      rpc::Verb::past, PastQuestion{.id = id, .within = within(deadline), .from = from}, deadline,
      [&] { return past_here(id, deadline, from == admin::whole_journal); });
}

Result<admin::Submitted> Partitions::submit(std::uint64_t partition_key, std::string_view record,
                                            Instant deadline) {
  TRY(admitted,
      submit(Submission{.partition_key = partition_key, .record = std::string(record)}, deadline));
  return admin::Submitted{.refused_at = admitted.refused_at, .began = admitted.fresh};
}

// --- outboxes --------------------------------------------------------------------------------

Result<void> Partitions::deliver(PartitionId to, const std::string& record) {
  TRY(submitted, submit(wire::partition_start(to, partitions_), record,
                        world_.clock.steady() + deliver_within));
  // Outboxes go by marks, not by ids of requests.
  if (submitted.refused_at)
    return fail(Code::invalid, "an outbox delivery was wrongly checked as a client request");
  return {};
}

// --- other shards ----------------------------------------------------------------------------

std::chrono::milliseconds Partitions::within(Instant deadline) const {
  return std::chrono::ceil<std::chrono::milliseconds>(
      std::min(deadline - world_.clock.steady(), longest_question));
}

Result<std::string> Partitions::ask(io::ShardAddress leader, PartitionId partition, rpc::Verb verb,
                                    const std::string& question, Instant deadline) {
  return rpc_.ask(leader, verb, question, deadline == io::never ? deadline : deadline + grace,
                  partition);
}

}  // namespace perdure::routing

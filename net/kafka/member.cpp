#include "net/kafka/member.h"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

namespace perdure::net::kafka {
namespace {

using Reply = BrokerRequest::Reply;
using PartitionList = std::unique_ptr<rd_kafka_topic_partition_list_t,
                                      DestroyWith<::rd_kafka_topic_partition_list_destroy>>;

PartitionList empty_list() { return PartitionList(::rd_kafka_topic_partition_list_new(1)); }

std::span<rd_kafka_topic_partition_t> elements(const rd_kafka_topic_partition_list_t* list) {
  if (list == nullptr) return {};
  return {list->elems, static_cast<std::size_t>(list->cnt)};
}

// Fails if the call or any of its partitions has failed.
Result<void> outcome(rd_kafka_resp_err_t error, const rd_kafka_topic_partition_list_t* list) {
  for (const rd_kafka_topic_partition_t& partition : elements(list)) {
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) error = partition.err;
  }
  if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return {};
  return fail(error == RD_KAFKA_RESP_ERR__TIMED_OUT ? Code::timed_out : Code::failed,
              ::rd_kafka_err2str(error));
}

int milliseconds_left(const BrokerRequest& request) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(request.deadline -
                                                                 std::chrono::steady_clock::now());
  return static_cast<int>(std::max<std::int64_t>(left.count(), 1));
}

Result<Reply> look_up_committed(const Client& client, const BrokerRequest& request) {
  const PartitionList list = empty_list();
  ::rd_kafka_topic_partition_list_add(list.get(), client.channel().topic.c_str(),
                                      request.partition);
  TRY_VOID(outcome(::rd_kafka_committed(client.handle(), list.get(), milliseconds_left(request)),
                   list.get()));
  const rd_kafka_topic_partition_t& found = elements(list.get()).front();
  if (found.offset < 0) return Reply();
  io::KafkaCommit commit{.partition = request.partition, .offset = found.offset};
  if (found.metadata != nullptr) {
    commit.metadata.assign(static_cast<const char*>(found.metadata), found.metadata_size);
  }
  return Reply(std::move(commit));
}

// `which` is RD_KAFKA_OFFSET_BEGINNING or RD_KAFKA_OFFSET_END, which the protocol takes as times.
Result<std::int64_t> look_up_offset(const Client& client, const BrokerRequest& request,
                                    std::int64_t which) {
  const PartitionList list = empty_list();
  ::rd_kafka_topic_partition_list_add(list.get(), client.channel().topic.c_str(), request.partition)
      ->offset = which;
  TRY_VOID(
      outcome(::rd_kafka_offsets_for_times(client.handle(), list.get(), milliseconds_left(request)),
              list.get()));
  const std::int64_t offset = elements(list.get()).front().offset;
  if (offset < 0) return fail(Code::failed, "the partition's leader returned no offset");
  return offset;
}

Result<Reply> look_up(const Client& client, const BrokerRequest& request) {
  {
    const std::scoped_lock lock(client.channel().mutex);
    if (request.abandoned || client.channel().closing) {
      return fail(Code::cancelled, "the request is no longer needed");
    }
  }
  if (request.kind == BrokerRequest::Kind::committed) return look_up_committed(client, request);
  TRY(low, look_up_offset(client, request, RD_KAFKA_OFFSET_BEGINNING));
  TRY(high, look_up_offset(client, request, RD_KAFKA_OFFSET_END));
  return Reply(io::KafkaWatermarks{.low = low, .high = high});
}

void on_rebalance(rd_kafka_t* handle, rd_kafka_resp_err_t kind,
                  rd_kafka_topic_partition_list_t* list, void* opaque) {
  Client& client = Client::of(opaque);
  const bool assigns = kind == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
  std::vector<std::int32_t> partitions;
  for (const rd_kafka_topic_partition_t& element : elements(list)) {
    partitions.push_back(element.partition);
  }
  if (assigns) {
    client.channel().announce(io::KafkaConsumer::Assigned{std::move(partitions)});
  } else {
    client.channel().announce(io::KafkaConsumer::Revoked{std::move(partitions)});
  }

  const PartitionList none = empty_list();
  if (std::string_view(::rd_kafka_rebalance_protocol(handle)) != "COOPERATIVE") {
    ::rd_kafka_assign(handle, assigns ? none.get() : nullptr);
  } else if (rd_kafka_error_t* const error =
                 assigns ? ::rd_kafka_incremental_assign(handle, none.get())
                         : ::rd_kafka_incremental_unassign(handle, none.get())) {
    client.report(::rd_kafka_error_string(error), true);
    ::rd_kafka_error_destroy(error);
  }
}

}  // namespace

Result<void> Member::join(Configuration configuration) {
  ::rd_kafka_conf_set_rebalance_cb(configuration.get(), on_rebalance);
  TRY_VOID(client_.start(std::move(configuration), ClientRole::member));
  const std::string& topic = client_.channel().topic;
  const PartitionList topics = empty_list();
  ::rd_kafka_topic_partition_list_add(topics.get(), topic.c_str(), RD_KAFKA_PARTITION_UA);
  if (const rd_kafka_resp_err_t error = ::rd_kafka_subscribe(client_.handle(), topics.get())) {
    return fail(Code::invalid,
                "cannot subscribe to the topic '" + topic + "': " + ::rd_kafka_err2str(error));
  }
  return {};
}

void Member::serve() {
  // Unlike Client::next(), this call certainly counts for `max.poll.interval.ms`.
  while (const Message message{::rd_kafka_consumer_poll(client_.handle(), 0)}) {
    if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) continue;
    client_.report(::rd_kafka_message_errstr(message.get()),
                   message->err == RD_KAFKA_RESP_ERR__FATAL);
  }
}

void Member::send(std::shared_ptr<BrokerRequest> request) {
  if (request->kind == BrokerRequest::Kind::commit) return commit(std::move(request));
  look_ups_.submit([this, request = std::move(request)] {
    client_.channel().answer(*request, look_up(client_, *request));
  });
}

void Member::commit(std::shared_ptr<BrokerRequest> request) {
  const PartitionList list = empty_list();
  for (const io::KafkaCommit& commit : request->commits) {
    rd_kafka_topic_partition_t* const element = ::rd_kafka_topic_partition_list_add(
        list.get(), client_.channel().topic.c_str(), commit.partition);
    element->offset = commit.offset;
    // The list frees the metadata.
    element->metadata = ::rd_kafka_mem_calloc(nullptr, 1, commit.metadata.size() + 1);
    element->metadata_size =
        commit.metadata.copy(static_cast<char*>(element->metadata), commit.metadata.size());
  }
  const BrokerRequest* const key = request.get();
  PendingCommit& pending =
      commits_.emplace(key, PendingCommit{*this, std::move(request)}).first->second;
  if (const rd_kafka_resp_err_t error = ::rd_kafka_commit_queue(
          client_.handle(), list.get(), client_.queue(), on_commit, &pending)) {
    on_commit(client_.handle(), error, nullptr, &pending);
  }
}

void Member::on_commit(rd_kafka_t* /*handle*/, rd_kafka_resp_err_t error,
                       rd_kafka_topic_partition_list_t* partitions, void* opaque) {
  const PendingCommit pending = *static_cast<PendingCommit*>(opaque);
  pending.member.commits_.erase(pending.request.get());
  Result<Reply> reply;
  if (const Result<void> done = outcome(error, partitions); !done) {
    reply = std::unexpected(done.error());
  }
  pending.member.client_.channel().answer(*pending.request, std::move(reply));
}

void Member::leave() { ::rd_kafka_consumer_close(client_.handle()); }

}  // namespace perdure::net::kafka

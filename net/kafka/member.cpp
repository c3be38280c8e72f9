#include "net/kafka/member.h"

#include <utility>

#include "net/kafka/look_up.h"
#include "net/kafka/partition_list.h"

namespace perdure::net::kafka {
namespace {

using Reply = BrokerRequest::Reply;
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
  ::rd_kafka_conf_set_rebalance_cb(configuration.library.get(), on_rebalance);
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

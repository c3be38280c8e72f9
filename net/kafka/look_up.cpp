#include "net/kafka/look_up.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "net/kafka/partition_list.h"

namespace perdure::net::kafka {
namespace {

using Reply = BrokerRequest::Reply;
using AdminResult = std::unique_ptr<rd_kafka_event_t, DestroyWith<::rd_kafka_event_destroy>>;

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

// `send` is a function of the library's admin API, which always delivers a result by the timeout.
Result<AdminResult> call_admin(const Client& client, const BrokerRequest& request,
                               rd_kafka_admin_op_t operation, auto send, auto* argument) {
  const std::unique_ptr<rd_kafka_queue_t, DestroyWith<::rd_kafka_queue_destroy>> queue(
      ::rd_kafka_queue_new(client.handle()));
  const std::unique_ptr<rd_kafka_AdminOptions_t, DestroyWith<::rd_kafka_AdminOptions_destroy>>
      options(::rd_kafka_AdminOptions_new(client.handle(), operation));
  ::rd_kafka_AdminOptions_set_request_timeout(options.get(), milliseconds_left(request), nullptr,
                                              0);
  send(client.handle(), argument, options.get(), queue.get());
  AdminResult result(::rd_kafka_queue_poll(queue.get(), -1));
  if (result == nullptr || ::rd_kafka_event_error(result.get()) == RD_KAFKA_RESP_ERR__TIMED_OUT) {
    return fail(Code::timed_out, "the Kafka brokers have not answered");
  }
  TRY_VOID(outcome(::rd_kafka_event_error(result.get()), nullptr));
  return result;
}

// `which` is a time or an RD_KAFKA_OFFSET_SPEC. Negative: no record is that late. The functions of
// a consumer would not look beyond the start of an open transaction.
Result<std::int64_t> look_up_offset(const Client& client, const BrokerRequest& request,
                                    std::int64_t which) {
  const PartitionList list = empty_list();
  ::rd_kafka_topic_partition_list_add(list.get(), client.channel().topic.c_str(), request.partition)
      ->offset = which;
  TRY(result, call_admin(client, request, RD_KAFKA_ADMIN_OP_LISTOFFSETS, ::rd_kafka_ListOffsets,
                         list.get()));
  std::size_t count = 0;
  const auto* const infos = ::rd_kafka_ListOffsets_result_infos(
      ::rd_kafka_event_ListOffsets_result(result.get()), &count);
  const auto* const found =
      count == 1 ? ::rd_kafka_ListOffsetsResultInfo_topic_partition(infos[0]) : nullptr;
  if (found != nullptr) TRY_VOID(outcome(found->err, nullptr));
  if (found == nullptr || (which < 0 && found->offset < 0))
    return fail(Code::failed, "the partition's leader returned no offset");
  return found->offset;
}

Result<io::KafkaTopic> describe_topic(const Client& client, const BrokerRequest& request) {
  const char* name = client.channel().topic.c_str();
  const std::unique_ptr<rd_kafka_TopicCollection_t, DestroyWith<::rd_kafka_TopicCollection_destroy>>
      names(::rd_kafka_TopicCollection_of_topic_names(&name, 1));
  TRY(result, call_admin(client, request, RD_KAFKA_ADMIN_OP_DESCRIBETOPICS,
                         ::rd_kafka_DescribeTopics, names.get()));
  std::size_t count = 0;
  const auto* const topics = ::rd_kafka_DescribeTopics_result_topics(
      ::rd_kafka_event_DescribeTopics_result(result.get()), &count);
  if (count != 1) return fail(Code::failed, "the broker has not described the topic");
  const rd_kafka_resp_err_t error =
      ::rd_kafka_error_code(::rd_kafka_TopicDescription_error(topics[0]));
  if (error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART) return io::KafkaTopic{.partitions = 0};
  TRY_VOID(outcome(error, nullptr));
  ::rd_kafka_TopicDescription_partitions(topics[0], &count);
  const rd_kafka_Uuid_t* const id = ::rd_kafka_TopicDescription_topic_id(topics[0]);
  const bool has_id = ::rd_kafka_Uuid_most_significant_bits(id) != 0 ||
                      ::rd_kafka_Uuid_least_significant_bits(id) != 0;
  return io::KafkaTopic{.id = has_id ? ::rd_kafka_Uuid_base64str(id) : "",
                        .partitions = static_cast<std::int32_t>(count)};
}

}  // namespace

Result<Reply> look_up(const Client& client, const BrokerRequest& request) {
  {
    const std::scoped_lock lock(client.channel().mutex);
    if (request.abandoned || client.channel().closing) {
      return fail(Code::cancelled, "the request is no longer needed");
    }
  }
  if (request.kind == BrokerRequest::Kind::committed) return look_up_committed(client, request);
  if (request.kind == BrokerRequest::Kind::describe) return describe_topic(client, request);
  if (request.kind == BrokerRequest::Kind::offset_at)
    return look_up_offset(client, request, request.time.time_since_epoch().count());
  TRY(low, look_up_offset(client, request, RD_KAFKA_OFFSET_SPEC_EARLIEST));
  TRY(high, look_up_offset(client, request, RD_KAFKA_OFFSET_SPEC_LATEST));
  return Reply(io::KafkaWatermarks{.low = low, .high = high});
}

}  // namespace perdure::net::kafka

// The library's lists of partitions, which are the arguments and results of most requests.
#pragma once

#include <memory>
#include <span>

#include "net/kafka/client.h"

namespace perdure::net::kafka {

using PartitionList = std::unique_ptr<rd_kafka_topic_partition_list_t,
                                      DestroyWith<::rd_kafka_topic_partition_list_destroy>>;

inline PartitionList empty_list() { return PartitionList(::rd_kafka_topic_partition_list_new(1)); }

inline std::span<rd_kafka_topic_partition_t> elements(const rd_kafka_topic_partition_list_t* list) {
  if (list == nullptr) return {};
  return {list->elems, static_cast<std::size_t>(list->cnt)};
}

// Fails if the call or any of its partitions has failed.
inline Result<void> outcome(rd_kafka_resp_err_t error,
                            const rd_kafka_topic_partition_list_t* list) {
  for (const rd_kafka_topic_partition_t& partition : elements(list)) {
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) error = partition.err;
  }
  if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return {};
  return fail(error == RD_KAFKA_RESP_ERR__TIMED_OUT ? Code::timed_out : Code::failed,
              ::rd_kafka_err2str(error));
}

}  // namespace perdure::net::kafka

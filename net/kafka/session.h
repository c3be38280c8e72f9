// The thread of one consumer. It makes all of the consumer's calls into librdkafka.
//
//     shard ◄── Channel ──► session ──► member:  joins the group, commits, looks up offsets
//                                   └─► fetcher: reads the runs that Prefetch asks for
//
// The session has two clients. librdkafka's group consumer starts to fetch when it is assigned a
// partition, and cannot seek one that is out of range. So the member accepts every assignment as an
// empty one, and the fetcher, which is in no group, starts and stops single partitions. Also, a
// broker answers one connection in order, so a look-up would wait behind the fetcher's long poll.
#pragma once

#include <cstddef>

#include "engine/io/kafka.h"
#include "net/kafka/channel.h"

namespace perdure::net::kafka {

// Sets `opened`, works until `closing`, sets `left_group`, and destroys the clients. The last two
// steps can take as long as the group's session timeout if a broker does not answer.
void run_session(Channel& channel, const io::KafkaProperties& properties,
                 std::size_t prefetch_bytes);

}  // namespace perdure::net::kafka

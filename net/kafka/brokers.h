// Reads the list of bootstrap brokers as people write it.
#pragma once

#include "engine/base/result.h"
#include "engine/io/kafka.h"

namespace perdure::net::kafka {

// Returns the properties with plain `host:port` entries in the list. A prefix such as `SASL_SSL://`
// becomes `security.protocol`: librdkafka ignores a broker whose prefix differs from that.
// Error: invalid, for an entry that is no address, or for contradicting protocols.
Result<io::KafkaProperties> with_plain_brokers(io::KafkaProperties properties);

}  // namespace perdure::net::kafka

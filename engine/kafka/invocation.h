// Turns a Kafka record into an invocation.
//
// The invocation's id, and with it the destination, depends only on the record and on fields of
// the subscription that never change. Every consumer therefore sends a record to the same mark.
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/io/http.h"
#include "engine/io/kafka.h"
#include "engine/wire/command.h"
#include "engine/wire/schema.h"

namespace perdure::kafka {

struct Sink {
  const wire::Subscription& subscription;
  const wire::Schema& schema;
  const wire::EffectiveOptions& defaults;
  std::size_t record_bytes_max = 0;  // key and value together
};

wire::TopicAnchor anchor_of(const io::KafkaRecord& record);

// The caller sets the random seed. Error: invalid, which says why the record cannot be delivered.
Result<wire::Invoke> invocation_of(const Sink& sink, std::uint32_t partition,
                                   io::KafkaRecord record);

// Why invocation_of() ignores one of the record's headers; empty if it does not.
std::string ignored_header_of(const io::KafkaRecord& record);
io::Headers trace_headers_of(const io::KafkaRecord& record);

}  // namespace perdure::kafka

// The commands of Kafka subscriptions (engine/wire/kafka.h).
#pragma once

#include <cstddef>

#include "engine/processor/commands.h"

namespace perdure::processor {

// How many of the commands that follow a record's MarkTopic must not be applied, because their
// Kafka records were applied before. Zero for other records. Call this before the first command.
std::size_t repeated_kafka_records(const wire::Record& record, tables::Store& store);

}  // namespace perdure::processor

// The settings and limits of calls to serverless deployments, for one shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace perdure::serverless {

class Environment;

struct Options {
  Environment* environment = nullptr;  // Outlives the node. Null: such calls fail.
  std::string external_id;             // Sent to STS when a role is assumed; may be empty.
  std::size_t compression_threshold_bytes = 4u << 20;  // of a request to a Lambda function
  // Large Lambda payloads wait while others hold this much. One always gets through.
  std::uint64_t buffered_bytes_max = 128u << 20;
};

}  // namespace perdure::serverless

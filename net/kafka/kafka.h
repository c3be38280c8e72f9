// io::Kafka on librdkafka. Only the server program links this module.
//
// Each consumer has a thread of its own (session.h), so the library never runs on a shard's loop or
// on a fiber's stack. Until the first consumer opens, there is no thread and no client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "engine/io/kafka.h"
#include "net/loop/loop.h"

namespace perdure::net::kafka {

// Returns a consumer's budget for fetched records (prefetch.h) in a server with this much memory.
std::size_t prefetch_bytes_for(std::uint64_t memory_bytes);

class Consumers final : public io::Kafka {
 public:
  using LoopOf = std::function<Loop&(io::World&)>;

  Consumers(LoopOf loop_of, std::size_t prefetch_bytes);
  // Waits briefly for the threads of closed consumers. It leaves behind any that wait for a broker.
  ~Consumers() override;
  Consumers(const Consumers&) = delete;
  Consumers& operator=(const Consumers&) = delete;

  Result<void> validate(const io::KafkaProperties& properties) override;
  Result<std::unique_ptr<io::KafkaConsumer>> open(io::World& world,
                                                  const io::KafkaProperties& properties,
                                                  const std::string& topic) override;

 private:
  struct Threads;

  const LoopOf loop_of_;
  const std::size_t prefetch_bytes_;
  const std::shared_ptr<Threads> threads_;
};

}  // namespace perdure::net::kafka

// The messages and storage operations of a run, at which a sweep injects faults.
#pragma once

#include <cstdint>
#include <string>

#include "sim/framework/world/loop.h"

namespace perdure::sim {

class Host;

struct IoStep {
  enum class Type { message, disk, tables, bucket };
  Type type = Type::message;
  Host* host = nullptr;    // the receiver of the message, or the caller of the operation
  Host* sender = nullptr;  // of a message
  std::string operation;   // such as "raft vote request" or "sync"
  std::string path = {};   // of a file or an object
  std::uint64_t offset = 0, bytes = 0;  // of a read
};

class IoStepWatcher {
 public:
  virtual ~IoStepWatcher() = default;
  // The step takes effect at that time. The caller schedules the step's own event afterwards, so
  // that an event which the watcher schedules for the same time runs first.
  virtual void expect(Nanos at, IoStep step) = 0;
};

}  // namespace perdure::sim

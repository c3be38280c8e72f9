// A light load with exact checks. Each partition has one client, which adds to a counter there, or
// appends to a list there through another service. It retries under the same idempotency key.
//
//     exactly-once   each response is the number of that client's operations on the object
//     stale-read     no node, not even a replaced leader, denies a result that a client has got
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "engine/io/fibers.h"
#include "sim/framework/scenario.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {

class SteadyClients {
 public:
  struct Options {
    std::vector<Host*> nodes;
    std::uint32_t partitions = 1;
    Duration timeout = {};                       // of one attempt
    std::function<bool(const Host&)> is_usable;  // for writes; lookups go to any node
  };
  SteadyClients(Experiment& experiment, Options options);

  // Call these between events.
  void start();
  void set_think_time(Duration longest) { think_time_ = longest; }
  void hurry();                 // Each client that is thinking sends its next request now.
  void disconnect(Host& node);  // as a load balancer does when it gives up on a node
  // Says what the partition's client waits for, unless its last request has ended after `since`.
  std::string missing(std::uint32_t partition, Nanos since);

 private:
  struct Client {
    std::string key;
    std::uint64_t adds = 0, appends = 0;
    std::string request;  // in flight
    std::string last_error;
    Nanos served_at = 0;
  };

  void run(io::World& world, Client& client, io::Event& hurried);
  bool write(io::World& world, Client& client, Asked request, const std::string& expected);
  void look_up(io::World& world, const std::string& target, const std::string& expected);

  Experiment& experiment_;
  const Options options_;
  std::vector<Client> clients_;
  Host* host_ = nullptr;
  io::Event* hurried_ = nullptr;
  Duration think_time_ = {};
};

}  // namespace perdure::sim

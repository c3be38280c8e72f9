// sim/perdure/workloads/races/schema_client.h
//
// Changes the schema through any node, and checks that every node then shows the change.  Three
// fibers write at once, each to its own part, so a lost update shows as well.
//
//     Task, Job   PATCH sets abort_timeout to a new value; GET returns the last acknowledged value,
//                 or one whose PATCH had an unknown outcome
//     SpareN      a deployment is registered, and deleted before the next one is
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/framework/world/universe.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {

class SchemaClient {
 public:
  SchemaClient(Universe& universe, std::vector<std::string> nodes)
      : universe_(universe), nodes_(std::move(nodes)) {}

  // These return false if the fiber was cancelled.
  bool register_tasks(io::World& world);
  bool read_all(io::World& world);
  void change_until(io::World& world, const bool& stop);

 private:
  struct Timeouts {
    std::optional<std::int64_t> acknowledged;  // in seconds
    std::set<std::int64_t> unknown;
  };

  void change_timeout(io::World& world, const std::string& service);
  bool read_timeout(io::World& world, const std::string& service);
  void replace_spare(io::World& world);
  bool read_spare(io::World& world, std::uint32_t number);
  std::optional<Answered> request(io::World& world, std::string method, std::string target,
                                  std::string body = {});
  void report(std::string detail);

  Universe& universe_;
  const std::vector<std::string> nodes_;
  std::map<std::string, Timeouts> timeouts_;  // by service
  std::int64_t last_timeout_ = 100;
  std::map<std::uint32_t, bool> spare_exists_;  // without those of unknown outcome
  std::uint32_t spares_ = 0;
  std::string spare_deployment_;  // of the last one, until its deletion is requested
};

}  // namespace perdure::sim

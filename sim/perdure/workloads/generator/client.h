// Carries out the operations of an application through the ingress, the admin API and the broker,
// and checks each response against the log (api-matches-log). Any number of fibers may use it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/perdure/cluster/harness.h"
#include "sim/perdure/fakes/kafka/broker.h"
#include "sim/perdure/workloads/flow/limit_history.h"
#include "sim/perdure/workloads/generator/audit.h"
#include "sim/perdure/workloads/races/api_model.h"

namespace perdure::sim::generator {

class Client {
 public:
  using Id = wire::InvocationId;

  Client(io::World& world, const SimulatedCluster& cluster, Audit& audit,
         const LimitHistory& schemas, Broker& broker);

  void perform(const Operation& operation);
  void resume_all();
  // Queries the service's invocations and state until both are answered, then reads some results.
  void read_back(const text::Service& service);
  bool are_jobs_done();
  // Runs a job to its end, which must remove every result that the service has retained.
  void purge_all(const std::string& service);

  // One try at any node. `request` is a method and a path. Absent if the outcome is unknown.
  // With a `team`, the request has a token for that service alone.
  std::optional<Answered> admin(std::string_view request, std::string body = {},
                                const std::string& team = {});
  // The newest that any node has had.
  const wire::Schema& schema() const { return schemas_.latest(); }
  bool sleep(Duration span);  // false: the run is over

 private:
  std::optional<Answered> send(std::uint16_t port, Asked request, const std::string& team = {});
  void invoke(const Operation& operation);
  std::string check_invoke(const Operation& operation, const std::string& input,
                           ApiModel::Window window, const Answered& response);
  void produce(const Operation& operation);
  // Returns the body of the response, if the request succeeded.
  std::optional<std::string> configure(const std::string& request, const std::string& body = {},
                                       const std::string& team = {});
  void administer(const Operation& operation);
  void start_job(const Operation& operation);
  void check_job_counts(const std::string& job);
  std::optional<Id> pick(const Operation& operation) const;
  void act_on(const Id& id, const Operation& operation);
  void retry(const Id& id, const Operation& operation);
  // These return whether they were answered.
  bool call_api(ApiCall call, const Id& id, const std::string& team = {});
  bool query_invocations(const std::string& service, bool as_team = false);
  bool query_state(const std::string& service, const std::string& key,
                   bool as_team = false);  // empty: all keys
  void compare_plans(const std::string& service, bool as_team);
  std::optional<Answered> send_api_call(ApiCall call, const Id& id, const std::string& team);
  void read_on_follower(const DeclaredHandler& declared);
  bool needs_upgrade(const Answered& response) const;
  void report(std::string_view subject, std::string wrong);  // does nothing if that is empty

  io::World& world_;
  const SimulatedCluster cluster_;
  Universe& universe_;
  Audit& audit_;
  const LimitHistory& schemas_;
  Broker& broker_;
  ApiModel api_;
  std::deque<Operation> own_operations_;  // `audit_` points to them
  std::uint64_t follower_reads_ = 0;
  std::vector<const Operation*> jobs_;
  std::vector<std::string> job_ids_;                            // of those that were acknowledged
  std::map<std::string, std::string> job_services_;             // by id
  std::map<std::pair<const Operation*, Id>, int> job_actions_;  // that `api_` allows for
};

}  // namespace perdure::sim::generator

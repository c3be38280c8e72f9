// Checks the reference model against the application: against what clients asked for, what the
// services declare, and what their handlers are given. The log alone shows none of these.
//
//     request-matches-log   A request arrives as it was sent, and starts at most one invocation.
//     handler-options       Retentions, retry policies and lazy state are as declared.
//     start-matches-log     An attempt gets the key, scope and random seed of its invocation.
//     state-matches-log     A shared handler or a query reads a state that existed meanwhile.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/framework/world/universe.h"
#include "sim/perdure/check/read_index_rule.h"
#include "sim/perdure/check/replicas.h"
#include "sim/perdure/model/reference/state.h"
#include "sim/perdure/workloads/generator/application.h"
#include "sim/perdure/workloads/generator/repair_rules.h"
#include "sim/perdure/workloads/generator/setting_rules.h"

namespace perdure::sim::generator {

class Audit {
 public:
  using Id = wire::InvocationId;
  using StateTest = std::function<bool(const reference::ObjectState&)>;
  using States = std::map<reference::ObjectName, reference::ObjectState>;

  Audit(Universe& universe, const Application& application)
      : universe_(universe),
        application_(application),
        settings_(universe),
        repairs_(universe),
        read_indexes_(universe) {}

  SettingRules& settings() { return settings_; }
  RepairRules& repairs() { return repairs_; }

  void follow(const CommittedRecord& committed);
  // The cluster was lost. The records that its successor inherits will be followed again.
  void forget_log();

  // Notes a request or a Kafka record that is about to be sent, and returns its unique input.
  std::string add_request(const Operation& operation);
  bool has_arrived(std::string_view input) const;
  bool have_all_records_arrived() const;

  // An operator asks to pause an invocation, by its id, or all of a service, by its name.
  void add_pause(std::string subject) { pauses_.insert(std::move(subject)); }

  void check_start(const DeclaredHandler& declared, const wire::StartMessage& start,
                   std::uint32_t protocol_version);
  void check_read(const DeclaredHandler& declared, const wire::StartMessage& start,
                  std::string_view input, const StateTest& matches);
  // `found` is what a query that began at `from` returned for the objects of `service`, or only
  // for those with `object_key` if that is not empty.
  void check_query(const std::string& service, const std::string& object_key, States found,
                   Nanos from);

  DeclaredHandler handler_of(const text::Target& target) const {
    return find_handler(application_, target.service(), target.handler()).value();
  }
  const std::vector<Id>& created() const { return created_; }  // oldest first
  bool is_restart(const wire::StartMessage& start) const;
  const wire::Target& target_of(const Id& id) const;
  const reference::Invocation* find_unfinished(const Id& id) const;
  const std::map<PartitionId, const reference::State*>& partitions() const { return partitions_; }

 private:
  struct Request {
    const Operation* operation = nullptr;
    Nanos sent_at = 0;
    bool has_arrived = false;
    std::set<std::string> started_by;  // subscriptions, or the seeds that the ingress drew
  };
  struct Generation {
    Nanos created_at = 0;
    wire::Invoke request;
  };
  struct Version {
    Nanos since = 0;
    reference::ObjectState state;
  };

  void check_request(const reference::Arrival& arrival, std::uint32_t feature_level);
  void check_id(const DeclaredHandler& declared, const wire::Invoke& request);
  void check_retention(const DeclaredHandler& declared, const wire::Invoke& request);
  void check_seed(const wire::Invoke& request);
  void check_giving_up(const Id& id, bool is_killed);
  void count_features(const reference::Invocation& invocation, const reference::State& state);
  bool had_state(const reference::ObjectName& object, Nanos from, const StateTest& matches);
  void report(std::string check, std::string subject, std::string detail);

  Universe& universe_;
  const Application& application_;
  SettingRules settings_;
  RepairRules repairs_;
  ReadIndexRule read_indexes_;
  std::map<PartitionId, const reference::State*> partitions_;
  std::map<std::string, Request, std::less<>> requests_;  // by the label of their input
  std::map<Id, std::vector<Generation>> generations_;
  std::vector<Id> created_;
  std::set<std::string> pauses_;
  std::map<std::uint64_t, Id> seeds_;
  std::map<Id, std::string> names_;
  std::map<std::string, Id> ids_;  // by target and idempotency key
  std::map<reference::ObjectName, std::vector<Version>> versions_;
};

}  // namespace perdure::sim::generator

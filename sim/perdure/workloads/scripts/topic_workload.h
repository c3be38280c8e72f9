// Two subscriptions of one topic, one to an object and one to a service, whose handlers write each
// record into a ledger. The handlers keep no results, so only the marks can prevent a repetition.
//
//     kafka-exactly-once   a ledger has a record twice or out of order, or never gets it
//     kafka-commit         an offset is committed above a record that is not applied or skipped
//     kafka-blocked        a partition is blocked without a cause, or is not blocked despite one
//     kafka-secret         the admin API shows a password
//     kafka-marks          a deleted subscription's marks stay
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/node/options.h"
#include "sim/framework/scenario.h"
#include "sim/perdure/check/replicas.h"
#include "sim/perdure/fakes/handlers/watch.h"
#include "sim/perdure/fakes/kafka/broker.h"

namespace perdure::sim {

// Outlives the experiment's fibers. If it is not enabled, its functions do nothing.
class TopicWorkload {
 public:
  TopicWorkload();
  ~TopicWorkload();

  // Call one of these before the nodes start. The second enables it in a share of the seeds.
  void enable(Experiment& experiment, node::Options& options);
  void enable_sometimes(Experiment& experiment, node::Options& options);

  void start(Replicas& replicas, std::vector<std::string> nodes);
  void forget_history() { is_restored_ = true; }  // the cluster is being restored
  // Call this when the faults end. It audits the ledgers at `nodes`, and deletes the subscriptions.
  void finish(std::vector<std::string> nodes);
  bool finished() const { return running_ == 0; }
  std::size_t marks() const;  // in the tables of all partitions

 private:
  class Operator;
  struct Group {
    std::string name, sink;
    std::map<std::int32_t, std::set<std::int64_t>> unapplied;  // offsets that can be delivered
    std::map<std::int32_t, std::set<std::int64_t>> unskipped;  // those that cannot
  };

  void run_on(std::string host, std::function<void(io::World&)> client);
  void produce(Dice& dice, std::int32_t partition, bool is_deliverable);
  void disturb_broker(Dice& dice);
  bool has_complete_marks() const;
  void follow(const CommittedRecord& committed);
  void check_commit(const std::string& group, const io::KafkaCommit& commit);
  void report(std::string check, std::string detail);

  Experiment* experiment_ = nullptr;
  std::optional<Broker> broker_;
  std::unique_ptr<HandlerWatch> watch_;
  std::vector<Group> groups_;
  std::map<std::string, std::vector<std::string>> ledgers_;  // as they must become, by object key
  std::map<PartitionId, const std::map<std::string, std::string, std::less<>>*> rows_;
  std::uint64_t running_ = 0;  // clients
  bool has_producer_ = false;
  bool is_stopping_ = false;
  bool is_restored_ = false;
  bool is_topic_replaced_ = false;
};

// The scenario `kafka`.
Verdict kafka_subscriptions(const Config& config);

}  // namespace perdure::sim

// Checks the labels, hooks and retries that the reference model takes from the log as they are.
//
//     labels-match-request   An invocation has the labels of its header.
//     retry-was-asked        An invocation is retried at most once for each request or job.
//     retry-keeps-steps      A retry keeps all that succeeded before its start.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/wire/schema.h"
#include "sim/framework/world/universe.h"
#include "sim/perdure/check/replicas.h"
#include "sim/perdure/model/reference/state.h"

namespace perdure::sim::generator {

class RepairRules {
 public:
  using Id = wire::InvocationId;

  explicit RepairRules(Universe& universe) : universe_(universe) {}

  // An operator asks to retry an invocation, by its id, or all of a service, by its name. `from` is
  // a journal index, or 0 for the step that failed.
  void asking(const std::string& subject, std::uint32_t from) { asked_[subject].push_back(from); }
  void follow(const CommittedRecord& committed);
  void forget_log();

  // Calls that handlers made before that have no labels and no retention for failures.
  bool has_seen_upgrade() const { return has_seen_upgrade_; }
  bool has_failed(const Id& id) const { return failed_journals_.contains(id); }
  bool was_retried_since(const Id& id, Nanos from) const;

 private:
  void check_labels(const wire::Invoke& request);
  void check_retry(const reference::Invocation& retried);

  Universe& universe_;
  std::map<std::string, std::vector<std::uint32_t>> asked_;
  std::map<Id, std::vector<reference::JournalEntry>> failed_journals_;
  std::map<Id, std::vector<Nanos>> retries_;
  bool has_seen_upgrade_ = false;
};

// Whether a partition has the schema's hooks, and has set the deadlines that follow from them.
bool has_current_hooks(const reference::State& state, const wire::Schema& schema);

}  // namespace perdure::sim::generator

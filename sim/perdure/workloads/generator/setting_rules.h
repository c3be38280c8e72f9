// Checks the settings in the schema, and what leaders decide by them. The reference model sees only
// the records that result.
//
//     setting-was-asked   A time to live, a limit, a pause or a share changes only to a value that
//                         an operator has asked for.
//     traffic-share       A new invocation runs on a deployment that has a share, and a key stays
//                         on one side of a split.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "engine/wire/schema.h"
#include "sim/framework/world/universe.h"
#include "sim/perdure/check/replicas.h"
#include "sim/perdure/model/reference/state.h"

namespace perdure::sim::generator {

class SettingRules {
 public:
  explicit SettingRules(Universe& universe) : universe_(universe) {}

  // `request` is the method and the path of an admin request that is about to be sent.
  void sending(std::string_view request, const std::string& body);
  void see(const wire::Schema& schema);
  // No leader decides by an older version of the schema than `settled`.
  void follow(const CommittedRecord& committed, std::uint64_t settled);
  void forget_cluster();

 private:
  // Each is named by the path that sets it. One that is not set is absent, or the empty string.
  using Settings = std::map<std::string, std::string>;

  std::optional<std::string> share_since(std::uint64_t version);
  void check_deployment(const reference::Invocation& invocation, std::uint64_t since);

  Universe& universe_;
  std::set<std::pair<std::string, std::string>> asked_;
  bool has_unknown_request_ = false;  // A scenario file may send any.
  std::map<std::uint64_t, Settings> versions_;
  std::optional<wire::DeploymentId> second_;
  std::map<wire::InvocationId, std::uint64_t> unpinned_;  // with `settled` at their arrival
  std::map<std::tuple<std::string, std::string, std::string>, bool>
      sides_;  // by share, scope and key
};

// Whether a partition has the schema's times to live, and no idle object that has outlived one.
bool has_expired_all(const reference::State& state, const wire::Schema& schema, WallTime now);

}  // namespace perdure::sim::generator

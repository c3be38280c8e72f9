// Decides which requests for the permits of cluster limits are granted. It runs on the leader of
// tables::permit_partition, and mirrors that partition's permit rows. It does no I/O.
//
// Invariants:
//   - A permit is granted only if its service, its handler and its deployment each have fewer
//     granted permits than their limit. It takes all three at once, so requests cannot deadlock.
//   - A grant counts from the moment it is decided until its row is erased.
//   - Groups take turns, and within a group the requesting partitions do.
//   - The requests without a scope count as one partition. Their turn goes to the invocation that
//     has waited longest, in whichever group.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/usage.h"
#include "engine/flow/rates.h"
#include "engine/tables/all_rows.h"
#include "engine/tables/flow.h"
#include "engine/wire/schema.h"

namespace perdure::flow {

class Permits {
 public:
  Permits(Rates& rates, std::uint64_t partitions) : rates_(rates), partitions_(partitions) {}

  void put(const tables::PermitRow& row);
  void erase(const wire::InvocationId& id, std::uint64_t ticket);

  // Appends up to `commands_max` commands. The caller proposes them all, or stops leading.
  void decide(const wire::Schema& schema, WallTime now, std::size_t commands_max,
              std::vector<wire::Command>& commands);
  // When a rate allows a grant that the last decide() could not make.
  std::optional<WallTime> next_grant() const { return next_grant_; }

  // Whether the last decide() has met a request of a higher schema version. Either this node's
  // schema is behind, or the versions have begun again in a restored cluster.
  bool doubts_schema() const { return doubts_schema_; }
  std::uint64_t received() const { return received_; }
  // The schema has been up to date at some time after so many requests were received.
  void confirm_schema(std::uint64_t received) { confirmed_ = received; }

  std::size_t waiting() const { return waiting_; }

  // For the simulator. Precondition: every decision is applied.
  void check_against(const tables::AllRows& rows) const;

 private:
  using Name = std::pair<std::uint64_t, wire::InvocationId>;  // with its ticket
  struct Request {
    Name name;
    std::uint64_t schema_version = 0;
  };
  using Place = std::pair<WallTime, std::uint64_t>;  // RequestPermit::waiting_since, and received()
  struct Group {
    std::array<std::string, 3> subjects;
    // By arrival. By ticket, a backlog would overtake a later invocation of another scope.
    std::map<PartitionId, std::map<Place, Request>> waiting;
    PartitionId last_served;
    std::uint64_t last_turn = 0;
    std::size_t permits = 0;
  };
  using Groups = std::map<wire::PermitGroup, Group>;
  struct Permit {
    Groups::iterator group;
    PartitionId source;
    Place place;
    bool is_granted = false;
  };

  bool has_capacity(const Groups::value_type& group, const wire::FlowRules& rules, WallTime now);
  std::optional<Name> grant_next(Groups::value_type& group, const wire::Schema& schema,
                                 WallTime now);
  Groups::value_type& longest_waiting(Groups::value_type& in_turn, const wire::FlowRules& rules,
                                      WallTime now);
  void stop_waiting(const Name& name);
  void count_granted(Permit& permit);

  Rates& rates_;
  const std::uint64_t partitions_;
  Groups groups_;
  Usage<"flow.permits", std::map<Name, Permit>> permits_;
  Usage<"flow.granted", std::map<std::string, std::size_t>> granted_;  // by subject
  std::deque<Name> inherited_;  // granted by an earlier leader, not confirmed yet
  std::size_t waiting_ = 0;
  std::uint64_t turns_ = 0;
  std::uint64_t received_ = 0, confirmed_ = 0;
  bool doubts_schema_ = false;
  std::optional<WallTime> next_grant_;
};

}  // namespace perdure::flow

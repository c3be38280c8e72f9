// engine/query/source.h
//
// What SQL is asked of: rows of partitions, as their leaders have them, the attempts that run
// for them, and what is registered.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/tables/ranges.h"
#include "engine/wire/schema.h"

namespace perdure::query {

// Of an invocation that should run, as the invoker of its leader knows it.
struct Attempt {
  wire::InvocationId id;
  bool in_flight = false;
  std::uint32_t attempts = 0;  // since that node leads, the first included
  WallTime last_start;         // the epoch: none yet
  std::optional<WallTime> next_retry;
  std::string failure, failure_code;  // of the last attempt that failed; "RT0007"
  std::optional<std::uint32_t> command_index;
  std::string command_name, command_type;  // that it has to do with; "Run"
  std::optional<wire::DeploymentId> deployment;
  std::string server;  // "restate-sdk-typescript/1.17.2"
  std::optional<wire::Future> awaiting = {};
  static constexpr auto fields = wire::list(
      wire::field(1, "id", &Attempt::id), wire::field(2, "in_flight", &Attempt::in_flight),
      wire::field(3, "attempts", &Attempt::attempts),
      wire::field(4, "last_start", &Attempt::last_start),
      wire::field(5, "next_retry", &Attempt::next_retry),
      wire::field(6, "failure", &Attempt::failure),
      wire::field(7, "failure_code", &Attempt::failure_code),
      wire::field(8, "command_index", &Attempt::command_index),
      wire::field(9, "command_name", &Attempt::command_name),
      wire::field(10, "command_type", &Attempt::command_type),
      wire::field(11, "deployment", &Attempt::deployment),
      wire::field(12, "server", &Attempt::server), wire::field(13, "awaiting", &Attempt::awaiting));
};

struct ReplicaState {
  PartitionId partition;
  NodeId node;
  bool should_lead = false;
  std::optional<std::uint64_t> schema_version;  // absent: its shard did not say
};

class Source {
 public:
  using Rows = std::vector<std::pair<std::string, std::string>>;  // as engine/tables has them

  virtual ~Source() = default;
  virtual std::uint64_t partitions() const = 0;
  virtual wire::Schema schema() const = 0;
  // Parks until the partition is surely asked of its leader: what was acknowledged by anybody
  // before is in its rows from now on.  Errors: those of asking another shard.
  virtual Result<void> confirm(PartitionId, Instant deadline) = 0;
  // Parks.  The first rows of the range as they are now, one at least when there is any.
  virtual Result<Rows> rows(PartitionId, const tables::KeyRange&, Instant deadline) = 0;
  // All of the partition, or that of one invocation.
  virtual Result<std::vector<Attempt>> attempts(PartitionId, std::optional<wire::InvocationId> only,
                                                Instant deadline) = 0;

  struct Piece {
    Rows rows;
    bool is_last = false;  // the range had no further rows
  };
  // Like rows(), but it may spare the caller the read that finds the end of the range.
  virtual Result<Piece> piece(PartitionId, const tables::KeyRange&, Instant deadline);
  // Parks. The values of the first of these keys, at least one. No key is read before an earlier
  // one.
  using Values = std::vector<std::optional<std::string>>;
  virtual Result<Values> values(PartitionId, std::span<const std::string> keys, Instant deadline);
  struct Moment {
    std::vector<std::string> values;  // empty where there is no row
    Piece piece;
  };
  // Parks. The values of a few small rows and the first piece of a range, all as of one moment.
  // Absent if the source cannot read them so.
  virtual Result<std::optional<Moment>> moment(PartitionId, std::span<const std::string> /*keys*/,
                                               const tables::KeyRange&, Instant /*deadline*/) {
    return std::nullopt;
  }
  // Parks. Some or all of the `dormant` rows of the range that were erased after this record, which
  // is that of a recent moment().
  virtual Result<Rows> departures(PartitionId, const tables::KeyRange&, Lsn /*after*/,
                                  Instant /*deadline*/) {
    return Rows();
  }
  // Parks. The Kafka consumers of all nodes that respond.
  virtual std::vector<wire::ConsumerStatus> kafka_consumers() { return {}; }
  // Parks. The replicas that the placement gives to live nodes.
  virtual std::vector<ReplicaState> replica_states() { return {}; }
};

}  // namespace perdure::query

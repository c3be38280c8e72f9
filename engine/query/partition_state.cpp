// The replicas of the partitions, with the version of the schema by which each would decide.
#include "engine/query/table.h"

namespace perdure::query {
namespace {

class ReplicaRows {
 public:
  ReplicaRows(const Reading& reading, const Wanted& /*wanted*/) : source_(reading.source) {}
  Result<bool> next() {
    if (next_ == 0) rows_ = source_.replica_states();
    return next_++ < rows_.size();
  }
  const ReplicaState& row() const { return rows_[next_ - 1]; }

 private:
  Source& source_;
  std::vector<ReplicaState> rows_;
  std::size_t next_ = 0;
};

Value schema_version_of(const ReplicaState& replica) {
  return replica.schema_version ? Value(static_cast<std::int64_t>(*replica.schema_version))
                                : Value();
}

constexpr std::array replica_cells = {
    Cell<ReplicaState>{{"partition_id", Type::uint32, "Number of the partition."},
                       [](const ReplicaState& r) -> Value {
                         return static_cast<std::int64_t>(r.partition.raw());
                       }},
    Cell<ReplicaState>{
        {"plain_node_id", Type::text, "The replica's node, such as `N1`."},
        [](const ReplicaState& r) -> Value { return "N" + std::to_string(r.node.raw()); }},
    Cell<ReplicaState>{{"target_mode", Type::text, "`Leader` or `Follower`, by the placement."},
                       [](const ReplicaState& r) -> Value {
                         return std::string(r.should_lead ? "Leader" : "Follower");
                       }},
    Cell<ReplicaState>{{"applied_schema_version", Type::uint32,
                        "Version of the schema there; null if the node did not respond."},
                       schema_version_of},
    Cell<ReplicaState>{
        {"applied_rule_book_version", Type::uint32,
         "The same. A new rule is in force there once this reaches the rule's version."},
        schema_version_of}};
constexpr auto replica_columns = columns_of(replica_cells);

}  // namespace

constexpr Table partition_state = {
    "partition_state", "The replicas of the partitions on live nodes.",
    "partition_id, plain_node_id", replica_columns, open_cells<ReplicaRows, replica_cells>};

}  // namespace perdure::query

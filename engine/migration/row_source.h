// The rows of all partitions of a cluster, for reading. All calls but partitions() park.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/tables/keys.h"

namespace perdure::migration {

class RowSource {
 public:
  using Rows = std::vector<std::pair<std::string, std::string>>;
  using Values = std::vector<std::optional<std::string>>;
  using Visit = std::function<Result<void>(std::string_view key, std::string& value)>;

  virtual ~RowSource() = default;
  virtual std::uint64_t partitions() const = 0;
  // The first rows of the range; none only if it has none.
  virtual Result<Rows> rows(PartitionId partition, const tables::KeyRange& range) = 0;
  virtual Result<Values> values(PartitionId partition, const std::vector<std::string>& keys) = 0;

  Result<std::optional<std::string>> value(PartitionId partition, std::string_view key);
  Result<void> each_row(PartitionId partition, tables::KeyRange range, const Visit& visit);
  Result<void> each_row(tables::Kind kind, const Visit& visit);  // of one partition after the other

  // An absent row has zeros in all fields.
  template <wire::Message Row>
  Result<Row> decoded(PartitionId partition, std::string_view key) {
    TRY(bytes, value(partition, key));
    return wire::decode<Row>(bytes.value_or(""));
  }
};

}  // namespace perdure::migration

// Returns every unfinished invocation, and one weighted row for all completed ones with the same
// group and key. The index has no keys, but an id begins with the hash of an unscoped one.
#include <algorithm>
#include <deque>
#include <map>
#include <tuple>

#include "engine/query/index_reader.h"
#include "engine/query/parallel.h"
#include "engine/query/planned_cursors.h"
#include "engine/tables/scoped_keys.h"

namespace perdure::query {
namespace {

// These bound its memory. Beyond them, the query runs as a scan.
constexpr std::size_t sampled_rows_max = 20'000, samples_max = 100'000, scoped_keys_max = 250'000;
constexpr std::size_t sampled_nodes_of_a_step = 96, samples_of_a_fetch = 1'024;

class SampledCursor final : public Cursor {
 public:
  SampledCursor(const Reading& reading, const ScanPlan& plan)
      : reading_(reading), plan_(plan), index_(reading, plan) {}

  Result<bool> next() override {
    if (!std::exchange(is_open_, true)) {
      TRY_VOID(open());
    } else {
      ready_.pop_front();
    }
    if (ready_.empty()) TRY_VOID(fetch());
    return !ready_.empty();
  }

  Value value(std::size_t column) const override {
    return invocation_cell(*plan_.table, column, ready_.front().row);
  }
  std::uint64_t weight() const override { return ready_.front().count; }

 private:
  struct Weighted {
    Invocation row;
    std::uint64_t count = 1;
  };
  struct Sample {
    CompletedPlace place;
    std::uint64_t count = 0;
  };
  // The partition key, the hash of a scoped key, and the number of the group.
  using Identity = std::tuple<std::uint64_t, std::uint64_t, std::size_t>;

  Result<void> open() {
    TRY(found, index_.open([this](Invocation& row) {
      if (ready_.size() <= sampled_rows_max) ready_.push_back({.row = std::move(row)});
    }));
    if (ready_.size() > sampled_rows_max) return scan_instead(reading_);
    if (plan_.counts_by_key) TRY_VOID(read_scoped_keys());
    std::vector<IndexReader::Node> nodes;
    while (true) {
      for (const IndexReader::Entry& entry : found.entries)
        ++samples_.try_emplace(identity_of(entry), Sample{entry.place}).first->second.count;
      if (samples_.size() > samples_max) return scan_instead(reading_);
      std::ranges::move(found.nodes, std::back_inserter(nodes));
      if (nodes.empty()) return {};
      const std::size_t kept = nodes.size() - std::min(nodes.size(), sampled_nodes_of_a_step);
      TRY(below, index_.expand(std::span(nodes).subspan(kept)));
      nodes.resize(kept);
      found = std::move(below);
    }
  }

  // After the roots, so that it has every invocation that they count.
  Result<void> read_scoped_keys() {
    TRY_VOID(
        in_parallel(reading_, reading_.source.partitions(), [this](std::size_t i) -> Result<void> {
          TRY(bytes, read_row(reading_, PartitionId(i), tables::partition_row_key()));
          TRY(partition, wire::decode<tables::PartitionRow>(bytes.value_or("")));
          if (!tables::has_scoped_keys_indexed(partition)) return scan_instead(reading_);
          RawRows rows(reading_, PartitionId(i), tables::all_of(tables::scoped_key_kind));
          while (partition.has_scopes) {
            TRY(row, rows.next());
            if (row == nullptr) break;
            if (scoped_.size() >= scoped_keys_max) return scan_instead(reading_);
            scoped_.push_back(tables::scoped_key_in(row->first));
          }
          return {};
        }));
    std::ranges::sort(scoped_, {}, &tables::ScopedKey::id);
    return {};
  }

  Identity identity_of(const IndexReader::Entry& entry) const {
    const IndexReader::Group& group = *entry.group;
    if (!plan_.counts_by_key || group.example.row.target.service_type == wire::ServiceType::service)
      return {0, 0, group.number};
    const wire::InvocationId& id = entry.place.id;
    const auto scoped = std::ranges::lower_bound(scoped_, id, {}, &tables::ScopedKey::id);
    return {id.partition_key, scoped != scoped_.end() && scoped->id == id ? scoped->hash : 0,
            group.number};
  }

  Result<void> fetch() {
    std::vector<CompletedPlace> places;
    std::vector<std::uint64_t> counts;
    while (!samples_.empty() && places.size() < samples_of_a_fetch) {
      const Sample sample = samples_.extract(samples_.begin()).mapped();
      places.push_back(sample.place);
      counts.push_back(sample.count);
    }
    TRY(rows, read_completed(reading_, places));
    for (std::size_t i = 0; i < rows.size(); ++i) {
      std::optional<Invocation>& row = rows[i];
      if (!row) return scan_instead(reading_);  // It has been purged since.
      ready_.push_back({.row = std::move(*row), .count = counts[i]});
    }
    return {};
  }

  const Reading reading_;
  const ScanPlan& plan_;
  IndexReader index_;
  bool is_open_ = false;
  std::vector<tables::ScopedKey> scoped_;  // by id
  std::map<Identity, Sample> samples_;
  std::deque<Weighted> ready_;  // The current row is the first.
};

}  // namespace

std::unique_ptr<Cursor> open_sampled(const Reading& reading, const ScanPlan& plan) {
  return std::make_unique<SampledCursor>(reading, plan);
}

}  // namespace perdure::query

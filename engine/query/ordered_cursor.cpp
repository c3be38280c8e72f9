// Returns invocations in the order of a time, by a best-first search of the index: a row is
// returned once no node that is still closed can hold an earlier one.
#include <algorithm>
#include <map>

#include "engine/base/knob.h"
#include "engine/query/index_reader.h"
#include "engine/query/parallel.h"
#include "engine/query/planned_cursors.h"

namespace perdure::query {
namespace {

constexpr std::size_t ordered_batch_max = 1'024;  // rows that are read together
constexpr std::size_t nodes_of_a_step = 24;
// Live invocations that are held beyond the LIMIT, in case SQLite rejects some.
constexpr std::size_t spare_live_rows = 4'096;
// Reading a row by its key costs several times as much as scanning it. If SQLite has rejected this
// share of all rows, the query runs again as a scan.
constexpr std::uint64_t rejected_share = 16;
constexpr std::uint64_t rejected_rows_min = 20'000;

class OrderedCursor final : public Cursor {
 public:
  OrderedCursor(const Reading& reading, const ScanPlan& plan)
      : reading_(reading),
        plan_(plan),
        index_(reading, plan),
        batch_size_(std::clamp<std::size_t>(plan.rows_wanted, 1,
                                            knob("query.ordered_batch_max", ordered_batch_max))) {}

  Result<bool> next() override {
    if (!std::exchange(is_open_, true)) TRY_VOID(open());
    if (!ready_.empty()) ready_.pop_back();
    while (ready_.empty()) {
      TRY(batch, next_batch());
      if (batch.empty()) return false;
      TRY_VOID(read(batch));
    }
    return true;
  }

  Value value(std::size_t column) const override {
    return invocation_cell(*plan_.table, column, ready_.back());
  }

 private:
  struct Candidate {
    std::int64_t key = 0;
    CompletedPlace place;
    std::unique_ptr<Invocation> row;  // null if only its entry has been read
    bool is_dormant = false;
    WallTime modified = {};  // of a dormant one
  };
  static bool is_later(const Candidate& one, const Candidate& other) { return one.key > other.key; }

  Result<void> open() {
    std::vector<Candidate> held;
    const std::size_t held_max = plan_.rows_wanted + spare_live_rows;
    TRY(roots, index_.open([&](Invocation& row) {
      const std::int64_t key = sort_key(*plan_.order, row);
      if (horizon_ && key >= *horizon_) return;
      held.push_back({key, {.id = row.id}, std::make_unique<Invocation>(std::move(row))});
      if (held.size() < 2 * held_max) return;
      const auto middle = held.begin() + static_cast<std::ptrdiff_t>(held_max);
      std::ranges::nth_element(held, middle, {}, &Candidate::key);
      horizon_ = middle->key;
      held.erase(middle, held.end());
    }));
    for (Candidate& candidate : held) push(std::move(candidate));
    add(std::move(roots));
    return {};
  }

  void push(Candidate candidate) {
    candidates_.push_back(std::move(candidate));
    std::ranges::push_heap(candidates_, is_later);
  }

  void add(IndexReader::Found found) {
    for (const IndexReader::Entry& entry : found.entries) {
      push({sort_key(*plan_.order, {entry.created, entry.created},
                     {entry.completed, entry.completed}),
            entry.place, nullptr, !entry.group->example.completed_at, entry.completed});
    }
    for (IndexReader::Node& node : found.nodes) {
      std::int64_t key = INT64_MAX;
      for (const IndexReader::Part& part : node.parts) {
        key = std::min(key, sort_key(*plan_.order, part.created, part.completed));
      }
      nodes_.emplace(key, std::move(node));
    }
  }

  // A batch never ends between two candidates with the same key, because their ids order those.
  std::vector<Candidate> pop_batch() {
    std::vector<Candidate> batch;
    while (!candidates_.empty() &&
           (batch.size() < batch_size_ || candidates_.front().key == batch.back().key)) {
      std::ranges::pop_heap(candidates_, is_later);
      batch.push_back(std::move(candidates_.back()));
      candidates_.pop_back();
    }
    return batch;
  }

  // Empty at the end.
  Result<std::vector<Candidate>> next_batch() {
    while (true) {
      TRY_VOID(yield_query(reading_));
      std::vector<Candidate> batch = pop_batch();
      const std::int64_t last = batch.size() < batch_size_ ? INT64_MAX : batch.back().key;
      std::vector<IndexReader::Node> due;
      while (!nodes_.empty() && nodes_.begin()->first <= last && due.size() < nodes_of_a_step) {
        due.push_back(std::move(nodes_.extract(nodes_.begin()).mapped()));
      }
      if (due.empty()) return within_limits(std::move(batch));
      for (Candidate& candidate : batch) push(std::move(candidate));
      TRY(found, index_.expand(due));
      add(std::move(found));
    }
  }

  Result<std::vector<Candidate>> within_limits(std::vector<Candidate> batch) {
    if (horizon_) {
      std::erase_if(batch, [this](const Candidate& each) { return each.key >= *horizon_; });
      if (batch.empty()) return scan_instead(reading_);
    }
    const std::uint64_t rejected_max = std::max(rejected_rows_min, index_.size() / rejected_share);
    if (!batch.empty() && rows_read_ > plan_.rows_wanted + rejected_max)
      return scan_instead(reading_);
    rows_read_ += batch.size();
    batch_size_ = std::min(2 * batch_size_, knob("query.ordered_batch_max", ordered_batch_max));
    return batch;
  }

  Result<void> read(std::vector<Candidate>& batch) {
    std::vector<CompletedPlace> places;
    std::vector<wire::InvocationId> ids;
    for (const Candidate& candidate : batch) {
      if (candidate.is_dormant) ids.push_back(candidate.place.id);
      if (!candidate.is_dormant && !candidate.row) places.push_back(candidate.place);
    }
    TRY(completed, read_completed(reading_, places));
    TRY(dormant, find_invocations(reading_, ids,
                                  plan_.table == &sys_invocation ? With::attempts : With::rows));
    struct Sorted {
      std::int64_t key;
      std::string id;
      Invocation* row;
    };
    std::vector<Sorted> rows;
    auto next_completed = completed.begin(), next_dormant = dormant.begin();
    for (const Candidate& candidate : batch) {
      Invocation* row = candidate.row.get();
      if (row == nullptr) {
        std::optional<Invocation>& found =
            candidate.is_dormant ? *next_dormant++ : *next_completed++;
        // One that has changed since the summary keeps the place that it had then.
        if (found && candidate.is_dormant && plan_.order->role == Role::modified_at)
          found->row.times.modified = candidate.modified;
        // It may have been purged since, and its id may have been used again.
        if (!found || sort_key(*plan_.order, *found) != candidate.key) continue;
        row = &*found;
      }
      rows.push_back({candidate.key, row->id.text(), row});
    }
    std::ranges::sort(rows, [this](const Sorted& one, const Sorted& other) {
      if (one.key != other.key) return one.key > other.key;
      return plan_.are_ids_descending ? one.id < other.id : one.id > other.id;
    });
    for (const Sorted& each : rows) ready_.push_back(std::move(*each.row));
    return {};
  }

  const Reading reading_;
  const ScanPlan& plan_;
  IndexReader index_;
  bool is_open_ = false;
  std::vector<Candidate> candidates_;                     // a heap, the first on top
  std::multimap<std::int64_t, IndexReader::Node> nodes_;  // by the smallest key that each can hold
  std::optional<std::int64_t> horizon_;  // live invocations from this key on were not all held
  std::size_t batch_size_;
  std::uint64_t rows_read_ = 0;
  std::vector<Invocation> ready_;  // the current row is the last
};

}  // namespace

std::unique_ptr<Cursor> open_ordered(const Reading& reading, const ScanPlan& plan) {
  return std::make_unique<OrderedCursor>(reading, plan);
}

}  // namespace perdure::query

// Returns one weighted row for all invocations that agree in the columns that a query uses. It
// takes the counts from the highest summaries that are whole, and opens only the others.
#include <algorithm>
#include <deque>
#include <map>

#include "engine/base/bytes.h"
#include "engine/query/index_reader.h"
#include "engine/query/planned_cursors.h"

namespace perdure::query {
namespace {

constexpr std::size_t counted_nodes_of_a_step = 96;  // bounds the entries in memory
constexpr std::size_t tallies_max = 50'000;          // each holds a row

class CountedCursor final : public Cursor {
 public:
  CountedCursor(const Reading& reading, const ScanPlan& plan)
      : reading_(reading), plan_(plan), index_(reading, plan) {}

  Result<bool> next() override {
    if (!std::exchange(is_open_, true)) TRY_VOID(count());
    while (next_ < tallies_.size() && rows_left_ > 0) {
      current_ = &tallies_[next_++];
      // No first row was found if all of them were purged after they had been counted.
      if (plan_.order && !current_->first_key) continue;
      current_->count = std::min(current_->count, rows_left_);
      rows_left_ -= current_->count;
      return true;
    }
    return false;
  }

  Value value(std::size_t column) const override {
    return invocation_cell(*plan_.table, column, current_->row);
  }
  std::uint64_t weight() const override { return current_->count; }

 private:
  using Node = IndexReader::Node;
  using Part = IndexReader::Part;

  struct Tally {
    Invocation row;  // satisfies the condition if the others do
    std::uint64_t count = 0;
    std::optional<std::int64_t> first_key;  // of `row` in the plan's order, once that is a real one
  };

  Result<void> count() {
    bool has_too_many = false;
    TRY(roots, index_.open([&](Invocation& row) {
      has_too_many = has_too_many || tallies_.size() > tallies_max;
      if (has_too_many) return;
      Tally& tally = tally_of(row);
      ++tally.count;
      if (plan_.order && takes_first_place(tally, sort_key(*plan_.order, row))) {
        tally.row = std::move(row);
      }
    }));
    if (has_too_many) return scan_instead(reading_);
    std::vector<Node> partial, whole;
    add(std::move(roots), partial, whole);
    while (!partial.empty()) {
      const std::size_t kept = partial.size() - std::min(partial.size(), counted_nodes_of_a_step);
      TRY(found, index_.expand(std::span(partial).subspan(kept)));
      partial.resize(kept);
      add(std::move(found), partial, whole);
    }
    TRY_VOID(find_first_rows(std::move(whole)));
    std::ranges::stable_partition(tallies_,
                                  [](const Tally& tally) { return !tally.row.completed_at; });
    return {};
  }

  void add(IndexReader::Found found, std::vector<Node>& partial, std::vector<Node>& whole) {
    for (const IndexReader::Entry& entry : found.entries) {
      ++tally_of(*entry.group, entry.created, entry.completed).count;
      if (plan_.order) offer_as_first(entry);
    }
    for (Node& node : found.nodes) {
      Node counted = node;
      std::erase_if(counted.parts, [](const Part& part) { return !part.is_whole; });
      std::erase_if(node.parts, [](const Part& part) { return part.is_whole; });
      for (const Part& part : counted.parts) {
        tally_of(*part.group, part.created.first, part.completed.first).count += part.count;
      }
      if (plan_.order && !counted.parts.empty()) whole.push_back(std::move(counted));
      if (!node.parts.empty()) partial.push_back(std::move(node));
    }
  }

  // Each round opens, for each tally, the node that may hold its earliest row.
  Result<void> find_first_rows(std::vector<Node> nodes) {
    while (true) {
      std::vector<Node> due = take_most_promising(nodes);
      if (due.empty()) return {};
      TRY(found, index_.expand(due));
      for (const IndexReader::Entry& entry : found.entries) offer_as_first(entry);
      std::ranges::move(found.nodes, std::back_inserter(nodes));
    }
  }

  std::vector<Node> take_most_promising(std::vector<Node>& nodes) {
    // By tally: the smallest key, then blocks before sections, then the node's position.
    std::map<std::size_t, std::tuple<std::int64_t, bool, std::size_t>> best;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      std::erase_if(nodes[i].parts, [&](const Part& part) {
        const std::size_t tally = *tally_by_group_[part.group->number];
        const std::int64_t key = sort_key(*plan_.order, part.created, part.completed);
        if (tallies_[tally].first_key && *tallies_[tally].first_key <= key) return true;
        const std::tuple promise(key, nodes[i].is_section, i);
        auto& known = best.try_emplace(tally, promise).first->second;
        known = std::min(known, promise);
        return false;
      });
    }
    std::vector<Node> due;
    for (const auto& [tally, promise] : best) {
      Node& node = nodes[std::get<2>(promise)];
      if (node.parts.empty() || due.size() == counted_nodes_of_a_step) continue;
      due.push_back(std::exchange(node, {}));
    }
    std::erase_if(nodes, [](const Node& node) { return node.parts.empty(); });
    return due;
  }

  static bool takes_first_place(Tally& tally, std::int64_t key) {
    if (tally.first_key && *tally.first_key <= key) return false;
    tally.first_key = key;
    return true;
  }

  void offer_as_first(const IndexReader::Entry& entry) {
    Tally& tally = tallies_[*tally_by_group_[entry.group->number]];
    const std::int64_t key =
        sort_key(*plan_.order, {entry.created, entry.created}, {entry.completed, entry.completed});
    if (!takes_first_place(tally, key)) return;
    tally.row = with_times(*entry.group, entry.created, entry.completed);
    tally.row.id = entry.place.id;
  }

  static Invocation with_times(const IndexReader::Group& group, WallTime created,
                               WallTime completed) {
    Invocation row = group.example;
    row.row.times = {.created = created, .modified = completed};
    if (row.completed_at) row.completed_at = completed;
    return row;
  }

  // The times must satisfy the condition, since a new tally's row gets them.
  Tally& tally_of(const IndexReader::Group& group, WallTime created, WallTime completed) {
    if (tally_by_group_.size() <= group.number) tally_by_group_.resize(group.number + 1);
    std::optional<std::size_t>& known = tally_by_group_[group.number];
    if (!known) known = tally_number(with_times(group, created, completed));
    return tallies_[*known];
  }

  Tally& tally_of(const Invocation& row) { return tallies_[tally_number(row)]; }

  std::size_t tally_number(const Invocation& row) {
    std::string values;
    for (const PlannedColumn column : plan_.groups) {
      const Value value = planned_value(plan_, column, row);
      values += static_cast<char>(value.index());
      if (const auto* number = std::get_if<std::int64_t>(&value)) {
        put_be(values, static_cast<std::uint64_t>(*number));
      } else if (const auto* text = std::get_if<std::string>(&value)) {
        put_be(values, std::uint64_t{text->size()});
        values += *text;
      }
    }
    const auto [known, is_new] = tally_by_values_.try_emplace(std::move(values), tallies_.size());
    if (is_new) tallies_.push_back({.row = row});
    return known->second;
  }

  const Reading reading_;
  const ScanPlan& plan_;
  IndexReader index_;
  bool is_open_ = false;
  std::deque<Tally> tallies_;  // those of live invocations come first
  std::map<std::string, std::size_t> tally_by_values_;
  std::vector<std::optional<std::size_t>> tally_by_group_;
  std::size_t next_ = 0;
  Tally* current_ = nullptr;
  std::uint64_t rows_left_ = plan_.rows_max.value_or(UINT64_MAX);
};

}  // namespace

std::unique_ptr<Cursor> open_counted(const Reading& reading, const ScanPlan& plan) {
  return std::make_unique<CountedCursor>(reading, plan);
}

}  // namespace perdure::query

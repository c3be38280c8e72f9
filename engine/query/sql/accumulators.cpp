#include "engine/query/sql/accumulators.h"

#include <algorithm>
#include <cmath>
#include <deque>
#include <limits>

#include "engine/query/sql/exact_sum.h"
#include "engine/query/sql/numbers.h"
#include "engine/query/sql/refusal.h"

namespace perdure::query::sql {
namespace {

using Row = std::vector<Datum>;

bool precedes(Arguments one, Arguments other, std::span<const RowOrder> keys) {
  for (const RowOrder& key : keys) {
    const Datum &left = one[key.argument], &right = other[key.argument];
    if (left.is_null != right.is_null) return left.is_null == key.nulls_first;
    if (left.is_null) continue;
    const std::strong_ordering order = compare(left, right, key.type);
    if (std::is_neq(order)) return std::is_gt(order) == key.is_descending;
  }
  return false;
}

class Totalling final : public Accumulator {
 public:
  explicit Totalling(std::function<Datum(const Totals&)> finish) : finish_(std::move(finish)) {}

  void add(Arguments a) override { update(a[0], 1); }
  void remove(Arguments a) override {
    update(a[0], -1);
    has_moved_ = true;
  }
  Datum result() override {
    if (totals_.count == 0) return {};
    if (has_moved_ && totals_.real_count > 0) take_exact_totals();
    return finish_(totals_);
  }

 private:
  // The mean and the deviations follow Welford's method.
  void update(const Datum& value, int sign) {
    if (value.is_null) return;
    totals_.count += sign;
    if (totals_.count == 0) {
      totals_ = {};
      sum_ = squares_ = {};
    } else if (value.held != Kind::real) {
      totals_.exact = checked_add(totals_.exact, sign * value.integer);
    } else {
      totals_.real_count += sign;
      totals_.real += sign * value.real;
      const double deviation = sign * (value.real - totals_.mean);
      totals_.mean += deviation / static_cast<double>(totals_.count);
      totals_.squared_deviations += deviation * (value.real - totals_.mean);
      sum_.add(value.real, sign);
      squares_.add_product(value.real, value.real, sign);
    }
  }

  // Rounded totals are wrong once a large value has left the frame: 1e20 + 10 - 1e20 is 0.
  void take_exact_totals() {
    const auto count = static_cast<double>(totals_.real_count);
    totals_.real = sum_.value();
    totals_.mean = totals_.real / count;
    ExactSum scaled;  // count * sum of squares - square of sum
    for (const double part : squares_.parts()) scaled.add_product(count, part);
    for (const double left : sum_.parts()) {
      for (const double right : sum_.parts()) scaled.add_product(-left, right);
    }
    totals_.squared_deviations = std::isfinite(squares_.value())
                                     ? std::max(scaled.value(), 0.0) / count
                                     : std::numeric_limits<double>::quiet_NaN();
  }

  const std::function<Datum(const Totals&)> finish_;
  Totals totals_;
  ExactSum sum_, squares_;  // of the reals
  bool has_moved_ = false;
};

class Selecting final : public Accumulator {
 public:
  Selecting(std::vector<RowOrder> order, bool prefers_later, bool ignores_nulls)
      : order_(std::move(order)), prefers_later_(prefers_later), ignores_nulls_(ignores_nulls) {}

  void add(Arguments a) override {
    if (ignores_nulls_ && a[0].is_null) return;
    if (best_.empty() ||
        (prefers_later_ ? !precedes(best_, a, order_) : precedes(a, best_, order_))) {
      best_.assign(a.begin(), a.end());
    }
  }
  void remove(Arguments) override { refuse("any_value over a moving frame is not supported"); }
  Datum result() override { return best_.empty() ? Datum() : best_[0]; }
  std::size_t bytes() const override { return best_.empty() ? 0 : best_[0].text.size(); }

 private:
  const std::vector<RowOrder> order_;
  const bool prefers_later_, ignores_nulls_;
  Row best_;
};

class Collecting final : public Accumulator {
 public:
  Collecting(std::vector<RowOrder> order, std::optional<DataType> distinct_as, bool ignores_nulls,
             std::function<Datum(const Values&)> finish)
      : order_(std::move(order)),
        distinct_as_(distinct_as),
        ignores_nulls_(ignores_nulls),
        finish_(std::move(finish)) {}

  void add(Arguments a) override {
    if (ignores_nulls_ && a[0].is_null) return;
    rows_.emplace_back(a.begin(), a.end());
    bytes_ += size_of_row(a);
  }
  void remove(Arguments a) override {
    if (rows_.empty() || (ignores_nulls_ && a[0].is_null)) return;
    bytes_ -= size_of_row(rows_.front());
    rows_.pop_front();
  }
  std::size_t bytes() const override { return bytes_; }

  Datum result() override {
    if (rows_.empty()) return {};
    std::vector<Arguments> rows(rows_.begin(), rows_.end());
    if (distinct_as_) {
      const std::vector<RowOrder> by_value = {{.type = *distinct_as_}};
      sort(rows, by_value);
      const auto repeated = std::ranges::unique(
          rows, [&](Arguments one, Arguments other) { return !precedes(one, other, by_value); });
      rows.erase(repeated.begin(), repeated.end());
    }
    if (!order_.empty()) sort(rows, order_);
    Values values;
    for (const Arguments row : rows) values.push_back(row.data());
    return finish_(values);
  }

 private:
  static std::size_t size_of_row(Arguments row) {
    std::size_t size = sizeof(Row);
    for (const Datum& value : row) size += sizeof value + value.text.size();
    return size;
  }
  static void sort(std::vector<Arguments>& rows, std::span<const RowOrder> order) {
    std::ranges::stable_sort(
        rows, [&](Arguments one, Arguments other) { return precedes(one, other, order); });
  }

  const std::vector<RowOrder> order_;
  const std::optional<DataType> distinct_as_;
  const bool ignores_nulls_;
  const std::function<Datum(const Values&)> finish_;
  std::deque<Row> rows_;
  std::size_t bytes_ = 0;
};

}  // namespace

Start totalling(std::function<Datum(const Totals&)> finish) {
  return [finish = std::move(finish)] { return std::make_unique<Totalling>(finish); };
}

Start selecting(std::vector<RowOrder> order, bool prefers_later, bool ignores_nulls) {
  return [=, order = std::move(order)] {
    return std::make_unique<Selecting>(order, prefers_later, ignores_nulls);
  };
}

Start collecting(std::vector<RowOrder> order, std::optional<DataType> distinct_as,
                 bool ignores_nulls, std::function<Datum(const Values&)> finish) {
  return [=, order = std::move(order), finish = std::move(finish)] {
    return std::make_unique<Collecting>(order, distinct_as, ignores_nulls, finish);
  };
}

}  // namespace perdure::query::sql

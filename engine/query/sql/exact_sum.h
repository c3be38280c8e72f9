// A sum of doubles without rounding errors, so that a value can be taken out again without a trace.
// The sum is an expansion: a few doubles whose bits do not overlap (Shewchuk, "Adaptive Precision
// Floating-Point Arithmetic", 1997). The range of a double limits them to about 40.
#pragma once

#include <cmath>
#include <cstdint>
#include <limits>
#include <numeric>
#include <span>
#include <utility>
#include <vector>

namespace perdure::query::sql {

class ExactSum {
 public:
  // With a `sign` of -1, it takes out a value that was added.
  void add(double value, int sign = 1) {
    if (std::isfinite(value)) return add_finite(sign * value);
    if (!(value < 0)) above_ += sign;
    if (!(value > 0)) below_ += sign;
  }

  void add_product(double left, double right, int sign = 1) {
    const double product = left * right;
    add(product, sign);
    if (std::isfinite(product)) add(std::fma(left, right, -product), sign);
  }

  double value() const {
    constexpr double infinity = std::numeric_limits<double>::infinity();
    if (above_ > 0 && below_ > 0) return std::numeric_limits<double>::quiet_NaN();
    if (above_ > 0 || below_ > 0) return above_ > 0 ? infinity : -infinity;
    return std::accumulate(parts_.begin(), parts_.end(), 0.0);
  }

  // Of the finite values, in ascending magnitude.
  std::span<const double> parts() const { return parts_; }

 private:
  // A sum of finite values that overflows stays infinite.
  void add_finite(double value) {
    std::size_t kept = 0;
    for (double part : parts_) {
      if (std::abs(value) < std::abs(part)) std::swap(value, part);
      const double rounded = value + part, error = part - (rounded - value);
      if (error != 0 && std::isfinite(error)) parts_[kept++] = error;
      value = rounded;
    }
    parts_.resize(kept);
    parts_.push_back(value);
  }

  std::vector<double> parts_;
  std::int64_t above_ = 0, below_ = 0;  // Count the infinities; NaN counts as both.
};

}  // namespace perdure::query::sql

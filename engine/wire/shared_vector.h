// A list in a message whose copies share their elements, so that a copy takes constant time. It is
// built by appending, and only read afterwards.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "engine/wire/codec.h"

namespace perdure::wire {

template <class T>
class SharedVector {
 public:
  using value_type = T;

  SharedVector() = default;
  explicit SharedVector(std::vector<T> items)
      : items_(std::make_shared<std::vector<T>>(std::move(items))) {}

  std::span<const T> items() const { return items_ ? *items_ : std::span<const T>(); }
  bool empty() const { return items().empty(); }
  std::size_t size() const { return items().size(); }
  auto begin() const { return items().begin(); }
  auto end() const { return items().end(); }
  const T& operator[](std::size_t index) const { return items()[index]; }

  bool is_shared() const { return items_.use_count() > 1; }
  // If true, the two are equal.
  bool shares_with(const SharedVector& other) const { return items_ == other.items_; }

  // For decoders. Do not use a reference after the list has been copied.
  void push_back(T item) { own().push_back(std::move(item)); }
  T& emplace_back() { return own().emplace_back(); }
  T& back() { return own().back(); }

 private:
  std::vector<T>& own() {
    if (items_.use_count() != 1) items_ = std::make_shared<std::vector<T>>(begin(), end());
    return *items_;
  }

  std::shared_ptr<std::vector<T>> items_;  // null: empty
};

template <class T>
struct detail::is_vector<SharedVector<T>> : std::true_type {};

}  // namespace perdure::wire

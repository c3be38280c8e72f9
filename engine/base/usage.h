// Usage marks a budget, a queue or a table of pending work, which must shrink again when the work
// has ended:
//
//     Usage<"rpc.late_bytes"> late_bytes_;                     an integer
//     Usage<"rpc.pending", std::map<Id, Pending>> pending_;    a container, measured by its size
//
// It behaves like the integer or the container. The simulator sums all of them by name, and
// compares the sums before and after the work (sim/framework/world/ledger.h). A cache is no Usage.
// In a server, only the constructors and the destructor do more: they test a null pointer.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace perdure {

using MeasureUsage = std::uint64_t (*)(const void* usage);

// Only the simulator defines these.
[[gnu::weak]] void usage_created(const void* usage, const char* name, MeasureUsage measure);
[[gnu::weak]] void usage_destroyed(const void* usage);

template <std::size_t bytes>
struct UsageName {
  // NOLINTNEXTLINE(*-avoid-c-arrays): that is the type of a literal
  constexpr UsageName(const char (&literal)[bytes]) { std::ranges::copy(literal, text.begin()); }
  std::array<char, bytes> text = {};
};

class Amount {
 public:
  operator std::uint64_t() const { return value_; }
  void operator+=(std::uint64_t more) { value_ += more; }
  void operator-=(std::uint64_t less) { value_ -= less; }
  void operator++() { ++value_; }
  void operator--() { --value_; }
  std::uint64_t& value() { return value_; }
  void clear() { value_ = 0; }
  std::uint64_t size() const { return value_; }

 private:
  std::uint64_t value_ = 0;
};

template <UsageName name, class Held = Amount>
class Usage : public Held {
 public:
  Usage() { announce(); }
  Usage(const Usage& other) : Held(other) { announce(); }
  Usage(Usage&& other) noexcept : Held(std::move(other)) { announce(); }
  Usage& operator=(const Usage&) = default;
  Usage& operator=(Usage&&) noexcept = default;
  ~Usage() {
    if (usage_destroyed != nullptr) usage_destroyed(this);
  }

 private:
  static std::uint64_t measure(const void* usage) {
    return static_cast<const Usage*>(usage)->size();
  }
  void announce() {
    if (usage_created != nullptr) usage_created(this, name.text.data(), measure);
  }
};

}  // namespace perdure

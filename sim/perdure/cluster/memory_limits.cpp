#include "sim/perdure/cluster/memory_limits.h"

#include <array>
#include <utility>

#include "engine/base/usage.h"
#include "host/memory_guard.h"

namespace perdure::sim {
namespace {

// In percent of the limit. The guard acts above 50, 80 and 90.
constexpr std::array<std::uint64_t, 8> resident_percents = {30, 30, 30, 60, 60, 85, 89, 95};

// Enters the guard's reservations in the ledger.
class CountedGuard final : public host::MemoryGuard {
 public:
  using MemoryGuard::MemoryGuard;

  bool reserve(std::uint64_t bytes) override {
    reserved_bytes_ += bytes;
    return MemoryGuard::reserve(bytes);  // It calls release() if they do not fit.
  }
  void release(std::uint64_t bytes) override {
    MemoryGuard::release(bytes);
    reserved_bytes_ -= bytes;
  }

 private:
  Usage<"memory.reserved_bytes"> reserved_bytes_;
};

// Each is small in a third of the seeds. The workloads' payloads are small too.
node::Budgets draw_budgets(Experiment& experiment) {
  Dice dice = experiment.dice("node.budgets");
  const auto draw = [&](const std::string& name, std::uint64_t least, std::uint64_t most) {
    const std::uint64_t is_small = dice.below(3) == 0 ? 1 : 0;
    const std::uint64_t size =
        experiment.extra("limit.budget_" + name, is_small * dice.log_between(least, most));
    return size > 0 ? std::optional(size) : std::nullopt;
  };
  const node::Budgets usual;
  return {
      .request_bodies_bytes =
          draw("request_bodies_bytes", 64 << 10, 1 << 20).value_or(usual.request_bodies_bytes),
      .attempts_bytes = draw("attempts_bytes", 64 << 10, 2 << 20).value_or(usual.attempts_bytes),
      .queries_bytes = draw("queries_bytes", 1 << 20, 64 << 20).value_or(usual.queries_bytes),
      .log_bytes = draw("log_bytes", 1 << 20, 64 << 20),
      .pinned_rows_bytes = draw("pinned_rows_bytes", 64 << 10, 4 << 20),
      .backlog_max = draw("backlog", 32, 1024)};
}

}  // namespace

MemoryLimits::MemoryLimits(Experiment& experiment, node::Options& options)
    : universe_(experiment.universe()) {
  options.budgets = draw_budgets(experiment);
  Dice dice = experiment.dice("node.memory");
  const std::uint64_t has_guard = dice.below(2);
  limit_bytes_ =
      experiment.extra("limit.memory_kib", has_guard * dice.log_between(1 << 10, 64 << 10)) << 10;
  episode_ = dice.log_between(20 * millisecond, 2 * second);
}

void MemoryLimits::configure(Host& host, node::Options& options) {
  if (limit_bytes_ == 0) return;
  host::MemoryGuard::System system = {
      .now = [this] { return Instant(Duration(universe_.loop.now())); },
      .resident_bytes = [this, &host] { return resident_bytes(host); },
      .keep_freed_pages = [](bool /*keeps*/) {},
      .return_freed_pages = [] {}};
  guards_[&host] = std::make_unique<CountedGuard>(limit_bytes_, std::move(system));
  options.memory = guards_[&host].get();
}

std::uint64_t MemoryLimits::resident_bytes(const Host& host) const {
  Dice dice = universe_.dice("node.resident",
                             std::uint64_t{host.number()} << 32 | universe_.loop.now() / episode_);
  return limit_bytes_ / 100 *
         resident_percents[may_be_short_ ? dice.below(resident_percents.size()) : 0];
}

}  // namespace perdure::sim

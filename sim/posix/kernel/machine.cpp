#include "sim/posix/kernel/machine.h"

#include <cstdlib>
#include <map>

#include "sim/posix/kernel/errors.h"

namespace perdure::posix {

std::shared_ptr<Machine> Machine::of(sim::Host& host) {
  static std::map<const sim::Host*, std::weak_ptr<Machine>> machines;
  std::shared_ptr<Machine> machine = machines[&host].lock();
  if (!machine) machines[&host] = machine = std::make_shared<Machine>(host);
  return machine;
}

Machine::Machine(sim::Host& of_host)
    : host(of_host),
      shard(host.shard(0)),
      world(shard.world()),
      store(host.disk()),
      locks(world.fibers),
      mappings(store),
      became_idle_(world.fibers) {
  if (!store.look_up(sim::DiskStore::root, "tmp"))
    CHECK(store.make_folder("tmp") && store.sync_folder(""));
}

// The host's wall clock has only milliseconds. The rest comes from its steady clock.
std::int64_t Machine::real_ns() {
  constexpr std::int64_t tolerance_ns = 2'000'000;
  const std::int64_t offset =
      std::chrono::nanoseconds(world.clock.wall().time_since_epoch()).count() - monotonic_ns();
  if (std::abs(offset - real_minus_monotonic_ns_) > tolerance_ns) real_minus_monotonic_ns_ = offset;
  return monotonic_ns() + real_minus_monotonic_ns_;
}

Machine::Exclusive::Exclusive(Machine& machine, Inode what) : machine_(machine), what_(what) {
  while (!machine.busy_.insert(what).second) {
    if (!machine.became_idle_.wait()) throw ProcessEnded();
  }
}

Machine::Exclusive::~Exclusive() {
  machine_.busy_.erase(what_);
  machine_.became_idle_.notify_all();
}

}  // namespace perdure::posix

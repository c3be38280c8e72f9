#include "sim/perdure/workloads/components/disk_losses.h"

#include <algorithm>

#include "engine/io/disk.h"
#include "sim/framework/disk/disk_store.h"

namespace perdure::sim {

namespace {
constexpr Nanos between_looks = 50 * millisecond;
}

void DiskLosses::plan(std::uint64_t count, Duration chaos) {
  for (const std::string& name : hosts_) {
    Host& host = universe_.host(name);
    host.on_death([this, &host](Death) {
      if (rotting_ != &host) return;
      rotting_ = nullptr;
      wipe(host);
    });
  }
  for (std::uint64_t i = 0; i < count; ++i) {
    const Nanos at = universe_.loop.now() + dice_.below(nanos(chaos));
    universe_.loop.at(at, Life(), Kind::nemesis, i, [this] { lose_one(); });
  }
}

// The budget: with a copy missing somewhere already this one may be the last; and those who are
// left must be able to write, or nobody could copy anything back.
bool DiskLosses::may_lose(const Host& host) const {
  const bool one_is_lost = std::ranges::any_of(arena_.registers.nodes, [](const auto& entry) {
    return !log::is_authoritative(entry.second.state);
  });
  const bool has_data =
      arena_.registers.nodes.at(host.node()).state == log::StorageState::read_write;
  const bool enough_are_left = hosts_.size() > arena_.replication.copies;
  return arena_.replication.copies >= 2 && enough_are_left && has_data && !one_is_lost &&
         arena_.rotten.empty() && rotting_ == nullptr;
}

void DiskLosses::lose_one() {
  Host& host = universe_.host(hosts_[dice_.below(hosts_.size())]);
  if (!may_lose(host)) return;
  if (dice_.chance(0.3) && spoil_while_it_runs(host)) return;
  host.crash(Death::power_loss);
  if (dice_.chance(0.4) && spoil(host)) {
    host.restart_after(dice_.below(second));
    return wipe_when_refused(host);
  }
  wipe(host);
  const bool soon = dice_.chance(0.5);
  if (soon) take_others_away(host);
  host.restart_after(dice_.below(soon ? second : 5 * second));
}

void DiskLosses::replace_disk(Host& host, Duration restart_after) {
  host.crash(Death::power_loss);
  wipe(host);
  host.restart_after(nanos(restart_after));
}

void DiskLosses::wipe(Host& host) {
  DiskStore& disk = host.disk();
  for (const std::string& name : disk.list("").value_or(std::vector<std::string>())) {
    if (!disk.remove(name)) (void)disk.remove_folder(name);
  }
  (void)disk.sync_folder("");
  arena_.history.wiped(host.node());
  arena_.disks.wiped(host.node());
  // Until it comes back, sees what it is, and says that it lost its data.
  arena_.registers.nodes.at(host.node()).state = log::StorageState::gone;
  tell(host, "nemesis.wiped_a_disk");
}

bool DiskLosses::flip_a_bit(DiskStore& disk, const DurableCopies::Spot& spot) {
  const auto file = disk.open(spot.path, io::Open::existing);
  const std::string* const bytes = disk.durable(spot.path);
  if (!file || bytes == nullptr) return false;
  const auto flipped = static_cast<char>((*bytes)[spot.byte] ^ (1 << dice_.below(8)));
  const bool done = disk.write(*file, spot.byte, std::string(1, flipped)).has_value() &&
                    disk.sync(*file, disk.write_number()).has_value();
  disk.release(*file);
  return done;
}

// One bit, which every start reads.  False: there is no middle yet.
bool DiskLosses::spoil(Host& host) {
  const auto spot = arena_.words.look(host.node()).middle(dice_.next());
  if (!spot || !flip_a_bit(host.disk(), *spot)) return false;
  // What a start before this one has kept a copy of would be put back, and nothing refused.
  (void)host.disk().remove("wal/0/last_batch");
  (void)host.disk().sync_folder("wal/0");
  arena_.history.wiped(host.node());  // what it holds counts no more
  arena_.rotten[host.node()] = Rot::unseen;
  tell(host, "nemesis.spoiled_a_disk");
  return true;
}

// A bit of each record that is not among the newest.  Who looks at its disk from outside has seen
// them before, and does not read them again as long as that process lives.
bool DiskLosses::spoil_while_it_runs(Host& host) {
  if (!arena_.streams.contains(host.node())) return false;  // it has not opened its log yet
  bool any = false;
  for (const DurableCopies::Spot& spot : arena_.words.look(host.node()).words()) {
    any = flip_a_bit(host.disk(), spot) || any;
  }
  if (!any) return false;
  arena_.history.wiped(host.node());  // what it holds counts no more
  rotting_ = &host;
  tell(host, "nemesis.spoiled_a_running_disk");
  universe_.loop.after(dice_.below(5 * second), host.life(), Kind::nemesis, host.number(),
                       [this, &host] {
                         host.crash(Death::power_loss);
                         host.restart_after(dice_.below(second));
                       });
  return true;
}

void DiskLosses::wipe_when_refused(Host& host) {
  universe_.loop.after(between_looks, Life(), Kind::nemesis, host.number(), [this, &host] {
    if (arena_.rotten.at(host.node()) == Rot::unseen) return wipe_when_refused(host);
    arena_.rotten.erase(host.node());
    host.crash(Death::power_loss);
    wipe(host);
    host.restart_after(dice_.below(second));
  });
}

// Of a loglet that is open, its writer first: what was stored there and on the lost disk only is
// held by nobody who answers.
void DiskLosses::take_others_away(const Host& wiped) {
  const auto& chains = arena_.registers.chains;
  const auto chain = chains.find(PartitionId(dice_.below(arena_.partitions)));
  if (chain == chains.end() || chain->second.chain.loglets.empty()) return;
  const log::Loglet& open = chain->second.chain.loglets.back();
  std::vector<NodeId> others = {open.sequencer};
  for (const log::Member& member : open.nodeset) {
    if (member.node != open.sequencer) others.push_back(member.node);
  }
  if (std::erase(others, wiped.node()) == 0) return;
  others.resize(std::min<std::size_t>(others.size(), open.replication.copies - 1));
  const Nanos away = 5 * second + dice_.below(10 * second);
  for (const auto& host : universe_.hosts()) {
    if (std::ranges::find(others, host->node()) == others.end()) continue;
    host->crash(Death::process_crash);
    host->restart_after(away);
  }
}

void DiskLosses::tell(const Host& host, std::string_view what) {
  universe_.recorder.event({.at = universe_.loop.now(),
                            .event = universe_.loop.event(),
                            .host = host.name(),
                            .life = Life(),
                            .shard = 0,
                            .level = io::Level::warn,
                            .name = what,
                            .fields = {}});
}

}  // namespace perdure::sim

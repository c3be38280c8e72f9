#include "sim/framework/world/host.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/check.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/disk/losses.h"
#include "sim/framework/network/network.h"
#include "sim/framework/system.h"
#include "sim/framework/tables/tables.h"
#include "sim/framework/world/ledger.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

namespace {

// Half the time so that an hour ends soon: then what is kept by hours goes.
WallTime draw_begin(Universe& universe) {
  using std::chrono::milliseconds;
  constexpr WallTime an_hour_begins{std::chrono::hours(472'222)};  // in 2023
  constexpr std::uint64_t hour_ms = 3'600'000, soon_ms = 60'000;
  Dice dice = universe.dice("clock.begin");
  const std::uint64_t into = dice.chance(0.5) ? hour_ms - dice.below(soon_ms) : dice.below(hour_ms);
  return an_hour_begins + milliseconds(into);
}

HostClocks::Shape draw_clocks(Universe& universe, std::uint32_t number, bool helper) {
  const WallTime begin = draw_begin(universe);
  if (helper) return {.begin = begin};
  const faults::Weather& weather = universe.weather;
  Dice dice = universe.dice("clock.shape", number);
  const auto within = [&dice](std::uint64_t most) {
    const auto size = static_cast<std::int64_t>(dice.between(0, most));
    return dice.chance(0.5) ? size : -size;
  };
  return {.steady_ppm = within(weather.steady_ppm),
          .wall_ppm = within(weather.wall_ppm),
          .wall_offset = Duration(within(nanos(weather.wall_offset))),
          .begin = begin};
}

void cut_power_of_disk(Universe& universe, DiskStore& disk, Life life) {
  if (!universe.recorder.telling()) return disk.power_loss();
  for (const std::string& line : lose_power_and_explain(disk)) {
    universe.recorder.tell(
        {.what = trace::What::mark, .life = life, .name = "disk.lost", .detail = line});
  }
}

}  // namespace

struct Host::Process {
  std::unique_ptr<TableEngine> engine;
  std::vector<std::unique_ptr<Shard>> shards;
  std::unique_ptr<Guest> guest;
  std::uint32_t stopping = 0;  // shards that were told to stop and still do
};

Host::Host(Universe& universe, std::uint32_t number, HostOptions options)
    : universe_(universe),
      number_(number),
      options_(std::move(options)),
      clocks_(draw_clocks(universe, number, options_.helper), universe.dice("clock.base", number)),
      disk_(std::make_unique<DiskStore>(universe.seed(), number, universe.weather.disk_bytes)),
      tables_(std::make_unique<TableStore>()) {}

Host::~Host() { shut_down(); }

std::string Host::ip() const { return fmt::format("10.0.{}.{}", number_ / 250, number_ % 250 + 1); }

bool Host::lost_data() const { return wipes_ > 0 || disk_->damaged(); }

Guest* Host::guest() { return process_ ? process_->guest.get() : nullptr; }

Shard& Host::shard(std::uint32_t index) {
  CHECK(process_ != nullptr);
  return *process_->shards.at(index);
}

TableEngine* Host::table_engine() { return process_ ? process_->engine.get() : nullptr; }

bool Host::visit_rows(std::string_view family, const SeeRow& see) {
  if (TableEngine* engine = table_engine()) return engine->visit_rows(family, see);
  const auto found = tables_->families.find(family);
  if (found == tables_->families.end()) return true;
  for (const auto& [key, value] : *found->second) see(key, value);
  return true;
}

// --- life ---

void Host::start(Factory factory) {
  factory_ = std::move(factory);
  restart();
}

void Host::use_shards(std::uint32_t shards) {
  CHECK(shards >= 1);
  CHECK(shards <= options_.shards);
  next_shards_ = shards;
}

void Host::restart() {
  CHECK(process_ == nullptr);
  shards_ = next_shards_;
  powered_ = true;
  life_ = universe_.loop.begin_life(number_);
  universe_.recorder.tell({.what = trace::What::up, .life = life_, .name = name()});
  process_ = std::make_unique<Process>();
  if (universe_.rocks() && !helper()) {
    CHECK(system_under_test().table_engine != nullptr);
    process_->engine = system_under_test().table_engine(universe_, *this, life_);
  }
  std::vector<io::World> worlds;
  for (std::uint32_t i = 0; i < shards_; ++i) {
    process_->shards.push_back(std::make_unique<Shard>(universe_, *this, life_, i));
    worlds.push_back(process_->shards.back()->world());
  }
  charge_usage_to(this);
  process_->guest = factory_(worlds);
  charge_usage_to(nullptr);
  for (std::uint32_t i = 0; i < shards_; ++i) {
    process_->shards[i]->spawn_root("main", [guest = process_->guest.get(), i] { guest->run(i); });
  }
}

void Host::restart_after(Nanos delay) {
  universe_.loop.after(delay, Life(), Kind::nemesis, number_, [this] {
    if (!up()) restart();
  });
}

void Host::shut_down() {
  if (!up()) return;
  universe_.loop.end_life(number_);
  for (auto shard = process_->shards.rbegin(); shard != process_->shards.rend(); ++shard) {
    (*shard)->kill_fibers();
  }
  in_flight_.clear();
  if (process_->engine) process_->engine->die();
  process_->guest.reset();
  process_.reset();
}

// --- death ---

void Host::crash(Death death) {
  if (!up()) return;
  ++crashes_;
  const bool power_lost = death == Death::power_loss;
  universe_.recorder.tell({.what = trace::What::down,
                           .life = life_,
                           .name = name(),
                           .detail = power_lost ? "lost power" : "crashed",
                           .a = power_lost ? 1u : 0u});
  universe_.loop.note(life_, Kind::nemesis, death == Death::power_loss ? 2 : 1);
  doom_.reset();
  traps_.clear();
  if (process_->engine) process_->engine->die_within_a_job();
  settle_in_flight();
  if (process_->engine) process_->engine->die();
  universe_.loop.end_life(number_);
  if (death == Death::power_loss) {
    powered_ = false;
    cut_power_of_disk(universe_, *disk_, life_);
    clocks_.power_up(universe_.loop.now());
  }
  universe_.network().host_died(*this, death);
  for (auto shard = process_->shards.rbegin(); shard != process_->shards.rend(); ++shard) {
    (*shard)->kill_fibers();
  }
  process_->guest.reset();
  process_.reset();
  if (told_) told_(death);
}

// What the process had asked of its machine, but had no answer to yet.
void Host::settle_in_flight() {
  Dice dice = universe_.dice("crash.in_flight", std::uint64_t{number_} << 32 | life_.incarnation);
  auto in_flight = std::exchange(in_flight_, {});
  for (auto& [id, effect] : in_flight) {
    if (dice.chance(0.5)) effect();
  }
}

std::uint64_t Host::put_in_flight(Shard::Action effect) {
  in_flight_.emplace(++next_in_flight_, std::move(effect));
  return next_in_flight_;
}

Shard::Action Host::take_in_flight(std::uint64_t id) {
  const auto found = in_flight_.find(id);
  CHECK(found != in_flight_.end());
  Shard::Action effect = std::move(found->second);
  in_flight_.erase(found);
  return effect;
}

void Host::crash_in_turn(Death death, std::uint64_t effects, std::optional<Nanos> restart_after) {
  if (up() && !doom_) {
    doom_ = Doom{.death = death, .effects_left = effects, .restart_after = restart_after};
  }
}

void Host::crash_at_mark(Death death, std::string mark, std::uint64_t nth,
                         std::optional<Nanos> restart_after) {
  traps_.push_back({.mark = std::move(mark),
                    .nth = std::max<std::uint64_t>(nth, 1),
                    .death = death,
                    .restart_after = restart_after});
}

void Host::die_here(Death death, std::optional<Nanos> restart_after) {
  if (!up() || doom_) return;
  doom_ = Doom{.death = death, .effects_left = 0, .restart_after = restart_after, .begun = true};
}

void Host::tell_to_stop(Nanos patience, Nanos restart_after) {
  if (!up() || process_->stopping > 0) return;
  process_->stopping = shards_;
  universe_.loop.note(life_, Kind::nemesis, 3);
  for (std::uint32_t i = 0; i < shards_; ++i) {
    process_->shards[i]->spawn_root("stop", [this, i, restart_after] {
      process_->guest->stop(i);
      if (--process_->stopping == 0) die_here(Death::process_crash, restart_after);
    });
  }
  universe_.loop.after(patience, life_, Kind::nemesis, number_, [this, restart_after] {
    crash(Death::process_crash);
    this->restart_after(restart_after);
  });
}

void Host::exit_with_turn(Nanos restart_after) {
  if (!up() || (doom_ && doom_->begun)) return;
  doom_ = Doom{.death = Death::process_crash,
               .effects_left = UINT64_MAX,
               .restart_after = restart_after,
               .begun = true};
}

void Host::wipe() {
  CHECK(!up());
  ++wipes_;
  const std::unique_ptr<DiskStore> previous = std::move(disk_);
  disk_ = std::make_unique<DiskStore>(universe_.seed(), std::uint64_t{number_} << 32 | wipes_,
                                      universe_.weather.disk_bytes);
  if (options_.keeps_disk_faults) disk_->keep_faults_of(*previous);
  tables_ = std::make_unique<TableStore>();
}

void Host::replace_storage(const DiskStore& disk, const TableStore& tables) {
  wipe();
  const auto previous = std::exchange(disk_, std::make_unique<DiskStore>(disk));
  if (options_.keeps_disk_faults) disk_->keep_faults_of(*previous);
  tables_ = std::make_unique<TableStore>(tables);
}

void Host::turn_begins() {
  if (doom_) doom_->begun = true;
}

bool Host::effect() {
  if (!doom_ || !doom_->begun) return true;
  if (doom_->effects_left == 0) return false;
  --doom_->effects_left;
  return true;
}

bool Host::dying() const { return doom_ && doom_->begun && doom_->effects_left == 0; }

// The mark itself is still seen; nothing after it.
void Host::reached(std::string_view mark) {
  if (traps_.empty() || doom_) return;
  for (Trap& trap : traps_) {
    if (trap.mark != mark || --trap.nth > 0) continue;
    universe_.recorder.count("fired." + trap.mark, 1);
    doom_ = Doom{
        .death = trap.death, .effects_left = 0, .restart_after = trap.restart_after, .begun = true};
    return;
  }
}

void Host::turn_ends() {
  if (!doom_ || !doom_->begun) return;
  doom_->effects_left = 0;  // also of turns of other shards, until the next event
  universe_.loop.after(0, life_, Kind::nemesis, number_, [this, doom = *doom_] {
    crash(doom.death);
    if (doom.restart_after) restart_after(*doom.restart_after);
  });
}

void Host::spare() {
  traps_.clear();
  if (doom_ && !doom_->begun) doom_.reset();
  if (!up()) return;
  for (const auto& shard : process_->shards) shard->end_pause();
}

void Host::pause(Nanos lasts) {
  if (!up()) return;
  for (const auto& shard : process_->shards) shard->pause_until(universe_.loop.now() + lasts);
  universe_.network().host_paused(*this, lasts);
}

}  // namespace perdure::sim

#include "sim/framework/world/shard.h"

#include <algorithm>

#include "engine/base/bytes.h"
#include "engine/base/check.h"
#include "engine/io/delay_point.h"
#include "engine/io/http.h"
#include "sim/framework/bucket/bucket.h"
#include "sim/framework/disk/disk.h"
#include "sim/framework/network/peers.h"
#include "sim/framework/network/streams.h"
#include "sim/framework/system.h"
#include "sim/framework/tables/tables.h"
#include "sim/framework/world/choices.h"
#include "sim/framework/world/guest_process.h"
#include "sim/framework/world/held_fibers.h"
#include "sim/framework/world/host.h"
#include "sim/framework/world/ledger.h"
#include "sim/framework/world/probes.h"
#include "sim/framework/world/random.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

// Stands still within a turn.
class Shard::ShardClock final : public io::Clock {
 public:
  Instant steady() const override {
    refuse_in_guest_process();
    return steady_;
  }
  WallTime wall() const override {
    refuse_in_guest_process();
    return wall_;
  }
  void set(const HostClocks& clocks, Nanos t) {
    steady_ = clocks.steady(t);
    wall_ = clocks.wall(t);
  }

 private:
  Instant steady_;
  WallTime wall_;
};

namespace {

class SimTrace final : public io::Trace {
 public:
  explicit SimTrace(Shard& shard) : shard_(shard) {}

  bool wants(io::Level level) const override {
    return level != io::Level::debug || shard_.universe().recorder.telling();
  }
  void event(io::Level level, std::string_view name,
             std::initializer_list<io::Field> fields) override {
    if (shard_.dead() || shard_.host().dying()) return;  // nobody got to see it
    Universe& universe = shard_.universe();
    universe.recorder.event({.at = universe.loop.now(),
                             .event = universe.loop.event(),
                             .host = shard_.host().name(),
                             .life = shard_.life(),
                             .shard = shard_.index(),
                             .level = level,
                             .name = name,
                             .fields = {fields.begin(), fields.size()}});
    shard_.host().reached(name);
  }
  void count(std::string_view name, std::uint64_t by) override {
    shard_.universe().recorder.count(name, by);
  }
  bool rarely(std::string_view site) override {
    if (site.starts_with(io::delay_site_prefix)) return delays(site);
    Universe& universe = shard_.universe();
    if (universe.weather.code_sites == 0 || shard_.host().helper()) return false;
    std::uint64_t drawn = draw(universe.seed(), "site.open", hash64(site), 0);
    if (universe.choices != nullptr)
      drawn = decide_low_bits(universe.choices->stream(site), drawn, 1);
    if (drawn % 2 != 0) return false;
    const double chance = universe.weather.code_sites;
    if (!universe.mishaps.befalls(faults::Kind::code_sites, site, chance)) return false;
    universe.recorder.count("mishap.code_sites", 1);
    return true;
  }

 private:
  bool delays(std::string_view site) {
    Universe& universe = shard_.universe();
    if (universe.weather.held_calls == 0 || shard_.host().helper()) return false;
    if (site == io::longer_delay_site) return shard_.dice("delay").chance(0.8);
    if (!universe.mishaps.holds(site)) return false;
    universe.recorder.count(site, 1);
    return true;
  }

  Shard& shard_;
};

// How much later than its effect a call of this fiber returns, as when a thread of a pool is
// descheduled.  What the call has read may be out of date by then.
Nanos held_for(Shard& shard, std::string_view fiber, Kind kind) {
  Universe& universe = shard.universe();
  if (universe.weather.held_calls == 0 || shard.host().helper()) return 0;
  std::optional<Dice> dice =
      universe.mishaps.holds(std::string(fiber).append("/").append(name_of(kind)));
  if (!dice) return 0;
  universe.recorder.count("mishap.held_calls", 1);
  return dice->log_between(millisecond, 400 * millisecond);
}

class NoHttp final : public io::Http {
 public:
  Result<std::unique_ptr<io::HttpServer>> serve(std::string_view, io::HttpLimits, Serve) override {
    return unavailable();
  }
  Result<std::unique_ptr<io::HttpCall>> call(const io::HttpTarget&, io::Request, Instant) override {
    return unavailable();
  }

 private:
  static std::unexpected<Error> unavailable() {
    return fail(Code::invalid, "simulated HTTP needs Perdure::simulator; use io::Streams");
  }
};

std::uint64_t entity_of(const Host& host, Life life, std::uint32_t shard) {
  return std::uint64_t{host.number()} << 48 | std::uint64_t{life.incarnation} << 16 | shard;
}

}  // namespace

struct Shard::Twins {
  explicit Twins(Shard& shard)
      : disk(shard),
        names(shard),
        objects(shard),
        peers(shard),
        random(shard.universe().seed() ^ shard.universe().salt(),
               entity_of(shard.host(), shard.life(), shard.index()), &shard.universe().salt()),
        streams(shard),
        tables(shard, disk),
        trace(shard) {
    if (TableEngine* engine = shard.host().table_engine()) rocks = engine->front(shard);
    const auto make_http = system_under_test().http;
    http = make_http != nullptr ? make_http(shard, streams, *shard.clock_, trace)
                                : std::make_unique<NoHttp>();
  }
  SimDisk disk;
  SimNames names;
  SimObjects objects;
  SimPeers peers;
  AddressedRandom random;
  SimStreams streams;
  MemTables tables;
  std::unique_ptr<io::Tables> rocks;  // instead, when the universe says so
  SimTrace trace;
  std::unique_ptr<io::Http> http;
};

Shard::Shard(Universe& universe, Host& host, Life life, std::uint32_t index)
    : universe_(universe),
      host_(host),
      life_(life),
      index_(index),
      clock_(std::make_unique<ShardClock>()),
      scheduler_(host.helper() ? std::make_unique<host::Scheduler>(*clock_, &universe.stacks)
                               : std::make_unique<HoldingScheduler>(*clock_, universe)),
      twins_(std::make_unique<Twins>(*this)) {
  clock_->set(host.clocks(), universe.loop.now());
  scheduler_->direct(this);
}

Shard::~Shard() = default;

io::World Shard::world() {
  Twins& twins = *twins_;
  return {.clock = *clock_,
          .disk = twins.disk,
          .fibers = *scheduler_,
          .http = *twins.http,
          .names = twins.names,
          .objects = twins.objects,
          .peers = twins.peers,
          .random = twins.random,
          .streams = twins.streams,
          .tables = twins.rocks != nullptr ? *twins.rocks : twins.tables,
          .trace = twins.trace};
}

Loop& Shard::loop() { return universe_.loop; }

bool Shard::dead() const {
  refuse_in_guest_process();
  return !universe_.loop.alive(life_);
}

bool Shard::effect() { return !dead() && host_.effect(); }

void Shard::park_until_death() {
  while (true) scheduler_->park(io::never, io::Heed::deadline_only);
}

Dice& Shard::dice(std::string_view stream) {
  auto found = dice_.find(stream);
  if (found == dice_.end()) {
    found = dice_.emplace(stream, universe_.dice(stream, entity_of(host_, life_, index_))).first;
  }
  return found->second;
}

// --- turns ---

void Shard::post(Action delivery) {
  if (dead()) return;
  inbox_.push_back({.action = std::move(delivery), .cause = loop().cause()});
  poke();
}

void Shard::wake_later(io::FiberId fiber) {
  post([this, fiber] { scheduler_->wake(fiber); });
}

void Shard::spawn_root(std::string_view name, Action body) {
  scheduler_->spawn_root(name, std::move(body));
  poke();
}

void Shard::pause_until(Nanos t) { busy_until_ = std::max(busy_until_, t); }

void Shard::end_pause() {
  if (busy_until_ <= universe_.loop.now()) return;
  busy_until_ = universe_.loop.now();
  turn_pending_ = false;
  poke();
}

void Shard::poke() {
  if (turn_pending_) return;
  turn_pending_ = true;
  universe_.loop.at(busy_until_, life_, Kind::turn, index_, [this, number = ++poke_] {
    if (number == poke_) turn();
  });
}

void Shard::turn() {
  turn_pending_ = false;
  Loop& loop = universe_.loop;
  if (loop.now() < busy_until_) return poke();  // paused meanwhile
  ++turns_;
  steps_in_turn_ = 0;
  clock_->set(host_.clocks(), loop.now());
  host_.turn_begins();
  send_probes_to(&twins_->trace);
  charge_usage_to(&host_);
  turn_cause_ = loop.cause();
  for (std::size_t count = inbox_.size(); count > 0; --count) {
    Delivery delivery = std::move(inbox_.front());
    inbox_.pop_front();
    ++steps_in_turn_;
    loop.caused_by(delivery.cause);
    delivery.action();
  }
  loop.caused_by(turn_cause_);
  firing_deadlines_ = true;
  scheduler_->fire_deadlines(clock_->steady());
  firing_deadlines_ = false;
  scheduler_->run_ready();
  send_probes_to(nullptr);
  charge_usage_to(nullptr);
  host_.turn_ends();

  const faults::Weather& weather = universe_.weather;
  const Nanos least = std::max<Nanos>(nanos(weather.step_cost_least), 1);
  const Nanos cost =
      dice("turn.cost").log_between(least, std::max(least, nanos(weather.step_cost_most))) *
      host_.step_factor();
  const Nanos for_bytes = std::exchange(bytes_in_turn_, 0) * host_.cpu_per_byte();
  busy_until_ =
      std::max(busy_until_, loop.now() + cost * std::max<Nanos>(steps_in_turn_, 1) + for_bytes);
  loop.note(life_, Kind::turn, step_hash_);
  if (scheduler_->has_ready() || !inbox_.empty()) poke();
  arm_timer();
}

void Shard::arm_timer() {
  const std::optional<Instant> next = scheduler_->next_deadline();
  if (!next || *next == io::never || scheduler_->has_ready()) return;
  const Nanos at = host_.clocks().when(*next);
  if (timer_at_ && *timer_at_ <= at) return;  // that one will look again
  timer_at_ = at;
  universe_.loop.at(at, life_, Kind::timer, index_, [this, at] {
    if (timer_at_ == at) timer_at_.reset();
    poke();
  });
}

std::size_t Shard::pick(std::span<const io::FiberId> ready) {
  if (ready.size() == 1) return 0;
  const std::uint64_t entity = entity_of(host_, life_, index_);
  switch (universe_.pick()) {
    case Pick::first: return 0;
    case Pick::any: return draw(universe_.seed(), "pick.any", entity, ++picks_) % ready.size();
    case Pick::priority: break;
  }
  const auto name = [](io::FiberId fiber) { return std::uint64_t{fiber.slot} << 32 | fiber.life; };
  const auto rank = [&](io::FiberId fiber) {
    const auto demoted = demoted_.find(name(fiber));
    const bool back = demoted != demoted_.end();
    return std::pair(back ? demoted->second : 0,
                     draw(universe_.seed(), "pick.priority", entity, name(fiber)));
  };
  const auto best = std::ranges::min_element(ready, {}, rank);
  // A change point every few hundred picks: who would run goes behind all others.
  if (draw(universe_.seed(), "pick.change", entity, ++picks_) % 300 == 0) {
    if (demoted_.size() > 1000) demoted_.clear();
    demoted_[name(*best)] = picks_;
  }
  return static_cast<std::size_t>(best - ready.begin());
}

void Shard::before_step(io::FiberId fiber, std::string_view name) {
  ++steps_;
  ++steps_in_turn_;
  step_hash_ = hash64(name, step_hash_ ^ fiber.slot);
  Loop& loop = universe_.loop;
  loop.in_fiber(fiber.slot + 1);
  if (!telling()) return;
  if (fiber.slot < fiber_causes_.size()) loop.caused_by(fiber_causes_[fiber.slot].ready);
  loop.caused_by(tell(trace::What::resume, name));
}

void Shard::after_step(io::FiberId fiber) {
  Loop& loop = universe_.loop;
  if (telling()) {
    const std::uint64_t parked = tell(trace::What::park, scheduler_->name_of(fiber));
    if (fiber.slot < fiber_causes_.size()) fiber_causes_[fiber.slot].parked = parked;
    loop.caused_by(turn_cause_);
  }
  loop.in_fiber(0);
}

void Shard::ready(io::FiberId fiber, std::string_view name, Ready why) {
  if (!telling()) return;
  if (fiber.slot >= fiber_causes_.size()) fiber_causes_.resize(fiber.slot + 1);
  FiberCause& causes = fiber_causes_[fiber.slot];
  std::uint64_t& because = causes.ready;
  const bool by_itself = firing_deadlines_ || why == Ready::later;
  because = by_itself && causes.parked != 0 ? causes.parked : universe_.loop.cause();
  if (why == Ready::started) because = tell(trace::What::spawn, name, {}, fiber.slot + 1);
  if (why == Ready::cancelled) because = tell(trace::What::cancel, name, {}, fiber.slot + 1);
}

bool Shard::telling() const { return universe_.recorder.telling(); }

std::uint64_t Shard::tell(trace::What what, std::string_view name, std::string_view detail,
                          std::uint64_t a, std::uint64_t b) {
  return universe_.recorder.tell({.what = what,
                                  .life = life_,
                                  .shard = index_,
                                  .name = name,
                                  .detail = detail,
                                  .a = a,
                                  .b = b});
}

// --- effects of the machine ---

bool Shard::carry_out(Kind kind, std::uint64_t payload, Nanos latency, Action effect) {
  if (dead()) return false;
  if (!this->effect()) park_until_death();
  bool done = false;
  const io::FiberId fiber = scheduler_->self();
  const std::uint64_t id = host_.put_in_flight(std::move(effect));
  const Nanos held = held_for(*this, scheduler_->name_of(fiber), kind);
  const auto complete = [this, fiber, &done] {
    post([this, fiber, &done] {
      done = true;
      scheduler_->wake(fiber);
    });
  };
  universe_.loop.after(latency, life_, kind, payload, [this, id, kind, held, complete] {
    send_probes_to(&twins_->trace);  // The storage engine runs here, outside of any turn.
    host_.take_in_flight(id)();
    send_probes_to(nullptr);
    if (held == 0) return complete();
    universe_.loop.after(held, life_, kind, 0, complete);
  });
  while (!done) scheduler_->park(io::never, io::Heed::deadline_only);
  return true;
}

void Shard::kill_fibers() { scheduler_->kill_all(); }

}  // namespace perdure::sim

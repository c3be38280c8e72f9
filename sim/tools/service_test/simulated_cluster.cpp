#include "sim/tools/service_test/simulated_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "sim/tools/service_test/clients.h"
#include "sim/tools/service_test/schedule.h"
#include "sim/tools/service_test/segment_size.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

constexpr Nanos poll_interval = 10 * millisecond;
constexpr Nanos faults_last_max = 60 * second;
constexpr Nanos stall_max = 180 * second;

node::Options cluster_options(Experiment& experiment) {
  node::Options options;
  options.partitions = static_cast<std::uint32_t>(
      std::clamp<std::uint64_t>(experiment.setting("cluster.partitions", 1), 1, 24));
  options.ingress_address = "0.0.0.0:8080";
  options.admin_address = "0.0.0.0:9070";
  options.node_address = "0.0.0.0:5122";
  options.max_clock_offset =
      {};  // The wall clocks stand still or skip, which must take effect at once.
  wire::EffectiveOptions& defaults = options.invocation_defaults;
  defaults.abort_timeout = std::chrono::seconds(5);
  defaults.retry_initial_interval = std::chrono::milliseconds(10);
  defaults.retry_max_interval = std::chrono::milliseconds(100);
  defaults.retry_max_attempts.reset();
  // The check may run simulated years after the workflows that it looks at.
  defaults.idempotency_retention = defaults.workflow_completion_retention = 2 * horizon;
  return options;
}

std::uint64_t first_segment_bytes(const Workload& workload) {
  // Larger segments take a restart of all nodes, which would break the requests of a test outside.
  std::uint64_t largest = workload.external ? external_bytes_max : 0;
  for (const Call& call : workload.calls) {
    largest = std::max<std::uint64_t>(largest, call.body.size());
  }
  return segment_bytes_for(largest, largest);
}

double chance_setting(Experiment& experiment, std::string_view name) {
  return static_cast<double>(experiment.setting(name, 0)) / 1e6;
}

ProxyOptions proxy_options(Experiment& experiment, Operator& admin) {
  const auto chance = [&](std::string_view name) { return chance_setting(experiment, name); };
  const std::uint64_t inactivity_ms = experiment.setting(inactivity_setting, 0);
  const std::uint64_t latency_ms = experiment.setting(latency_setting, 1);
  const std::uint64_t sweep = experiment.setting(sweep_setting, 0);
  return {.cut_chance = chance(cut_setting),
          .delay_chance = chance(delay_setting),
          .latency_max = std::chrono::milliseconds(std::clamp<std::uint64_t>(latency_ms, 1, 1000)),
          .upgrade_at = experiment.setting(upgrade_setting, 0),
          .restart_at = experiment.setting(restart_setting, 0),
          .stream_chance = chance(stream_setting),
          .overlap_chance = chance(overlap_setting),
          .inactivity = std::chrono::milliseconds(std::min<std::uint64_t>(inactivity_ms, 60'000)),
          .paced = experiment.setting(paced_setting, 0) != 0,
          .on_step = [&admin](const Invocation& invocation) { admin.see_step(invocation); },
          .sweep = sweep <= last_sweep_seed ? static_cast<Sweep>(sweep) : Sweep::none};
}

std::string describe_fault(const faults::Fault& fault) {
  const auto span = [](Duration duration) {
    return time_text(std::chrono::duration_cast<std::chrono::milliseconds>(duration));
  };
  if (const auto* crash = std::get_if<faults::ProcessCrash>(&fault)) {
    return fmt::format("node {} crashes for {}", crash->host, span(crash->restart_after));
  }
  if (const auto* loss = std::get_if<faults::PowerLoss>(&fault)) {
    return fmt::format("node {} loses power for {}", loss->host, span(loss->restart_after));
  }
  if (const auto* pause = std::get_if<faults::Pause>(&fault)) {
    return fmt::format("node {} freezes for {}", pause->host, span(pause->lasts));
  }
  if (const auto* cut = std::get_if<faults::Partition>(&fault)) {
    return fmt::format("node {} is cut off for {}", cut->side, span(cut->lasts));
  }
  if (const auto* reset = std::get_if<faults::ResetConnections>(&fault)) {
    return fmt::format("the connections of node {} to the endpoint break", reset->from);
  }
  if (const auto* blackout = std::get_if<faults::Blackout>(&fault)) {
    return "all nodes lose power for " + span(blackout->restart_after);
  }
  return faults::show(fault);
}

std::string describe_stall(const Workload& workload) {
  std::string text = "the simulated cluster made no progress for 3 minutes; ";
  if (workload.admin.empty()) return text + "this is a bug in Perdure, not in the service";
  text += "check whether a request of --admin holds up the calls:";
  for (const auto& [method, target, body] : workload.admin)
    text += "\n  " + printable(fmt::format("{} {} {}", method, target, body), 200);
  return text;
}

class ProxyGuest final : public Guest {
 public:
  ProxyGuest(const io::World& world, Proxy& proxy) : world_(world), proxy_(proxy) {}
  void run(std::uint32_t /*shard*/) override {
    auto server = world_.http.serve("0.0.0.0:9080", {},
                                    [this](io::Exchange& each) { proxy_.serve(world_, each); });
    CHECK(server.has_value());
    server_ = std::move(*server);
  }

 private:
  io::World world_;
  Proxy& proxy_;
  std::unique_ptr<io::HttpServer> server_;
};

}  // namespace

SimulatedCluster::SimulatedCluster(const Services& services, const Workload& workload,
                                   const Config& config, Responses& responses)
    : services_(services),
      workload_(workload),
      schedule_(config.plan),
      responses_(responses),
      segment_bytes_(first_segment_bytes(workload)),
      experiment_(std::in_place, config),
      universe_(experiment_->universe()),
      cluster_(*experiment_, {.nodes = 3, .copies = 2, .shards = {1, 1, 1}},
               {.invocations = false, .epochs = false}, cluster_options(*experiment_),
               [this](Host&, node::Options& options) {
                 options.witness = &invocations_;
                 options.segment_bytes = segment_bytes_;
                 return true;
               }),
      timeline_(universe_),
      operator_(universe_, workload, timeline_, chance_setting(*experiment_, cancel_setting)),
      proxy_({.universe = universe_,
              .services = services,
              .workload = workload,
              .invocations = invocations_,
              .timeline = timeline_,
              .responses = responses},
             proxy_options(*experiment_, operator_)) {
  proxy_.set_segment_bytes(segment_bytes_);
  universe_.add_host({.name = "endpoint", .helper = true})
      .start([this](std::span<const io::World> worlds) {
        return std::make_unique<ProxyGuest>(worlds.front(), proxy_);
      });
}

bool SimulatedCluster::form() {
  while (!cluster_.fleet().unformed().empty() && tick()) continue;
  for (std::size_t i = 0; i < services_.deployments().size(); ++i)
    operator_.register_endpoint("http://endpoint:9080" + Proxy::path_of(i));
  if (!await_operator()) return false;
  timeline_.restart();
  service_time();
  return true;
}

bool SimulatedCluster::configure() {
  operator_.configure();
  return await_operator();
}

bool SimulatedCluster::await_operator() {
  while (operator_.busy() && tick()) continue;
  return !universe_.loop.stopped();
}

// A failover that is still under way could make the check execute a closure twice.
bool SimulatedCluster::await_recovery() {
  after_workload_ = invocations_.size();
  Loop& loop = universe_.loop;
  const Nanos deadline = loop.now() + stall_max;
  while (!loop.stopped() && loop.now() < deadline && !cluster_.fleet().unformed().empty()) {
    loop.run(loop.now() + 5 * poll_interval);
  }
  return !loop.stopped();
}

void SimulatedCluster::start_faults() {
  experiment_->chaos({.nodes = cluster_.fleet().names()}, Duration(0));
  proxy_.start_faults();
  before_workload_ = invocations_.size();
  faults_since_ = universe_.loop.now();
  universe_.recorder.watch(
      [this, seen = std::uint64_t{0}](std::string_view, std::string_view mark) mutable {
        if (mark != attempt_mark) return;
        ++seen;
        for (const faults::Misfortune& each : schedule_.misfortunes) {
          if (each.nth != seen) continue;
          universe_.loop.after(nanos(each.at), Life(), Kind::workload, 0, [this, &each] {
            if (!faults_since_) return;
            last_fault_at_ = universe_.loop.now();
            timeline_.add(EventKind::fault, nullptr, describe_fault(each.fault));
          });
        }
      });
}

void SimulatedCluster::stop_faults() {
  if (!std::exchange(faults_since_, std::nullopt)) return;
  proxy_.stop_faults();
  experiment_->heal(Duration(0), [] { return true; });
  timeline_.restore_skips();
}

void SimulatedCluster::grow_segments() {
  if (workload_.external) {
    return timeline_.report({.check = "harness.request",
                             .subject = "size",
                             .detail = "a handler sent more than 2 MiB in one step, which only "
                                       "`perdure-sim test` simulates"});
  }
  last_fault_at_ = universe_.loop.now();
  segment_bytes_ = proxy_.segment_bytes_needed();
  timeline_.add(EventKind::fault, nullptr, "all nodes restart, to accept larger messages");
  for (const std::string& name : cluster_.fleet().names()) {
    Host& host = universe_.host(name);
    if (!host.up()) continue;
    host.crash(Death::process_crash);
    host.restart_after(millisecond);
  }
  proxy_.set_segment_bytes(segment_bytes_);
}

void SimulatedCluster::restart_service() {
  timeline_.add(EventKind::restart, nullptr, "the service's process restarts");
  universe_.recorder.count(restart_mark, 1);
  proxy_.restarted();
  if (const Result<void> restarted = responses_.restart_service(); !restarted) {
    timeline_.report(
        {.check = "harness.endpoint", .subject = "restart", .detail = restarted.error().detail});
  }
  service_time();
}

// Each tick takes simulated time, so slow closures get at least as much real time.
void SimulatedCluster::keep_pace_with_closures() {
  constexpr std::chrono::milliseconds tick(poll_interval / millisecond);
  std::chrono::milliseconds due = proxy_.closure_time_due();
  if (due <= tick) proxy_.wait_for_closures(true);
  if (const auto timer = invocations_.next_timer())
    due = std::min(due, timer->due - timeline_.now());
  pass_time(due - tick);
  proxy_.count_closure_time(std::max(due, tick));
  note_progress();
}

bool SimulatedCluster::tick() {
  Loop& loop = universe_.loop;
  if (!loop.stopped()) loop.run(loop.now() + poll_interval);
  if (loop.stopped()) return false;
  if (!workload_.external && proxy_.has_slow_closures()) keep_pace_with_closures();
  if (proxy_.segment_bytes_needed() > segment_bytes_) grow_segments();
  if (proxy_.ready_for_restart()) restart_service();
  if (faults_since_ && loop.now() - *faults_since_ > faults_last_max && !workload_.external)
    stop_faults();
  const std::uint64_t progress = invocations_.changes() + proxy_.attempts() + proxy_.writes();
  if (std::exchange(progress_, progress) != progress || proxy_.has_busy_attempts()) {
    note_progress();
    last_change_ = timeline_.now();
  } else if (quiet_for() > stall_max) {
    timeline_.report(
        {.check = "harness.stalled", .subject = "cluster", .detail = describe_stall(workload_)});
  }
  return !loop.stopped();
}

bool SimulatedCluster::has_settled() const {
  constexpr Nanos effects_max = 12 * second;  // of a fault, which itself lasts up to 3 seconds
  return !last_fault_at_ || (universe_.loop.now() - *last_fault_at_ > effects_max &&
                             cluster_.fleet().unformed().empty());
}

// No row says that a leader has considered a waiting invocation, so it gets time for that.
bool SimulatedCluster::is_idle(const Waits& waits) const {
  constexpr Nanos dispatch_max = 300 * millisecond;
  constexpr Nanos relay_max = 50 * millisecond;  // of a result to a handler with a slow closure
  if (operator_.busy() || !waits.idle()) return false;
  if (proxy_.has_slow_closures() && (quiet_for() <= relay_max || !has_settled())) return false;
  return !waits.limited() || (quiet_for() > dispatch_max && has_settled());
}

// The opening of a rate limit is approached in growing steps, and may be overshot by a quarter.
WallTime SimulatedCluster::next_wake_up(const Waits& waits) const {
  WallTime earliest = waits.next_retry().value_or(WallTime::max());
  if (const auto timer = invocations_.next_timer()) earliest = std::min(earliest, timer->due);
  const WallTime now = timeline_.now();
  if (waits.limited() && invocations_.rates_refilled() > now) {
    const auto step = std::max((now - last_change_) / 4, std::chrono::milliseconds(10));
    earliest = std::min({earliest, now + step, invocations_.rates_refilled()});
  }
  return earliest;
}

// Ticks that start nothing take no steps, so they have a limit of their own.
WallTime SimulatedCluster::next_tick() const {
  if (ticks_reached_ >= 10 * std::uint64_t{workload_.steps_max}) return WallTime::max();
  return invocations_.next_tick(timeline_.now()).value_or(WallTime::max());
}

void SimulatedCluster::skip_to(WallTime time) {
  if (time <= timeline_.now()) return;
  if (time == next_tick()) ++ticks_reached_;
  timeline_.skip_to(time);
  service_time();
  note_progress();
}

void SimulatedCluster::pass_time(std::chrono::milliseconds span) {
  if (span.count() <= 0) return;
  timeline_.skip_to(timeline_.now() + span);
  service_time();
}

void SimulatedCluster::count_outcomes(Simulated& result) const {
  for (const Invocation& each : invocations_.all()) {
    if (!each.ended || each.number <= before_workload_ || each.number > after_workload_) continue;
    const auto* const failure = std::get_if<wire::Failure>(&each.outcome);
    if (failure) ++result.terminal_errors[each.handler()][printable(failure->message, 120)];
    if (!each.from_client || (failure && operator_.has_affected(each))) continue;
    ++result.verdict.marks[std::string(failure ? terminal_error_mark : success_mark)];
  }
}

Simulated SimulatedCluster::finish() {
  Simulated result{.verdict = experiment_->verdict(),
                   .events = timeline_.all_events(),
                   .steps = proxy_.disturbed_steps(),
                   .notes = proxy_.unnoticed_failures()};
  count_outcomes(result);
  result.verdict.marks["endpoint.invocations"] = invocations_.size();
  result.verdict.drawn =
      fmt::format("3 nodes; {}; {}; {} of simulated time with skips",
                  counted(schedule_.misfortunes.size(), "scheduled fault"),
                  counted(result.verdict.marks["endpoint.attempts_cut"], "cut attempt"),
                  time_text(timeline_.elapsed()));
  experiment_.reset();
  return result;
}

}  // namespace perdure::sim::service_test

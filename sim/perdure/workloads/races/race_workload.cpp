#include "sim/perdure/workloads/races/race_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>

#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/workloads/races/task_handlers.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;

constexpr std::uint16_t ingress_port = 8080, admin_port = 9070;
constexpr Duration race_timeout = std::chrono::seconds(8);
constexpr std::size_t requests_in_flight_max = 24;

Duration draw_gap(Experiment& experiment) {
  const std::uint64_t drawn = experiment.dice("races.gap").log_between(500, 2000);
  return milliseconds(experiment.extra("limit.race_gap_ms", drawn));
}

// Even in order of magnitude, from a round trip to the whole life of an invocation.
Duration draw_offset(io::World& world) {
  const std::uint64_t most_us = std::uint64_t{200} << world.random.below("race.scale", 11);
  return std::chrono::microseconds(world.random.below("race.offset", most_us));
}

bool sleep_for(io::World& world, Duration span) {
  return world.fibers.sleep_until(world.fibers.now() + span).has_value();
}

}  // namespace

RaceWorkload::RaceWorkload(Experiment& experiment, Timeline& timeline,
                           std::vector<std::string> nodes)
    : experiment_(experiment),
      timeline_(timeline),
      nodes_(std::move(nodes)),
      gap_(draw_gap(experiment)),
      model_(experiment.universe(), timeline, nodes_),
      schema_(experiment.universe(), nodes_) {}

void RaceWorkload::start() {
  if (gap_ == Duration()) return;
  Universe& universe = experiment_.universe();
  const Mischief mischief = {.vanish = 0.01,
                             .error = 0.03,
                             .slow = 0.1,
                             .suspend = 0.1,
                             .slow_most = milliseconds(100),
                             .ask_ack = 0.3};
  universe.add_host({.name = "tasks", .helper = true}).start(task_deployment(mischief, timeline_));
  clients_ = 1;
  universe.add_host({.name = "racer", .helper = true}).start(on_shard_0([this](io::World& world) {
    if (!schema_.register_tasks(world)) return;
    io::Group clients(world.fibers);
    clients.start("race.schema", [&] { schema_.change_until(world, stopping_); }, io::Stack::large);
    run_bursts(world);
    clients.join();
    --clients_;
    resume_paused(world);
  }));
}

void RaceWorkload::start_reading() {
  if (gap_ == Duration()) return;
  clients_ = 1;
  experiment_.universe()
      .add_host({.name = "schema_reader", .helper = true})
      .start(on_shard_0([this](io::World& world) {
        if (schema_.read_all(world)) --clients_;
      }));
}

bool RaceWorkload::finished() const {
  if (gap_ == Duration()) return true;
  const Nanos now = experiment_.universe().loop.now();
  // The caller asks after every event, also while it waits for other workloads.
  if (clients_ > 0 || now < next_look_) return false;
  const std::uint64_t records = timeline_.replicas().records();
  if (all_ended_after_ == records) return true;
  const bool all_ended = std::ranges::none_of(invocations(), [&](const wire::InvocationId& id) {
    return timeline_.states_since(id, now).back().is_live();
  });
  if (all_ended) {
    all_ended_after_ = records;
  } else {
    next_look_ = now + 100 * millisecond;
  }
  return all_ended;
}

std::vector<wire::InvocationId> RaceWorkload::invocations() const {
  std::vector<wire::InvocationId> ids = timeline_.all_of("Task");
  std::ranges::copy(timeline_.all_of("Job"), std::back_inserter(ids));
  return ids;
}

void RaceWorkload::run_bursts(io::World& world) {
  const auto below = [&world](std::uint64_t n) { return world.random.below("race.burst", n); };
  std::deque<Name> names;
  const auto add_name = [&] {
    const std::string service = below(3) == 0 ? "Job" : fmt::format("Task/k{}", below(2));
    names.push_back({.path = fmt::format("/{}/{}", service, below(2) == 0 ? "work" : "brief"),
                     .key = std::to_string(names.size())});
  };
  io::Group requests(world.fibers);
  const auto later = [&](Name& name, bool only_send) {
    if (requests.size() >= requests_in_flight_max) return;
    const auto run = [this, &world, &name, only_send] {
      if (!sleep_for(world, draw_offset(world))) return;
      only_send ? send(world, name) : operate(world, name);
    };
    requests.start("race.request", run, io::Stack::large);
  };
  const auto gap = static_cast<std::uint64_t>(gap_.count());
  while (!stopping_ && sleep_for(world, Duration(static_cast<Duration::rep>(below(gap))))) {
    // Now and then many at once, so that queues fill and records share a batch.
    for (std::uint64_t crowd = below(8) == 0 ? 3 + below(6) : 0; crowd > 0; --crowd) {
      add_name();
      later(names.back(), true);
    }
    if (names.empty() || below(2) == 0) add_name();
    Name& name = names[names.size() - 1 - below(std::min<std::size_t>(names.size(), 3))];
    later(name, true);
    for (std::uint64_t count = 3 + below(8); count > 0; --count) later(name, false);
    // A paused invocation keeps its object, and nothing else would run there.
    for (const wire::InvocationId& id : invocations()) {
      const Nanos now = experiment_.universe().loop.now();
      const InvocationState& state = timeline_.states_since(id, now).back();
      if (state.stage != Stage::paused || below(2) == 0) continue;
      requests.start(
          "race.resume", [this, &world, id] { call(world, ApiCall::resume, id); },
          io::Stack::large);
    }
  }
  requests.join();
}

void RaceWorkload::operate(io::World& world, Name& name) {
  using enum ApiCall;
  static constexpr std::array calls = {cancel, kill,   kill,   pause, pause, pause,
                                       resume, resume, resume, purge, purge, purge_journal,
                                       output, output, attach, status};
  constexpr std::size_t sends = 4, queries = 2;
  const std::uint64_t drawn = world.random.below("race.operation", calls.size() + sends + queries);
  for (int waits = 0; !name.id && waits < 20; ++waits) {
    if (!sleep_for(world, milliseconds(2))) return;
  }
  if (!name.id) return;
  if (drawn < calls.size()) return call(world, calls.at(drawn), *name.id);
  if (drawn < calls.size() + sends) return send(world, name);
  query(world, world.random.below("race.scan", 3) == 0 ? std::nullopt : name.id);
}

void RaceWorkload::send(io::World& world, Name& name) {
  const auto below = [&world](std::uint64_t n) { return world.random.below("race.send", n); };
  constexpr std::string_view letters = "rrrssswwco";
  std::string steps = below(16) == 0 ? "lslsl" : "";  // a journal of more than one row
  for (std::uint64_t count = below(4); count > 0; --count) steps += letters[below(letters.size())];
  const std::string delay = below(6) == 0 ? fmt::format("?delay={}ms", 1 + below(200)) : "";
  const ApiModel::Window window = model_.open();
  const auto response =
      request(world, ingress_port,
              {.method = "POST",
               .target = name.path + "/send" + delay,
               .headers = {{"content-type", "text/plain"}, {"idempotency-key", name.key}},
               .body = steps});
  if (!response || response->body.contains("make sure to register")) return;  // its schema lags
  const auto id = wire::InvocationId::from_text(response->invocation);
  if (response->status != 202 || !id || *id != name.id.value_or(*id)) {
    return report("send", fmt::format("a send to {} with the key {} returned {} '{}'", name.path,
                                      name.key, response->status, response->body));
  }
  name.id = *id;
  report("send", model_.check_send(*id, window, *response));
}

void RaceWorkload::call(io::World& world, ApiCall call, const wire::InvocationId& id) {
  const bool reads = call == ApiCall::output || call == ApiCall::attach || call == ApiCall::status;
  const ApiModel::Window window = model_.open();
  model_.sending(call, id);
  const auto response =
      request(world, reads ? ingress_port : admin_port,
              {.method = reads ? "GET" : "PATCH",
               .target = reads ? fmt::format("/restate/{}/{}", name_of(call), id.text())
                               : fmt::format("/invocations/{}/{}", id.text(), name_of(call))});
  if (!response) return;
  experiment_.universe().recorder.count(
      fmt::format("check.api.{}.{}", name_of(call), response->status), 1);
  report(name_of(call), model_.check(call, id, window, *response));
}

// Without an id it scans for all invocations of Task.
void RaceWorkload::query(io::World& world, const std::optional<wire::InvocationId>& id) {
  const std::string filter = id ? "id = '" + id->text() + "'" : "target_service_name = 'Task'";
  const ApiModel::Window window = model_.open();
  const auto response = request(
      world, admin_port,
      {.method = "POST",
       .target = "/query",
       .headers = {{"content-type", "application/json"}, {"accept", "application/json"}},
       .body = fmt::format(
           R"({{"query":"SELECT id, status, journal_size FROM sys_invocation_status WHERE {}"}})",
           filter)});
  if (!response) return;
  experiment_.universe().recorder.count("check.api.query", 1);
  const std::vector<wire::InvocationId> ids = id ? std::vector{*id} : timeline_.all_of("Task");
  report("query", model_.check_rows(ids, window, *response));
}

// Until the run ends, because a request that timed out may still pause an invocation.
void RaceWorkload::resume_paused(io::World& world) {
  while (sleep_for(world, milliseconds(500))) {
    for (const wire::InvocationId& id : invocations()) {
      const Nanos now = experiment_.universe().loop.now();
      if (timeline_.states_since(id, now).back().stage != Stage::paused) continue;
      call(world, ApiCall::resume, id);
    }
  }
}

// Absent if the outcome is unknown.
std::optional<Answered> RaceWorkload::request(io::World& world, std::uint16_t port, Asked asked) {
  const std::string& node = nodes_[world.random.below("race.node", nodes_.size())];
  asked.authority = fmt::format("{}:{}", node, port);
  Result<Answered> response = ask(world, asked, world.fibers.now() + race_timeout);
  if (!response || response->is_for_now()) return std::nullopt;
  return std::move(*response);
}

void RaceWorkload::report(std::string_view subject, std::string wrong) {
  if (wrong.empty()) return;
  experiment_.report(
      {.check = "api-matches-log", .subject = std::string(subject), .detail = std::move(wrong)});
}

}  // namespace perdure::sim

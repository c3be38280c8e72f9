#include "sim/perdure/workloads/scripts/bad_deployment.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "engine/io/random.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/replicas.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/cluster/serving.h"
#include "sim/perdure/fakes/handlers/stub_deployment.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr std::uint32_t calls_made = 12;
constexpr std::uint64_t attempts_allowed = 3;
constexpr std::size_t replicas_max = 4;

// What the hosts and the client share. It outlives their fibers.
struct DefectStage {
  Experiment* experiment = nullptr;
  std::uint32_t slots = 0;                               // attempts in flight, per shard
  std::uint32_t cuts = 0;                                // of the firewall
  std::map<std::string, std::vector<Instant>> requests;  // at the deployment, by invocation
  std::vector<std::string> replicas = {};                // behind the balancer
  std::map<std::string, std::uint32_t> served = {};      // calls, by replica
  std::set<std::string> connections = {}, spoiled = {};  // by their peers
  bool is_goaway_due = false;
  bool done = false;

  void report(std::string check, std::string detail) const {
    experiment->report({.check = std::move(check), .subject = "Bad", .detail = std::move(detail)});
  }
  void note(io::World& world, const io::Exchange& exchange) {
    const std::string* id = io::find_header(exchange.request().headers, "x-restate-invocation-id");
    CHECK(id != nullptr);
    requests[*id].push_back(world.fibers.now());
  }
};

bool sleep_for(io::World& world, Duration span) {
  return world.fibers.sleep_until(world.fibers.now() + span).has_value();
}

// Returns the id of the deployment.
std::string register_host(io::World& world, std::string_view host) {
  const Asked asked = {.authority = "n1:9070",
                       .method = "POST",
                       .target = "/deployments",
                       .headers = {{"content-type", "application/json"}},
                       .body = fmt::format(R"({{"uri":"http://{}:9080"}})", host)};
  while (sleep_for(world, milliseconds(200))) {
    const auto answer = ask(world, asked, world.fibers.now() + seconds(10));
    if (!answer || answer->status / 100 != 2) continue;
    const std::size_t id = answer->body.find("dp_");
    return answer->body.substr(id, answer->body.find('"', id) - id);
  }
  return "";
}

// Returns 0 if there is no response in time.
int status_of(io::World& world, std::string target, Duration timeout) {
  const Asked asked = {.authority = "n1:8080", .method = "POST", .target = std::move(target)};
  const auto answer = ask(world, asked, world.fibers.now() + timeout);
  return answer ? answer->status : 0;
}

// Makes `calls_made` calls at once, and counts the responses by status.
std::map<int, std::uint32_t> call_at_once(io::World& world, Duration timeout) {
  std::map<int, std::uint32_t> statuses;
  io::Group callers(world.fibers);
  for (std::uint32_t i = 0; i < calls_made; ++i) {
    callers.start("caller", [&] { ++statuses[status_of(world, "/Bad/call", timeout)]; });
  }
  callers.join();
  return statuses;
}

// Starts invocations without waiting for them.
void send(io::World& world, std::uint32_t count) {
  for (std::uint32_t i = 0; i < count; ++i) status_of(world, "/Bad/call/send", seconds(10));
}

void answer_at_once(io::World& /*world*/, io::Exchange& exchange) { complete_invocation(exchange); }

void answer_in_a_second(io::World& world, io::Exchange& exchange) {
  if (sleep_for(world, seconds(1))) complete_invocation(exchange);
}

StubOptions hanging(DefectStage& /*stage*/) {
  return {.service = "Bad",
          .invoke = [](io::World& world, io::Exchange&) { sleep_for(world, minutes(60)); }};
}

void check_isolation(DefectStage& stage, io::World& world) {
  register_host(world, "bad");
  register_host(world, "good");
  sleep_for(world, seconds(1));  // Every shard learns of both.
  send(world, 5 * stage.slots);
  for (std::uint32_t i = 0; i < calls_made; ++i) {
    if (status_of(world, "/Good/call", seconds(5)) == 200) continue;
    return stage.report("deployments-isolated",
                        "a call to a healthy deployment took over 5 s while another one hung");
  }
}

StubOptions rejecting(DefectStage& stage) {
  const auto invoke = [&stage](io::World& world, io::Exchange& exchange) {
    stage.note(world, exchange);
    const std::array<io::Response, 4> rejections = {{
        {.status = 415, .headers = {}},
        {.status = 500, .headers = {}},
        {.status = 429, .headers = {{"retry-after", "0"}}},
        {.status = 503, .headers = {{"retry-after", "Thu, 01 Jan 1998 00:00:00 GMT"}}},
    }};
    exchange.respond(rejections.at(world.random.below("rejection", rejections.size())), "");
  };
  return {.service = "Bad", .max_attempts = attempts_allowed, .invoke = invoke};
}

void check_attempts(DefectStage& stage, io::World& world) {
  register_host(world, "bad");
  send(world, calls_made);
  sleep_for(world, minutes(3));
  std::vector<Duration> delays;
  for (const auto& [id, times] : stage.requests) {
    if (times.size() != attempts_allowed) {
      return stage.report("attempts-bounded", fmt::format("{} had {} attempts; its policy says {}",
                                                          id, times.size(), attempts_allowed));
    }
    delays.push_back(times[1] - times[0]);
  }
  CHECK(!delays.empty());
  // Jitter spreads a delay of 10 s over 3 s. By chance, this fails once in 10^9 runs.
  if (std::ranges::max(delays) - std::ranges::min(delays) < milliseconds(300)) {
    stage.report("retries-spread", "all invocations were retried after the same delay");
  }
}

void check_deletion(DefectStage& stage, io::World& world) {
  const Asked removal = {.authority = "n1:9070",
                         .method = "DELETE",
                         .target = "/deployments/" + register_host(world, "bad") + "?force=true"};
  io::Group admin(world.fibers);
  admin.start("operator", [&] {
    if (sleep_for(world, seconds(5))) (void)ask(world, removal, io::never);
  });
  const int status = status_of(world, "/Bad/call", minutes(1));
  admin.join();
  if (status != 500) {
    stage.report("attempts-bounded", "a call outlived both its deployment and its retry policy");
  }
}

StubOptions limited(DefectStage& /*stage*/) {
  return {.service = "Bad", .limits = {.streams_per_connection = 1}, .invoke = answer_in_a_second};
}

void check_stream_limit(DefectStage& stage, io::World& world) {
  register_host(world, "bad");
  const std::uint32_t answered = call_at_once(world, minutes(1))[200];
  const auto& counters = stage.experiment->universe().recorder.counters();
  const bool refused = std::ranges::any_of(
      counters, [](const auto& counter) { return counter.first == "invoker.failures"; });
  if (answered < calls_made || refused) {
    stage.report("stream-limit-respected",
                 fmt::format("{} of {} calls succeeded, and {} attempt failed", answered,
                             calls_made, refused ? "some" : "no"));
  }
}

StubOptions behind_firewall(DefectStage& /*stage*/) {
  return {.service = "Bad",
          .max_attempts = 2,
          .retry_interval = milliseconds(100),
          .abort_timeout = seconds(2),
          .limits = {.streams_per_connection = 4},
          .invoke = answer_at_once};
}

void check_silence(DefectStage& stage, io::World& world) {
  register_host(world, "firewall");
  call_at_once(world, minutes(1));
  ++stage.cuts;
  for (std::uint32_t i = 0; i < calls_made; ++i) {
    if (status_of(world, "/Bad/call", minutes(2)) == 200) continue;
    return stage.report("silent-connections-replaced",
                        "both attempts of a call failed, though new connections work");
  }
}

std::string replica_name(std::size_t number) { return fmt::format("replica{}", number); }

StubOptions replica(DefectStage& stage, std::size_t number) {
  const auto invoke = [&stage, name = replica_name(number)](io::World& world,
                                                            io::Exchange& exchange) {
    ++stage.served[name];
    if (sleep_for(world, milliseconds(400))) complete_invocation(exchange);
  };
  return {.service = "Bad", .invoke = invoke};
}

// The last replica joins later.
void check_spread(DefectStage& stage, io::World& world) {
  const auto load_for = [&](Duration span) {
    stage.served.clear();
    for (const Instant end = world.fibers.now() + span; world.fibers.now() < end;)
      call_at_once(world, minutes(1));
  };
  const auto check = [&] {
    std::uint32_t all = 0;
    for (const auto& [name, calls] : stage.served) all += calls;
    if (all == 0) stage.report("load-spread", "no replica got a call");
    for (std::size_t i = 0; i < stage.replicas.size(); ++i) {
      const std::uint32_t calls = stage.served[replica_name(i)];
      if (4 * stage.replicas.size() * calls >= all) continue;
      stage.report("load-spread", fmt::format("{} of {} replicas got {} of {} calls",
                                              replica_name(i), stage.replicas.size(), calls, all));
    }
  };
  for (std::size_t i = 0; i + 1 < replicas_max; ++i)
    stage.replicas.push_back(replica_name(i) + ":9080");
  register_host(world, "balancer");
  load_for(seconds(25));
  check();
  stage.replicas.push_back(replica_name(replicas_max - 1) + ":9080");
  load_for(seconds(40));
  load_for(seconds(20));
  check();
}

// A spoiled connection still answers each PING.
StubOptions spoiling(DefectStage& stage) {
  const std::uint64_t way = stage.experiment->dice("defect.spoiled").below(3);
  const auto invoke = [&stage, way](io::World& world, io::Exchange& exchange) {
    stage.connections.insert(exchange.peer());
    if (!stage.spoiled.contains(exchange.peer())) return complete_invocation(exchange);
    if (way == 0) return exchange.reset();
    if (way == 1) return exchange.respond({.status = 503, .headers = {}}, "");
    sleep_for(world, minutes(60));
  };
  return {.service = "Bad", .abort_timeout = seconds(2), .invoke = invoke};
}

void check_replacement(DefectStage& stage, io::World& world) {
  register_host(world, "bad");
  for (int round = 0; round < 10; ++round) call_at_once(world, minutes(1));
  stage.spoiled = stage.connections;
  for (const Instant end = world.fibers.now() + seconds(20); world.fibers.now() < end;) {
    call_at_once(world, minutes(1));
    sleep_for(world, milliseconds(500));
  }
  if (const std::uint32_t answered = call_at_once(world, minutes(1))[200]; answered < calls_made) {
    stage.report(
        "useless-connections-replaced",
        fmt::format("{} of {} calls succeeded, 20 s after the old connections were spoiled",
                    answered, calls_made));
  }
}

// A GOAWAY takes the place of the first response.
StubOptions going_away(DefectStage& stage) {
  const auto invoke = [&stage](io::World& world, io::Exchange& exchange) {
    if (!sleep_for(world, seconds(2))) return;
    stage.is_goaway_due = stage.requests.empty();
    stage.note(world, exchange);
    complete_invocation(exchange);
  };
  return {
      .service = "Bad", .max_attempts = 2, .retry_interval = milliseconds(100), .invoke = invoke};
}

void check_goaway(DefectStage& stage, io::World& world) {
  register_host(world, "goaway");
  if (status_of(world, "/Bad/call", seconds(15)) == 200) return;
  stage.report(
      "silent-connections-replaced",
      "a call did not succeed within 15 s, after its connection sent a GOAWAY and fell silent");
}

struct Defect {
  StubOptions (*deployment)(DefectStage&);
  void (*client)(DefectStage&, io::World&);
  bool needs_spare_connections = false;
};
constexpr std::array<Defect, 8> defects = {{
    {hanging, check_isolation},
    {rejecting, check_attempts},
    {rejecting, check_deletion},
    {limited, check_stream_limit},
    {behind_firewall, check_silence},
    {limited, check_spread, true},
    {spoiling, check_replacement, true},
    {going_away, check_goaway},
}};

}  // namespace

Verdict bad_deployment(const Config& config) {
  Config calm = config;
  calm.plan.no_chance = true;
  calm.plan.framed_http = true;
  DefectStage stage;
  std::optional<Experiment> experiment(std::in_place, calm);
  stage.experiment = &*experiment;
  Universe& universe = experiment->universe();
  Dice dice = experiment->dice("defect");
  const Defect& defect =
      defects.at(experiment->setting("limit.defect", dice.below(defects.size())) % defects.size());
  universe.usual_http_limits = defect.needs_spare_connections;

  const auto shards =
      static_cast<std::uint32_t>(experiment->setting("cluster.shards", 1 + dice.below(2)));
  node::Options options = draw_node_options(*experiment);
  stage.slots = options.concurrent_invocations_max;
  Host& node = universe.add_host({.name = "n1", .shards = shards});
  Replicas replicas(universe, [&](Finding finding) { experiment->report(std::move(finding)); });
  Timeline timeline(universe, replicas);
  LeaderRules leaders(universe, timeline);
  options.witness = &replicas.witness(node);
  node.start(node_guest(node, options));
  keep_looking_inside(universe, node, &leaders);
  const auto add_helper = [&](std::string name, Factory guest) {
    universe.add_host({.name = std::move(name), .helper = true}).start(std::move(guest));
  };
  add_helper("bad", stub_deployment(defect.deployment(stage)));
  add_helper("good", stub_deployment({.service = "Good", .invoke = answer_at_once}));
  add_helper("firewall", firewall("bad:9080", stage.cuts));
  add_helper("goaway", silent_after_goaway("bad:9080", stage.is_goaway_due));
  add_helper("balancer", balancer(stage.replicas));
  for (std::size_t i = 0; i < replicas_max; ++i)
    add_helper(replica_name(i), stub_deployment(replica(stage, i)));
  add_helper("client1", on_shard_0([&](io::World& world) {
               defect.client(stage, world);
               stage.done = true;
             }));
  if (experiment->chaos({}, Duration(0))) experiment->heal(minutes(10), [&] { return stage.done; });
  Verdict verdict = experiment->verdict();
  experiment.reset();
  return verdict;
}

}  // namespace perdure::sim

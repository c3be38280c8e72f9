#include "sim/tools/service_test/external_test.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "engine/io/fibers.h"
#include "engine/wire/values.h"
#include "sim/framework/world/guests.h"
#include "sim/tools/service_test/simulated_cluster.h"
#include "sim/tools/service_test/stuck.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

Result<TestResponse> call_cluster(io::World& world, const TestRequest& request) {
  const std::string authority = request.to_admin ? "n1:9070" : "n1:8080";
  io::Request head{.method = request.method, .target = request.target, .authority = authority};
  for (const auto& [name, value] : request.headers) head.headers.push_back({name, value});
  TRY(call,
      world.http.call({.scheme = "http", .authority = authority}, std::move(head), io::never));
  if (!request.body.empty())
    (void)call->write(request.body, io::never);  // A refusal may come first.
  call->finish();
  TRY(response_head, call->response(io::never));
  TestResponse response{.head = std::move(response_head)};
  while (true) {
    TRY(piece, call->read(io::never));
    if (piece.empty()) return response;
    response.body += piece;
  }
}

std::optional<wire::InvocationId> id_of_send(const TestResponse& response) {
  const std::size_t at = response.body.find("inv_");
  if (response.head.status != 202 || at == std::string::npos) return std::nullopt;
  const auto id =
      wire::InvocationId::from_text(response.body.substr(at, response.body.find('"', at) - at));
  return id ? std::optional(*id) : std::nullopt;
}

class ExternalTest {
 public:
  ExternalTest(SimulatedCluster& cluster, TestLink& test) : cluster_(cluster), test_(test) {}
  Simulated run();

 private:
  void forward_requests(io::World& world);
  void forward(io::World& world, const TestRequest& request);
  void decide();
  bool may_skip_briefly(WallTime wake_up) const;
  void receive_while_working();
  void wait_for_closures(WallTime wake_up);
  void skip_unless_contacted(const Waits& waits, WallTime wake_up);
  void advance(WallTime wake_up);
  void wait_while_stuck(const Waits& waits);
  bool receive(TestWait wait);
  bool take(TestInput input);
  void accept(TestRequest request);
  const Invocation* last_open_call() const;
  Nanos now() const { return cluster_.universe().loop.now(); }

  SimulatedCluster& cluster_;
  TestLink& test_;
  std::deque<TestRequest> unsent_;
  std::map<std::uint64_t, bool> open_;  // by number: whether the request may wait for an invocation
  std::multimap<WallTime, std::uint64_t> advances_;  // requests, by the time that they ask for
  Nanos contact_at_ = 0;                             // when a request or a result was last due
  Nanos unblocked_at_ = 0;  // when no handler last seemed to wait for the test
  std::uint64_t steps_ = 0, steps_at_receive_ = 0, open_of_service_ = 0;
  std::uint64_t calls_ended_ = 0;
  bool has_skipped_ = false;  // since `contact_at_`
  bool has_ended_ = false;
  std::string ambiguous_skip_;  // describes the first
};

Simulated ExternalTest::run() {
  cluster_.universe()
      .add_host({.name = "test", .helper = true})
      .start(on_shard_0([this](io::World& world) { forward_requests(world); }));
  cluster_.timeline().freeze();
  if (cluster_.form()) {
    cluster_.start_faults();
    while (!has_ended_ && cluster_.tick()) decide();
    cluster_.universe().recorder.count(workload_attempts_mark, cluster_.proxy().attempts());
  }
  Simulated result = cluster_.finish();
  if (ambiguous_skip_.empty()) return result;
  result.notes["skip"] = ambiguous_skip_;
  if (auto& finding = result.verdict.finding) finding->detail += "\n" + ambiguous_skip_;
  return result;
}

void ExternalTest::forward_requests(io::World& world) {
  io::Group requests(world.fibers);
  while (world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(10))) {
    for (TestRequest& request : std::exchange(unsent_, {})) {
      requests.start("request",
                     [this, &world, request = std::move(request)] { forward(world, request); });
    }
  }
  requests.stop();
}

// The ingress waits for a new leader by itself, but the admin API may give up during a failover.
void ExternalTest::forward(io::World& world, const TestRequest& request) {
  if (request.from_service) ++open_of_service_;
  Result<TestResponse> response = call_cluster(world, request);
  while (request.to_admin && (!response || response->head.status >= 500) &&
         !cluster_.has_settled() &&
         world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(200))) {
    response = call_cluster(world, request);
  }
  if (const auto id = response ? id_of_send(*response) : std::nullopt)
    cluster_.proxy().note_send(*id);
  open_.erase(request.number);
  if (request.from_service) --open_of_service_;
  test_.respond(request.number, response ? std::move(*response)
                                         : TestResponse{{.status = 502}, response.error().detail});
}

void ExternalTest::decide() {
  constexpr Nanos transit_max = 2 * second;  // of a request or a result, once faults have settled
  const Waits waits(cluster_.invocations(), cluster_.proxy());
  if (cluster_.proxy().over_limit()) return report_step_limit(cluster_, waits, last_open_call());
  if (const auto ended = cluster_.invocations().client_calls_ended(); ended != calls_ended_) {
    calls_ended_ = ended;
    contact_at_ = now();
    has_skipped_ = false;
  }
  const bool awaits_results =
      std::ranges::all_of(open_, [](const auto& each) { return each.second; }) &&
      now() - contact_at_ > transit_max && cluster_.has_settled();
  const WallTime wake_up = std::min(cluster_.next_wake_up(waits), cluster_.next_tick());
  const bool is_idle = cluster_.is_idle(waits) && wake_up > cluster_.timeline().now() &&
                       (open_.empty() || awaits_results);
  if (!is_idle) {
    if (may_skip_briefly(wake_up)) cluster_.skip_to(wake_up);
    receive_while_working();
  } else if (cluster_.proxy().has_slow_closures()) {
    wait_for_closures(wake_up);
  } else if (!advances_.empty()) {
    advance(wake_up);
  } else if (open_.empty()) {
    receive(TestWait::unlimited);
  } else if (cluster_.workload().manual_time || wake_up > cluster_.end_of_time()) {
    wait_while_stuck(waits);
  } else {
    skip_unless_contacted(waits, wake_up);
  }
}

// A test that waits for no result has its next request held back until the closures return or seem
// to hang. That request then sees the effects of a one-way call, however slow the machine is.
void ExternalTest::wait_for_closures(WallTime wake_up) {
  Proxy& proxy = cluster_.proxy();
  const bool hang = proxy.all_closures_hang();
  if (hang && !advances_.empty()) return advance(wake_up);
  if (receive(hang || open_.size() > open_of_service_ ? TestWait::none : TestWait::only_service))
    return;
  if (cluster_.workload().manual_time || open_.empty() || !advances_.empty()) {
    proxy.waive_closure_time();
    return proxy.wait_for_closures(false);
  }
  const std::chrono::milliseconds next_timer = wake_up - cluster_.timeline().now();
  const std::chrono::milliseconds passes = std::min(proxy.closure_time_due(), next_timer);
  proxy.count_closure_time(passes);
  if (passes == next_timer) return cluster_.skip_to(wake_up);
  cluster_.pass_time(passes);
  proxy.wait_for_closures(true);
}

void ExternalTest::skip_unless_contacted(const Waits& waits, WallTime wake_up) {
  const std::vector<Waits::OutsideWait> outside = waits.outside_waits();
  Skip skip{.length = wake_up - cluster_.timeline().now(), .is_first = !has_skipped_};
  for (const Waits::OutsideWait& each : outside) skip.outside_waits.push_back(each.key);
  steps_at_receive_ = cluster_.proxy().attempts();
  if (take(test_.receive_before(skip))) return;
  if (!outside.empty() && skip.length > outside_wait_max && ambiguous_skip_.empty()) {
    ambiguous_skip_ = fmt::format(
        "Time skipped {} while {} waited for {}, which nothing completed within {} s of real time. "
        "Use manual time, so that the test decides which comes first.",
        time_text(skip.length), outside.front().waiter->name(), outside.front().what,
        std::chrono::duration<double>(outside_wait_max).count());
  }
  has_skipped_ = true;
  cluster_.skip_to(wake_up);
}

// The test waits for the handlers, unless one of them seems to wait for it or never to end.
void ExternalTest::receive_while_working() {
  const Proxy& proxy = cluster_.proxy();
  const bool has_stepped = std::exchange(steps_, proxy.attempts()) != proxy.attempts();
  if (has_stepped || !proxy.has_busy_attempts() || open_of_service_ > 0) unblocked_at_ = now();
  if (now() - unblocked_at_ > nanos(blocked_after) || cluster_.quiet_for() > 120 * second ||
      steps_ - steps_at_receive_ > cluster_.workload().steps_max / 2) {
    receive(TestWait::none);
  } else if (proxy.has_busy_attempts()) {
    receive(TestWait::only_service);
  }
}

// Otherwise no timer would ever fire while a streaming attempt is open.
bool ExternalTest::may_skip_briefly(WallTime wake_up) const {
  const Proxy& proxy = cluster_.proxy();
  return !cluster_.workload().manual_time && !open_.empty() && advances_.empty() &&
         proxy.has_open_attempts() && proxy.all_attempts_wait(open_of_service_ > 0) &&
         cluster_.quiet_for() > 200 * millisecond &&
         wake_up < cluster_.timeline().now() + std::chrono::seconds(1) && cluster_.has_settled();
}

void ExternalTest::advance(WallTime wake_up) {
  if (const WallTime goal = advances_.begin()->first; goal > cluster_.timeline().now()) {
    return cluster_.skip_to(std::min(wake_up, goal));
  }
  while (!advances_.empty() && advances_.begin()->first <= cluster_.timeline().now()) {
    test_.respond(advances_.extract(advances_.begin()).mapped(), {.head = {.status = 204}});
  }
  has_skipped_ = false;
}

// Only the test can still complete an awakeable, or cancel a member of a cycle.
void ExternalTest::wait_while_stuck(const Waits& waits) {
  const bool has_cycle = !waits.find_cycle().empty();
  if (receive(has_cycle ? TestWait::before_deadlock : TestWait::before_timeout)) return;
  if (report_unfinished(cluster_, waits, last_open_call())) return;
  cluster_.timeline().report({.check = "never-finishes",
                              .subject = "request",
                              .detail = "a request of the test waits, but no invocation is left"});
}

// False: the test has sent nothing.
bool ExternalTest::receive(TestWait wait) {
  if (wait != TestWait::only_service) steps_at_receive_ = cluster_.proxy().attempts();
  return take(test_.receive(wait));
}

bool ExternalTest::take(TestInput input) {
  if (input.empty()) return false;
  cluster_.note_progress();
  contact_at_ = now();
  has_skipped_ = false;
  for (TestRequest& request : input.requests) accept(std::move(request));
  for (const std::uint64_t number : input.abandoned) open_.erase(number);
  has_ended_ = input.has_ended;
  if (!input.failure.empty()) {
    cluster_.timeline().report(
        {.check = "test-failed", .subject = "test", .detail = printable(input.failure, 600)});
  }
  return true;
}

void ExternalTest::accept(TestRequest request) {
  Timeline& timeline = cluster_.timeline();
  timeline.add(
      EventKind::step, nullptr,
      printable(fmt::format("the {} sends {} {} {}", request.from_service ? "service" : "test",
                            request.method, request.target, request.body),
                120));
  if (request.to_admin && request.method == "GET" && request.target == "/simulation/time") {
    return test_.respond(
        request.number,
        {{.status = 200}, std::to_string(cluster_.service_time().time_since_epoch().count())});
  }
  if (!request.to_admin || request.method != "POST" || request.target != "/simulation/advance") {
    open_[request.number] = !request.to_admin;
    unsent_.push_back(std::move(request));
    return;
  }
  const auto span = wire::duration_value(request.body);
  if (span && timeline.now() + *span <= cluster_.end_of_time()) {
    advances_.emplace(timeline.now() + *span, request.number);
    return;
  }
  test_.respond(request.number,
                {{.status = 400},
                 fmt::format("cannot advance by '{}': {}", printable(request.body, 60),
                             span ? "a run lasts at most 100 years" : span.error().detail)});
}

const Invocation* ExternalTest::last_open_call() const {
  const Invocation* last = nullptr;
  for (const auto& [number, invocation] : cluster_.invocations().unfinished()) {
    if (invocation->from_client || last == nullptr) last = invocation;
  }
  return last;
}

}  // namespace

Simulated simulate_external(const Services& services, const Workload& workload,
                            const Plan& schedule, Responses& responses, TestLink& test,
                            trace::Story* trace) {
  const Config config{
      .seed = schedule.seed.value(), .story = trace, .plan = schedule, .keep_plan = true};
  SimulatedCluster cluster(services, workload, config, responses);
  return ExternalTest(cluster, test).run();
}

}  // namespace perdure::sim::service_test

#include "sim/perdure/contract/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/wire/ids.h"
#include "engine/wire/time_text.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule is_served = {"cluster.md#when-a-node-fails", "A ready node serves every request."};
constexpr Rule is_described = {"http_api.md", "GET /openapi describes every admin route."};
constexpr Rule is_accepted = {"http_api.md", "A valid request succeeds."};

constexpr Duration response_timeout = std::chrono::seconds(10);
constexpr Ms poll_pause(50);
constexpr Ms drift_max(10);  // between two steady clocks, over the longest interval of a case
constexpr int drift_ppm_max = 500;

Result<Response> exchange_with(io::World& world, const io::HttpTarget& target, io::Request head,
                               const std::string& body) {
  const Instant deadline = world.fibers.now() + response_timeout;
  auto call = world.http.call(target, head, deadline);
  // All connections of this client are in use.
  while (!call && call.error().code == Code::retry_later && world.fibers.now() < deadline) {
    TRY_VOID(world.fibers.sleep_until(world.fibers.now() + Ms(1)));
    call = world.http.call(target, head, deadline);
  }
  if (!call) return std::unexpected(call.error());
  if (!body.empty()) (void)(*call)->write(body, deadline);  // An early response still counts.
  (*call)->finish();
  Result<io::Response> answered = (*call)->response(deadline);
  if (!answered && answered.error().code == Code::retry_later)  // The stream was refused unread.
    return exchange_with(world, target, std::move(head), body);
  if (!answered) return std::unexpected(answered.error());
  Response response = {.status = answered->status, .headers = std::move(answered->headers)};
  while (true) {
    TRY(more, (*call)->read(deadline));
    if (more.empty()) break;
    response.body += more;
  }
  response.json = Json::parse(response.body, nullptr, /*allow_exceptions=*/false);
  if (response.json.is_discarded()) response.json = nullptr;
  return response;
}

std::string summary_of(const Response& response) {
  return fmt::format("status {} '{}'", response.status, response.body.substr(0, 600));
}

}  // namespace

Session::Session(const Surroundings& around, std::string unique_name, bool calm)
    : name(std::move(unique_name)),
      is_calm(calm),
      around_(around),
      dice_(around.universe.dice("contract.case", hash64(name))) {}

void Session::run(Case body, const Surroundings& around, const std::string& name, bool is_calm) {
  Session session(around, name, is_calm);
  try {
    body(session);
    around.universe.recorder.count(is_calm ? "contract.calm_cases" : "contract.cases_in_faults", 1);
  } catch (const Over&) {
    around.universe.recorder.count("contract.cases_given_up", 1);
  } catch (const Json::exception& error) {
    session.report(is_described, error.what());
  }
  for (Deployment* deployment : session.deployments_) around.endpoint.automate(*deployment);
}

// --- time ---

WallTime Session::wall() const { return around_.world.clock.wall(); }

Ms Session::clock_skew() const {
  return Ms(2 + around_.universe.loop.now() / millisecond * drift_ppm_max / 1'000'000);
}

void Session::sleep_until(Instant time) {
  if (!around_.world.fibers.sleep_until(time)) throw Over();
}

// --- requests ---

Response Session::request(const std::string& authority, const std::string& request,
                          std::string body, io::Headers headers) {
  const std::size_t space = request.find(' ');
  const std::string shown = fmt::format("{} {}", request, body.substr(0, 600));
  Result<Response> response = exchange_with(
      around_.world,
      {.scheme = "http", .authority = authority, .version = some_version(around_.world)},
      {.method = request.substr(0, space),
       .target = request.substr(space + 1),
       .authority = authority,
       .headers = std::move(headers)},
      body);
  last_request_ = shown;
  const std::string summary = response ? summary_of(*response) : response.error().detail;
  around_.world.trace.event(io::Level::debug, "contract.response",
                            {{"case", name}, {"request", shown}, {"response", summary}});
  // The failure of an invocation may have any status.
  const bool is_known = response && ((response->status < 500 && response->status != 429) ||
                                     response->status == 501 || request == "GET /cluster/safe" ||
                                     response->body.contains(R"("source":"invocation")"));
  if (!is_known && !is_calm) throw Over();
  expect(is_served, is_known, summary);
  return std::move(*response);
}

Response Session::admin(const std::string& request, const Json& body, io::Headers headers) {
  headers.push_back({"content-type", "application/json"});
  headers.push_back({"accept", "application/json"});
  Response response = this->request(any_node() + ":9070", request,
                                    body.is_null() ? "" : body.dump(), std::move(headers));
  if (around_.document == nullptr) return response;
  around_.document->note_request(request, body);
  const std::string wrong =
      around_.document->check_response(request, response.status, response.json);
  expect(is_described, wrong.empty(), wrong + ": " + summary_of(response));
  return response;
}

Json Session::admin_ok(const std::string& request, const Json& body) {
  Response response = admin(request, body);
  expect(is_accepted, response.status / 100 == 2, summary_of(response));
  return std::move(response.json);
}

std::vector<Response> Session::admin_at_once(const std::string& request,
                                             const std::vector<Json>& bodies) {
  std::vector<Response> responses(bodies.size());
  bool is_over = false;
  io::Group senders(around_.world.fibers);
  for (std::size_t i = 0; i < bodies.size(); ++i) {
    const auto send_one = [&, i] {
      try {
        responses[i] = admin(request, bodies[i]);
      } catch (const Over&) {
        is_over = true;
      }
    };
    senders.start("contract.request", send_one, io::Stack::large);
  }
  senders.join();
  if (is_over) throw Over();
  return responses;
}

Response Session::ingress(const std::string& request, const std::string& body,
                          io::Headers headers) {
  if (!body.empty()) headers.push_back({"content-type", "application/json"});
  return this->request(any_node() + ":8080", request, body, std::move(headers));
}

Response Session::node_port(const std::string& request, const std::string& node) {
  return this->request(node + ":5122", request, "", {});
}

Json Session::rows(const std::string& sql) {
  return admin_ok("POST /query", {{"query", sql}}).at("rows");
}

Json Session::invocation(const std::string& id, const std::string& columns) {
  const Json found =
      rows(fmt::format("SELECT {} FROM sys_invocation WHERE id = '{}'", columns, id));
  return found.empty() ? Json::object() : found.front();
}

std::string Session::send(const std::string& target, const std::string& input,
                          const std::string& scope, io::Headers headers) {
  const std::string prefix = scope.empty() ? "" : "/scope/" + scope;
  const Response response =
      ingress(fmt::format("POST /restate{}/send/{}", prefix, target), input, std::move(headers));
  expect_status(is_accepted, response, 202);
  return response.json.at("invocationId");
}

void Session::resolve_awakeable(const std::string& id) {
  const wire::AwakeableId awakeable = {wire::InvocationId::from_text(id).value(),
                                       wire::first_awakeable_signal};
  expect_status(is_accepted,
                ingress("POST /restate/awakeables/" + awakeable.text() + "/resolve", "1"), 202);
}

std::uint64_t Session::counter(const std::string& series) const {
  const Recorder::Marks& counters = around_.universe.recorder.counters();
  return counters.contains(series) ? counters.at(series) : 0;
}

// --- deployments ---

Deployment& Session::describe(Json services, std::uint32_t protocol_version) {
  return *deployments_.emplace_back(
      &around_.endpoint.add(fmt::format("{}-{}", name, deployments_.size() + 1),
                            {{"protocolMode", "BIDI_STREAM"},
                             {"minProtocolVersion", 5},
                             {"maxProtocolVersion", protocol_version},
                             {"services", std::move(services)}}));
}

Deployment& Session::deploy(Json services, std::uint32_t protocol_version) {
  Deployment& deployment = describe(std::move(services), protocol_version);
  const Response response = admin("POST /deployments", {{"uri", deployment.uri()}});
  if (!is_calm && response.status / 100 != 2) throw Over();  // A fault has hit the discovery.
  expect(is_accepted, response.status / 100 == 2, summary_of(response));
  deployment.id = response.json.at("id");
  return deployment;
}

bool Session::wait_for(const std::function<bool()>& holds, Instant deadline) {
  while (!holds()) {
    const Result<void> woken = around_.endpoint.changed().wait(deadline);
    if (!woken && woken.error().code == Code::cancelled) throw Over();
    if (!woken) return holds();
  }
  return true;
}

AttemptPtr Session::next_attempt(std::string_view handler, Instant deadline) {
  AttemptPtr oldest;
  const auto has_arrived = [&] {
    for (const Deployment* deployment : deployments_) {
      for (const AttemptPtr& each : deployment->attempts) {
        if (each->handler != handler || returned_.contains(each.get())) continue;
        if (!oldest || each->arrived < oldest->arrived) oldest = each;
      }
    }
    return oldest != nullptr;
  };
  if (wait_for(has_arrived, deadline)) returned_.insert(oldest.get());
  return oldest;
}

AttemptPtr Session::expect_attempt(const Rule& rule, std::string_view handler, Instant earliest,
                                   Instant latest) {
  AttemptPtr attempt = next_attempt(handler, latest + 4 * lateness_max);
  expect(rule, attempt != nullptr, fmt::format("no attempt of '{}' has come", handler));
  expect_time(rule, attempt->arrived, earliest, latest);
  return attempt;
}

void Session::expect_no_attempt(const Rule& rule, std::string_view handler, Duration span) {
  const AttemptPtr attempt = next_attempt(handler, now() + span);
  expect(rule, attempt == nullptr, attempt ? "an attempt of " + attempt->id() + " has come" : "");
}

// --- promises ---

void Session::report(const Rule& rule, const std::string& observed) {
  around_.universe.loop.report(
      {.check = "contract",
       .subject = std::string(rule.page),
       .detail = fmt::format("{} But in {}: {}\nits last request: {}", rule.promise, name, observed,
                             last_request_)});
}

void Session::expect(const Rule& rule, bool holds, const std::string& observed) {
  if (holds) return;
  report(rule, observed);
  throw Over();
}

void Session::expect_equal(const Rule& rule, const Json& observed, const Json& promised) {
  if (observed == promised) return;
  if (observed.is_object() && promised.is_object()) {
    for (const auto& [key, value] : promised.items()) {
      const Json member = observed.value(key, Json());
      expect(rule, member == value,
             fmt::format("'{}' is {} instead of {}", key, member.dump(), value.dump()));
    }
  }
  expect(rule, false, observed.dump() + " instead of " + promised.dump());
}

void Session::expect_members(const Rule& rule, const Json& observed, const Json& promised) {
  for (const auto& [key, value] : promised.items()) {
    if (observed.is_object() && observed.value(key, Json()) == value) continue;
    expect(rule, false, fmt::format("'{}' is not {} in {}", key, value.dump(), observed.dump()));
  }
}

void Session::expect_status(const Rule& rule, const Response& response, int status) {
  expect(rule, response.status == status,
         fmt::format("{} instead of status {}", summary_of(response), status));
}

void Session::expect_time(const Rule& rule, Instant observed, Instant earliest, Instant latest) {
  expect(rule, observed + drift_max >= earliest,
         fmt::format("it was {} ms early", (earliest - observed) / Ms(1)));
  expect(rule, observed <= latest + lateness_max,
         fmt::format("it was {} ms late", (observed - latest) / Ms(1)));
}

void Session::eventually(const Rule& rule, const std::function<Json()>& observe,
                         const Json& promised, Duration within) {
  const Instant deadline = now() + within;
  for (Ms pause = poll_pause / 8;; pause = std::min(2 * pause, 4 * poll_pause)) {
    const bool is_last_try = now() >= deadline;
    const Json observed = observe();
    if (observed == promised || is_last_try) return expect_equal(rule, observed, promised);
    sleep(pause);
  }
}

// --- values ---

Json service_of(const std::string& name, const std::string& type, Json handlers) {
  return {{"name", name},
          {"ty", type},
          {"handlers", std::move(handlers)},
          {"inactivityTimeout", 60'000},
          {"abortTimeout", 60'000}};
}

Json handler_of(const std::string& name, const std::string& type) {
  Json handler = {{"name", name}};
  if (!type.empty()) handler["ty"] = type;
  return handler;
}

std::string text_of(Ms span) { return fmt::format("{}ms", span.count()); }

Json ms_of(const Json& text) {
  const auto span = wire::duration_from_text(text.is_string() ? text.get<std::string>() : "");
  return span ? Json(span->count()) : Json();
}

Json item_with(const Json& list, const std::string& key, const Json& value) {
  for (const Json& item : list) {
    if (item.value(key, Json()) == value) return item;
  }
  return nullptr;
}

}  // namespace perdure::sim::contract

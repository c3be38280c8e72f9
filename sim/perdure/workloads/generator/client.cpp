#include "sim/perdure/workloads/generator/client.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>

#include "engine/base/bytes.h"
#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "engine/wire/queue_id.h"
#include "engine/wire/scope.h"
#include "sim/perdure/workloads/generator/program.h"
#include "sim/perdure/workloads/generator/teams.h"

namespace perdure::sim::generator {
namespace {

constexpr std::uint16_t ingress_port = 8080, admin_port = 9070;
constexpr Duration request_timeout = std::chrono::seconds(8);
constexpr Duration retry_pause = std::chrono::milliseconds(300);
constexpr int idempotent_tries = 3;
constexpr std::size_t results_read_back = 8, jobs_listed = 20;
constexpr int follower_read_tries = 100;

Asked request_of(const Operation& operation, std::string input) {
  const text::Target& target = operation.target();
  Asked request = {.method = "POST",
                   .target = "/restate",
                   .headers = {{"content-type", "text/plain"}},
                   .body = std::move(input)};
  if (!target.scope().empty()) request.target += "/scope/" + target.scope();
  request.target += (operation.kind() == Operation::SEND ? "/send/" : "/call/") + target.service();
  if (!target.key().empty()) request.target += "/" + target.key();
  request.target += "/" + target.handler();
  if (operation.delay_ms() > 0) request.target += fmt::format("?delay={}ms", operation.delay_ms());
  if (!target.limit_key().empty())
    request.headers.push_back({"x-restate-limit-key", target.limit_key()});
  if (!target.idempotency_key().empty()) {
    request.headers.push_back({"idempotency-key", target.idempotency_key()});
  }
  if (!target.label().empty()) request.headers.push_back({"x-perdure-label", target.label()});
  return request;
}

std::string unexpected(std::string_view request, const Answered& response) {
  return fmt::format("{} returned {} '{}'", request, response.status, response.body.substr(0, 300));
}

std::string query_body(const std::string& sql) { return nlohmann::json({{"query", sql}}).dump(); }

std::string team_of(const Operation& operation) {
  return operation.as_team() ? operation.target().service() : "";
}

// A team's token must select the same rows as the condition.
std::string condition_on(std::string_view column, const std::string& service, bool as_team) {
  return as_team ? "true" : fmt::format("{} = '{}'", column, service);
}

}  // namespace

Client::Client(io::World& world, const SimulatedCluster& cluster, Audit& audit,
               const LimitHistory& schemas, Broker& broker)
    : world_(world),
      cluster_(cluster),
      universe_(cluster.experiment.universe()),
      audit_(audit),
      schemas_(schemas),
      broker_(broker),
      api_(universe_, cluster.timeline, cluster.fleet.names()) {}

void Client::perform(const Operation& operation) {
  switch (operation.kind()) {
    case Operation::CALL:
    case Operation::SEND: invoke(operation); break;
    case Operation::PRODUCE: produce(operation); break;
    case Operation::REBALANCE:
      broker_.rebalance(std::chrono::milliseconds(operation.delay_ms()));
      break;
    case Operation::ADMIN: administer(operation); break;
    case Operation::JOB: start_job(operation); break;
    case Operation::QUERY_INVOCATIONS:
      query_invocations(operation.target().service(), operation.as_team());
      break;
    case Operation::QUERY_STATE:
      query_state(operation.target().service(), operation.target().key(), operation.as_team());
      break;
    case Operation::RESUME_ALL: resume_all(); break;
    default:
      if (const std::optional<Id> id = pick(operation)) act_on(*id, operation);
  }
}

// --- starting invocations ---

void Client::invoke(const Operation& operation) {
  const Asked request = request_of(operation, audit_.add_request(operation));
  const bool may_retry = !operation.target().idempotency_key().empty();
  for (int tries = may_retry ? idempotent_tries : 1; tries > 0; --tries) {
    const ApiModel::Window window = api_.open();
    if (const auto response = send(ingress_port, request)) {
      return report("invoke", check_invoke(operation, request.body, window, *response));
    }
    if (!sleep(retry_pause)) return;
  }
}

std::string Client::check_invoke(const Operation& operation, const std::string& input,
                                 ApiModel::Window window, const Answered& response) {
  const auto wrong_unless = [&](bool is_right) {
    return is_right ? "" : unexpected(operation.ShortDebugString(), response);
  };
  const text::Target& target = operation.target();
  const DeclaredHandler declared = audit_.handler_of(target);
  if (response.status == 409 && response.body.contains("already invoked")) {
    const Id run = wire::workflow_id(target.service(), target.key(), target.scope());
    return declared.is_workflow_run() ? api_.check_send(run, window, response)
                                      : wrong_unless(false);
  }
  const Result<Id> id = Id::from_text(response.invocation);
  if (!id || needs_upgrade(response)) {
    const bool schema_lags = response.body.contains("make sure to register");
    return wrong_unless(schema_lags || needs_upgrade(response));
  }
  universe_.recorder.count("generated.requests_answered", 1);
  if (operation.kind() == Operation::SEND) {
    return response.status == 202 ? api_.check_send(*id, window, response) : wrong_unless(false);
  }
  if (declared.handler.reads().empty() || !target.idempotency_key().empty() ||
      !target.scope().empty() || audit_.has_arrived(input)) {
    return api_.check(ApiCall::attach, *id, window, response);
  }
  ++follower_reads_;
  universe_.recorder.count("generated.follower_reads", 1);
  return wrong_unless(response.status == terminal_error_status
                          ? response.body.contains(id->text())
                          : response.body == payload(id->text(), declared.handler.result_bytes()));
}

void Client::produce(const Operation& operation) {
  const text::Target& target = operation.target();
  io::KafkaRecord record = {.key = target.key(),
                            .value = audit_.add_request(operation),
                            .headers = {{"x-restate-scope", target.scope()},
                                        {"x-restate-limit-key", target.limit_key()}}};
  const std::uint64_t hash = hash64(target.key().empty() ? record.value : target.key());
  broker_.append(static_cast<std::int32_t>(hash % broker_.partitions().size()), std::move(record));
}

// --- operating ---

// The request may find its subject gone or in another state, but must be understood.
std::optional<std::string> Client::configure(const std::string& request, const std::string& body,
                                             const std::string& team) {
  const auto response = admin(request, body, team);
  if (!response || response->status == 404 || response->status == 409) return std::nullopt;
  if (response->status / 100 == 2) return response->body;
  if (!needs_upgrade(*response)) report("admin", unexpected(request + " " + body, *response));
  return std::nullopt;
}

void Client::administer(const Operation& operation) {
  constexpr std::string_view placeholder = "{v2}";
  std::string request = operation.request();
  if (const std::size_t at = request.find(placeholder); at != std::string::npos) {
    const auto is_second = [](const wire::Deployment& each) {
      return each.uri.starts_with(second_deployment_uri);
    };
    const auto found = std::ranges::find_if(schema().deployments, is_second);
    if (found == schema().deployments.end()) return;
    request.replace(at, placeholder.size(), found->id.text());
  }
  configure(request, operation.body());
}

void Client::start_job(const Operation& operation) {
  jobs_.push_back(&operation);
  if (operation.request() == "pause") audit_.add_pause(operation.target().service());
  const std::string& service = operation.target().service();
  nlohmann::json request = {
      {"action", operation.request()},
      {"filter", condition_on("target_service_name", service, operation.as_team())},
      {"dry_run", true}};
  if (operation.rate() > 0) request["rate"] = operation.rate();
  if (operation.request() == "retry") {
    audit_.repairs().asking(service, operation.from());
    request.update({{"deployment", "keep"}, {"force", operation.force()}});
    if (operation.from() > 0) request["from"] = std::to_string(operation.from());
  }
  if (operation.delay_ms() > 0) configure("POST /jobs", request.dump(), team_of(operation));
  request.erase("dry_run");
  const auto created = configure("POST /jobs", request.dump(), team_of(operation));
  if (!created) return;
  const std::string path =
      "/jobs/" + job_ids_.emplace_back(nlohmann::json::parse(*created).at("id").get<std::string>());
  job_services_[job_ids_.back()] = service;
  if (operation.delay_ms() == 0 || !sleep(std::chrono::milliseconds(operation.delay_ms()))) return;
  const auto stopped = configure("DELETE " + path) ? configure("GET " + path) : std::nullopt;
  if (!stopped) return;
  if (nlohmann::json::parse(*stopped).at("state") == "running")
    report("job", "after it was stopped, a job is " + *stopped);
  check_job_counts(*stopped);
}

void Client::check_job_counts(const std::string& job) {
  const auto counts = nlohmann::json::parse(job);
  const auto service = job_services_.find(counts.at("id"));
  if (service == job_services_.end()) return;
  const auto is_of_service = [&](const Id& id) {
    return audit_.target_of(id).service == service->second;
  };
  if (std::max(counts.at("succeeded"), counts.at("matched")) >
      std::ranges::count_if(audit_.created(), is_of_service))
    report("job", "it has more invocations than " + service->second + " ever had: " + job);
}

bool Client::are_jobs_done() {
  if (job_ids_.empty()) return true;
  const auto list = configure("GET /jobs");
  if (!list) return false;
  // The harness's own jobs may have displaced some.
  const bool has_other_jobs = list->contains("LIKE 'fill%'");
  const bool is_full = nlohmann::json::parse(*list).at("jobs").size() >= jobs_listed;
  for (const std::string& id : job_ids_) {
    if (jobs_.size() <= jobs_listed && !(is_full && has_other_jobs) && !list->contains(id))
      report("job", id + " is not in " + *list);
  }
  const auto listed = nlohmann::json::parse(*list);
  for (const nlohmann::json& job : listed.at("jobs")) check_job_counts(job.dump());
  if (list->contains(R"("state":"failed")")) report("job", "one has failed: " + *list);
  return !list->contains(R"("state":"running")");
}

void Client::purge_all(const std::string& service) {
  const auto retained = [&] {
    WallTime latest;
    for (Host* node : cluster_.fleet.hosts())
      latest = std::max(latest, node->clocks().wall(universe_.loop.now()));
    std::set<std::pair<Id, Lsn>> found;
    for (const reference::State* state : std::views::values(audit_.partitions())) {
      for (const auto& [id, each] : state->retained) {
        if (each.invocation.target().service == service && each.until > latest)
          found.emplace(id, each.invocation.born);
      }
    }
    return found;
  };
  const auto before = retained();
  Operation& job = own_operations_.emplace_back();
  job.set_request("purge");
  job.mutable_target()->set_service(service);
  for (const std::size_t started = job_ids_.size();
       job_ids_.size() == started || !are_jobs_done();) {
    if (job_ids_.size() == started) start_job(job);
    if (!sleep(retry_pause)) return;
  }
  // A partition refuses a request time that is far from its own, and the job then says so.
  const auto ended = configure("GET /jobs/" + job_ids_.back());
  const bool has_failures = !ended || nlohmann::json::parse(*ended).at("failed") > 0;
  const auto has_stepped = [](Host* node) { return node->clocks().stepped(); };
  if (has_failures && std::ranges::any_of(cluster_.fleet.hosts(), has_stepped)) return;
  for (const auto& left : retained()) {
    if (before.contains(left))
      report("job", "a job that purges all has left out " + left.first.text());
  }
}

std::optional<Client::Id> Client::pick(const Operation& operation) const {
  std::optional<Id> picked;
  std::uint32_t newer = 0;
  for (const Id& id : std::views::reverse(audit_.created())) {
    if (operation.unfinished() && audit_.find_unfinished(id) == nullptr) continue;
    if (operation.kind() == Operation::RETRY && !audit_.repairs().has_failed(id)) continue;
    picked = id;
    if (newer++ == operation.pick()) break;
  }
  return picked;
}

void Client::act_on(const Id& id, const Operation& operation) {
  if (operation.kind() == Operation::INVOCATION) {
    call_api(api_call_named(operation.request()).value(), id, team_of(operation));
  } else if (operation.kind() == Operation::RESTART) {
    // The default is the latest deployment, which cannot replay the steps of another.
    const auto response =
        admin(fmt::format("PATCH /invocations/{}/restart-as-new?from={}{}", id.text(),
                          operation.from(), operation.from() > 0 ? "&deployment=keep" : ""));
    if (response && response->status == 200) universe_.recorder.count("generated.restarts", 1);
  } else if (operation.kind() == Operation::RETRY) {
    retry(id, operation);
  } else if (operation.kind() == Operation::RESOLVE) {
    const std::string path =
        fmt::format("/restate/awakeables/{}/resolve",
                    wire::AwakeableId{id, wire::first_awakeable_signal}.text());
    const auto response =
        send(ingress_port, {.method = "POST", .target = path, .body = "resolved"});
    if (response && response->status != 202) report("resolve", unexpected(path, *response));
  } else {
    configure("POST /vqueues/" + wire::queue_id(id, audit_.target_of(id)) + "/pause");
  }
}

void Client::retry(const Id& id, const Operation& operation) {
  const std::string from = operation.from() > 0 ? std::to_string(operation.from()) : "failed";
  const std::string request =
      fmt::format("PATCH /invocations/{}/retry?deployment=keep&from={}&force={}", id.text(), from,
                  operation.force());
  audit_.repairs().asking(id.text(), operation.from());
  const ApiModel::Window window = api_.open();
  const auto response = admin(request);
  if (!response || needs_upgrade(*response)) return;
  const int status = response->status;
  const bool is_refused =
      status == 404 || status == 409 || status == 410 || (status == 400 && operation.from() > 0);
  if (status == 200 ? !audit_.repairs().was_retried_since(id, window.from) : !is_refused)
    report("retry", unexpected(request, *response));
  // An operator follows the advice to retry the caller.
  const std::size_t advice = response->body.find("Retry inv_");
  if (advice == std::string::npos) return;
  const std::size_t at = advice + std::string_view("Retry ").size();
  retry(Id::from_text(response->body.substr(at, id.text().size())).value(), operation);
}

std::optional<Answered> Client::send_api_call(ApiCall call, const Id& id, const std::string& team) {
  if (call != ApiCall::output && call != ApiCall::attach && call != ApiCall::status)
    return admin(fmt::format("PATCH /invocations/{}/{}", id.text(), name_of(call)), "", team);
  return send(ingress_port,
              {.method = "GET", .target = fmt::format("/restate/{}/{}", name_of(call), id.text())},
              team);
}

bool Client::call_api(ApiCall call, const Id& id, const std::string& team) {
  if (!team.empty() && team != audit_.target_of(id).service) {
    const auto refused = send_api_call(call, id, team);
    if (refused && refused->status != 404)
      report("team", unexpected("a request of " + team, *refused));
    return refused.has_value();
  }
  const ApiModel::Window window = api_.open();
  api_.sending(call, id);
  if (call == ApiCall::pause) audit_.add_pause(id.text());
  const auto response = send_api_call(call, id, team);
  if (!response) return false;
  // Each job may act once on each generation of the invocations of its service.
  for (const Operation* job : jobs_) {
    if (job->target().service() != audit_.target_of(id).service || job->request() == "retry")
      continue;
    const auto generations = std::ranges::count(audit_.created(), id);
    for (int& counted = job_actions_[{job, id}]; counted < generations; ++counted) {
      api_.sending(api_call_named(job->request()).value(), id);
    }
  }
  report(name_of(call), api_.check(call, id, window, *response));
  return true;
}

void Client::resume_all() {
  const wire::FlowRules rules = schema().flow;
  for (const std::string& queue : rules.paused_queues)
    configure("POST /vqueues/" + queue + "/resume");
  for (const wire::ClusterLimit& limit : rules.cluster_limits) {
    if (limit.is_paused) configure("POST /services/" + limit.subject + "/resume");
  }
  for (const Id& id : std::vector(audit_.created())) {
    const reference::Invocation* invocation = audit_.find_unfinished(id);
    if (invocation == nullptr || invocation->status != reference::Status::paused) continue;
    call_api(ApiCall::resume, id);
  }
}

// --- reading ---

bool Client::query_invocations(const std::string& service, bool as_team) {
  // A query with an order and a limit reads the index instead of all rows.
  constexpr std::array orders = {"", " ORDER BY created_at LIMIT 100000",
                                 " ORDER BY modified_at DESC, id LIMIT 100000"};
  const char* const order = orders.at(world_.random.below("generated.order", orders.size()));
  const ApiModel::Window window = api_.open();
  const auto response =
      admin("POST /query",
            query_body("SELECT id, status, journal_size FROM sys_invocation_status "
                       "WHERE " +
                       condition_on("target_service_name", service, as_team) + order),
            as_team ? service : "");
  if (!response) return false;
  report("query", api_.check_rows(cluster_.timeline.all_of(service), window, *response));
  compare_plans(service, as_team);
  return true;
}

// A subquery keeps the planner from using any index.
void Client::compare_plans(const std::string& service, bool as_team) {
  constexpr std::array queries = {
      "SELECT status, target_handler_name, count(*), min(created_at) FROM {} GROUP BY 1, 2 ORDER "
      "BY 1, 2",
      "SELECT target_service_key, status, count(*) FROM {} GROUP BY 1, 2 ORDER BY 1, 2",
      "SELECT id, scope FROM {} AND target_service_key = 'k0' ORDER BY id",
      "SELECT id, status FROM {} AND status IN ('scheduled', 'invoked') ORDER BY id",
      "SELECT id, labels FROM {} AND label('tag') = 'a' ORDER BY id",
      "SELECT id, status FROM {} AND has_label_value('a') ORDER BY id",
      "SELECT id FROM {} ORDER BY created_at DESC, id LIMIT 3"};
  const char* const query = queries.at(world_.random.below("generated.plan", queries.size()));
  const auto ask = [&](const std::string& table, bool is_limited) {
    const std::string from =
        table + " WHERE " + condition_on("target_service_name", service, is_limited);
    return admin("POST /query", query_body(fmt::format(fmt::runtime(query), from)),
                 is_limited ? service : "");
  };
  const ApiModel::Window window = api_.open();
  const auto planned = ask("sys_invocation_status", as_team);
  const auto scanned = ask("(SELECT * FROM sys_invocation_status)", false);
  if (!planned || !scanned || !api_.are_unchanged(cluster_.timeline.all_of(service), window))
    return;
  if (planned->body != scanned->body) {
    report("query", fmt::format("'{}' returns {} with the indexes, and {} without", query,
                                planned->body, scanned->body));
  }
}

bool Client::query_state(const std::string& service, const std::string& key, bool as_team) {
  const std::string by_key = key.empty() ? "" : " AND service_key = '" + key + "'";
  const Nanos from = universe_.loop.now();
  const auto response = admin("POST /query",
                              query_body("SELECT coalesce(scope, '') AS scope, service_key, key, "
                                         "value_utf8 FROM state WHERE " +
                                         condition_on("service_name", service, as_team) + by_key),
                              as_team ? service : "");
  if (!response) return false;
  const auto body = nlohmann::json::parse(response->body, nullptr, /*allow_exceptions=*/false);
  if (!body.contains("rows")) {
    report("query", unexpected("a query of state", *response));
    return true;
  }
  Audit::States found;
  for (const nlohmann::json& row : body["rows"]) {
    found[{row.value("scope", ""), service, row.value("service_key", "")}][row.value("key", "")] =
        row.value("value_utf8", "");
  }
  audit_.check_query(service, key, std::move(found), from);
  return true;
}

void Client::read_back(const text::Service& service) {
  while (!query_invocations(service.name()) || !query_state(service.name(), "") ||
         !query_state(service.name(), "k0")) {
    if (!sleep(retry_pause)) return;
  }
  const std::vector<Id> ids = cluster_.timeline.all_of(service.name());
  for (const Id& id : std::views::take(ids, results_read_back)) call_api(ApiCall::output, id);
  for (const text::Handler& handler : service.handler()) read_on_follower({service, handler});
}

// A read that fails on a follower runs on the leader, so clients would not notice if all of them
// did.
void Client::read_on_follower(const DeclaredHandler& declared) {
  const std::string& service = declared.service.name();
  const auto reads = [](const Step& step) {
    return step.kind() == Step::GET || step.kind() == Step::KEYS;
  };
  const auto holds_back = [&](const wire::ClusterLimit& limit) {
    return limit.subject.starts_with(service) || limit.subject.starts_with('/');  // a deployment
  };
  if (declared.handler.reads().empty() || !std::ranges::all_of(declared.handler.step(), reads) ||
      std::ranges::any_of(schema().flow.cluster_limits, holds_back)) {
    return;
  }
  Operation& call = own_operations_.emplace_back();
  call.mutable_target()->set_service(service);
  call.mutable_target()->set_handler(declared.handler.name());
  call.mutable_target()->set_key("k0");
  const std::uint64_t before = follower_reads_;
  for (int tries = 0; tries < follower_read_tries; ++tries) {
    invoke(call);
    resume_all();
    if (follower_reads_ > before || !sleep(retry_pause)) return;
  }
  report("follower-read",
         "a healthy cluster ran every read on the leader: " + call.ShortDebugString());
}

// --- requests ---

std::optional<Answered> Client::send(std::uint16_t port, Asked request, const std::string& team) {
  if (!team.empty()) request.headers.push_back({std::string(team_header), team});
  const std::vector<std::string>& nodes = cluster_.fleet.names();
  const std::string& node = nodes[world_.random.below("generated.node", nodes.size())];
  request.authority = fmt::format("{}:{}", node, port);
  request.version = some_version(world_);
  Result<Answered> response = ask(world_, request, world_.fibers.now() + request_timeout);
  if (!response || response->is_for_now()) return std::nullopt;
  return std::move(*response);
}

std::optional<Answered> Client::admin(std::string_view request, std::string body,
                                      const std::string& team) {
  audit_.settings().sending(request, body);
  const std::size_t space = request.find(' ');
  return send(admin_port,
              {.method = std::string(request.substr(0, space)),
               .target = std::string(request.substr(space + 1)),
               .headers = {{"content-type", "application/json"}, {"accept", "application/json"}},
               .body = std::move(body)},
              team);
}

bool Client::sleep(Duration span) {
  return world_.fibers.sleep_until(world_.fibers.now() + span).has_value();
}

bool Client::needs_upgrade(const Answered& response) const {
  return !cluster_.shape.upgraded_in.empty() && response.body.contains("upgrade");
}

void Client::report(std::string_view subject, std::string wrong) {
  if (wrong.empty()) return;
  universe_.loop.report(
      {.check = "api-matches-log", .subject = std::string(subject), .detail = std::move(wrong)});
}

}  // namespace perdure::sim::generator

// The routes under /jobs.
#include "engine/admin/jobs.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <nlohmann/json.hpp>

#include "engine/admin/authorization.h"
#include "engine/admin/retry.h"
#include "engine/admin/routes.h"
#include "engine/admin/text.h"
#include "engine/wire/id_text.h"
#include "engine/wire/time_text.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

constexpr std::array<std::string_view, 8> action_names = {
    "cancel", "kill", "pause", "resume", "restart-as-new", "purge", "purge-journal", "retry"};
constexpr std::array<std::string_view, 4> state_names = {"running", "done", "cancelled", "failed"};

std::optional<Action> action_named(std::string name) {
  for (char& letter : name) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
    if (letter == '_' || letter == ' ') letter = '-';
  }
  if (name == "restart") return Action::restart;
  const auto* const found = std::ranges::find(action_names, name);
  if (found == action_names.end()) return std::nullopt;
  return static_cast<Action>(found - action_names.begin());
}

std::string job_name(const Job& job) { return job.id.text(); }

nlohmann::ordered_json reasons_json(const std::vector<JobReason>& reasons) {
  auto list = nlohmann::ordered_json::array();
  for (const JobReason& reason : reasons)
    list.push_back(
        {{"message", reason.message}, {"count", reason.count}, {"example", reason.example.text()}});
  return list;
}

nlohmann::ordered_json job_json(const Job& job) {
  using Json = nlohmann::ordered_json;
  const auto time = [](WallTime at) { return Json(wire::instant_text(at, 3, "Z")); };
  Json errors = Json::array();
  for (const JobError& error : job.errors) {
    errors.push_back({{"invocation_id", error.invocation.text()}, {"message", error.message}});
  }
  Json view{{"id", job_name(job)},
            {"action", action_name(job.action)},
            {"filter", job.filter},
            {"state", state_name(job.state)},
            {"created_at", time(job.created_at)},
            {"finished_at", job.finished_at ? time(*job.finished_at) : Json()},
            {"matched", job.matched},
            {"succeeded", job.succeeded},
            {"skipped", job.skipped},
            {"failed", job.failed},
            {"errors", std::move(errors)},
            {"error", job.error.empty() ? Json() : Json(job.error)},
            {"reasons", reasons_json(job.reasons)}};
  const JobOptions& options = job.options;
  if (!options.deployment.empty()) view["deployment"] = options.deployment;
  if (!options.from.empty()) view["from"] = options.from;
  if (options.force) view["force"] = true;
  if (!job.permissions.empty())
    view["services"] =
        authz::Permissions::from_text(job.permissions).patterns(authz::Right::observe);
  if (options.interval_us != 0)
    view["rate"] = std::round(1e8 / static_cast<double>(options.interval_us)) / 100;
  return view;
}

Result<std::string> job_deployment_in(const nlohmann::json& value) {
  const std::string text = value.is_string() ? value.get<std::string>() : value.dump();
  std::string word = wire::keyword_of(text);
  if (word == "keep" || word == "latest") return word;
  const Result<wire::DeploymentId> id = wire::deployment_id_from_client(text);
  if (id) return id->text();
  return fail(Code::invalid,
              "deployment: expected keep, latest or a deployment id: " + id.error().detail);
}

Result<std::string> job_from_in(const nlohmann::json& value, Action action) {
  const std::string text = value.is_string() ? value.get<std::string>() : value.dump();
  const auto from = retry_start_in(text);
  if (!from) return fail(Code::invalid, "from: " + from.error().detail);
  std::string word = wire::keyword_of(text);
  if (word != "failed" && word != "start") return std::to_string(from->value());
  if (action == retry_action) return word;
  if (word == "start") return "0";
  return fail(Code::invalid, "from: a restart takes the index of the last journal entry to keep");
}

Result<std::uint64_t> job_interval_in(const nlohmann::json& rate) {
  const double interval = rate.is_number() && rate > 0 ? std::round(1e6 / rate.get<double>()) : 0;
  if (interval >= job_interval_us_min && interval <= job_interval_us_max)
    return static_cast<std::uint64_t>(interval);
  return fail(Code::invalid, "rate: expected a number of actions per second, from 0.02 to 2500");
}

Result<JobOptions> job_options(const nlohmann::json& body, Action action) {
  const auto given = [&body](const char* name) {
    return !body.value(name, nlohmann::json()).is_null();
  };
  const auto not_taken = [action](const std::string& name) {
    return fail(Code::invalid,
                name + ": " + std::string(action_name(action)) + " does not take this option");
  };
  const bool repeats = action == retry_action || action == Action::restart;
  JobOptions options{.force = body.value("force", false)};
  if (options.force && action != retry_action) return not_taken("force");
  if (given("deployment")) {
    if (!repeats && action != Action::resume) return not_taken("deployment");
    TRY(deployment, job_deployment_in(body["deployment"]));
    options.deployment = std::move(deployment);
  }
  if (given("from")) {
    if (!repeats) return not_taken("from");
    TRY(from, job_from_in(body["from"], action));
    options.from = std::move(from);
  }
  if (given("rate")) {
    TRY(interval, job_interval_in(body["rate"]));
    options.interval_us = interval;
  }
  return options;
}

OrRefused<void> check_job_deployment(const Call& call, const std::string& deployment) {
  const Result<wire::DeploymentId> id = wire::DeploymentId::from_text(deployment);
  if (!id) return {};
  TRY(schema, visible_schema(call));
  if (schema.find_deployment(*id) != nullptr) return {};
  return std::unexpected(
      Refused{.status = 400, .message = "The deployment '" + deployment + "' does not exist"});
}

// An unknown member is an error, because a misspelt "dry_run" would otherwise start the job.
Result<JobRequest> job_request(const nlohmann::json& body) {
  if (!body.is_object()) return fail(Code::invalid, "expected an object");
  for (const auto& [name, value] : body.items()) {
    if (name == "deployment" || name == "from" || name == "rate") {
      if (!value.is_structured()) continue;
      return fail(Code::invalid, name + ": expected a string or a number");
    }
    const bool is_flag = name == "dry_run" || name == "force";
    if (name != "action" && name != "filter" && !is_flag) {
      return fail(
          Code::invalid,
          "unknown field `" + name +
              "`; expected `action`, `filter`, `deployment`, `from`, `force`, `rate` or `dry_run`");
    }
    if (is_flag ? !value.is_boolean() : !value.is_string())
      return fail(Code::invalid, name + ": expected a " + (is_flag ? "boolean" : "string"));
  }
  if (!body.contains("action")) return fail(Code::invalid, "missing field `action`");
  if (!body.contains("filter")) {
    return fail(Code::invalid, "missing field `filter`; \"true\" matches every invocation");
  }
  const std::optional<Action> action = action_named(body["action"]);
  if (!action) {
    return fail(Code::invalid,
                "action: " + body["action"].dump() +
                    " is not cancel, kill, pause, resume, retry, restart-as-new, purge or "
                    "purge-journal");
  }
  TRY(options, job_options(body, *action));
  return JobRequest{.action = *action, .filter = body["filter"], .options = std::move(options)};
}

OrRefused<Jobs*> jobs_of(const Call& call) {
  if (call.needs.jobs != nullptr) return call.needs.jobs;
  return std::unexpected(Refused{.status = 501, .message = "This server does not have jobs."});
}

// The job sees only what its creator may operate, and reads no more than its creator may.
std::string permissions_of_job(authz::Caller creator) {
  const authz::Permissions* const own = creator.permissions();
  if (own == nullptr) return "";
  authz::Permissions job;
  for (const std::string& pattern : own->patterns(authz::Right::operate))
    job.grant(authz::Right::observe, pattern);
  for (const authz::Right right : {authz::Right::read, authz::Right::admin}) {
    for (const std::string& pattern : own->patterns(right)) job.grant(right, pattern);
  }
  CHECK(authz::Caller(&job).may_any(authz::Right::observe));
  return job.text();
}

// Whether the caller has the right for all services that the job may act on.
bool covers_job(authz::Caller caller, authz::Right right, const Job& job) {
  if (job.permissions.empty()) return caller.may_all(right);
  const auto permissions = authz::Permissions::from_text(job.permissions);
  return std::ranges::all_of(
      permissions.patterns(authz::Right::observe),
      [&](const std::string& pattern) { return caller.may(right, pattern); });
}

OrRefused<Job> named_job(const Call& call) {
  TRY(jobs, jobs_of(call));
  TRY(all, jobs->list());
  const auto found = std::ranges::find(all, call.parameter(), job_name);
  if (found != all.end() && covers_job(call.caller(), authz::Right::observe, *found)) return *found;
  return std::unexpected(Refused{
      .status = 404, .message = "The requested job '" + call.parameter() + "' does not exist"});
}

}  // namespace

std::string_view action_name(Action action) {
  const auto index = static_cast<std::size_t>(action);
  return index < action_names.size() ? action_names[index] : "unknown";
}

std::string_view state_name(JobState state) {
  const auto index = static_cast<std::size_t>(state);
  return index < state_names.size() ? state_names[index] : "unknown";
}

MaybeReply create_job(Call& call) {
  const auto parsed = json_body<nlohmann::json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  const auto& body = std::get<nlohmann::json>(parsed);
  Result<JobRequest> request = job_request(body);
  if (!request) return refused(400, "Invalid request body: " + request.error().detail);
  const auto jobs = jobs_of(call);
  if (!jobs) return refused(jobs.error());
  if ((request->action == retry_action || request->options != JobOptions()) &&
      !call.needs.uses(wire::repairs))
    return needs_upgrade("A job that retries, or that has options,");
  request->permissions = permissions_of_job(call.caller());
  if (!request->permissions.empty() && !call.needs.uses(wire::limited_jobs))
    return needs_upgrade("A job of a role other than admin");
  if (const auto known = check_job_deployment(call, request->options.deployment); !known)
    return refused(known.error());

  if (body.value("dry_run", false)) {
    const auto preview = (*jobs)->preview(*request);
    if (!preview) return refused(preview.error());
    auto sample = nlohmann::ordered_json::array();
    for (const wire::InvocationId& id : preview->sample) sample.push_back(id.text());
    return json_reply(200, nlohmann::ordered_json{
                               {"matched", preview->matched},
                               {"sample", sample},
                               {"checked", preview->succeeded + preview->skipped + preview->failed},
                               {"would_succeed", preview->succeeded},
                               {"would_skip", preview->skipped},
                               {"would_fail", preview->failed},
                               {"reasons", reasons_json(preview->reasons)}});
  }
  if (const std::string* key = io::find_header(call.request.headers, "idempotency-key")) {
    request->idempotency_key = *key;
  }
  const auto job = (*jobs)->create(*request);
  if (!job) return refused(job.error());
  Reply reply = json_reply(201, job_json(*job));
  reply.response.headers.push_back({"location", "jobs/" + job_name(*job)});
  return reply;
}

MaybeReply list_jobs(Call& call) {
  const auto jobs = jobs_of(call);
  if (!jobs) return refused(jobs.error());
  const auto all = (*jobs)->list();
  if (!all) return refused(all.error());
  auto newest_first = nlohmann::ordered_json::array();
  for (auto job = all->rbegin(); job != all->rend(); ++job) {
    if (covers_job(call.caller(), authz::Right::observe, *job))
      newest_first.push_back(job_json(*job));
  }
  return json_reply(200, nlohmann::ordered_json{{"jobs", newest_first}});
}

MaybeReply get_job(Call& call) {
  const auto job = named_job(call);
  return job ? json_reply(200, job_json(*job)) : refused(job.error());
}

MaybeReply cancel_job(Call& call) {
  auto job = named_job(call);
  if (job && !covers_job(call.caller(), authz::Right::operate, *job))
    return refused(403, "this request needs the role 'operate' for every service of the job");
  if (job) job = call.needs.jobs->cancel(job->id);
  return job ? json_reply(200, job_json(*job)) : refused(job.error());
}

}  // namespace perdure::admin

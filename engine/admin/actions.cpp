#include "engine/admin/actions.h"

#include <nlohmann/json.hpp>

#include "engine/admin/routes.h"

namespace perdure::admin {
namespace {

MaybeReply call_route_of(Action action, Call& call) {
  if (action == retry_action) return retry_invocation(call);
  switch (action) {
    case Action::cancel: return cancel_invocation(call);
    case Action::kill: return kill_invocation(call);
    case Action::pause: return pause_invocation(call);
    case Action::resume: return resume_invocation(call);
    case Action::restart: return restart_invocation(call);
    case Action::purge: return purge_invocation(call);
    case Action::purge_journal: return purge_journal(call);
  }
  return Reply{.response = {.status = 501}, .body = "this release does not know the action"};
}

}  // namespace

ActionResult act(const Needs& needs, const Options& options, Action action,
                 const wire::InvocationId& id, FixedRequest& request) {
  return act(needs, options, action, id, request, {}, /*is_dry_run=*/false);
}

ActionResult act(const Needs& needs, const Options& options, Action action,
                 const wire::InvocationId& id, FixedRequest& request, const JobOptions& job,
                 bool is_dry_run) {
  std::string query = job.force ? "force=true" : "";
  if (!job.deployment.empty()) query += "&deployment=" + job.deployment;
  if (!job.from.empty()) query += "&from=" + job.from;
  const io::Request no_request;
  Call call{.needs = needs,
            .options = options,
            .request = no_request,
            .parameters = {id.text()},
            .query = std::move(query),
            .fixed = &request,
            .is_dry_run = is_dry_run};
  const MaybeReply reply = call_route_of(action, call);
  if (!reply) return {.status = 503, .message = "the server is stopping"};
  const auto body = nlohmann::json::parse(reply->body, nullptr, false);
  return {.status = reply->response.status,
          .message = body.is_object() ? body.value("message", "") : reply->body};
}

}  // namespace perdure::admin

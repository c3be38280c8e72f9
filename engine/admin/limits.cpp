// The limits of services, handlers and deployments, and all pauses.
#include "engine/admin/limits.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "engine/admin/authorization.h"
#include "engine/admin/limit_json.h"
#include "engine/admin/schema_edit.h"
#include "engine/admin/text.h"
#include "engine/wire/id_text.h"
#include "engine/wire/queue_id.h"

namespace perdure::admin {
namespace {

// Every shard has a copy of the schema, and every change rewrites all of it.
constexpr std::size_t cluster_limits_max = 2000;
constexpr std::size_t paused_queues_max = 2000;

// The service, handler or deployment that a path names.
struct LimitSubject {
  std::string service, handler;
  std::optional<wire::DeploymentId> deployment;

  // As in wire::ClusterLimit::subject.
  std::string text() const {
    if (deployment) return "/" + deployment->text();
    return handler.empty() ? service : service + "/" + handler;
  }
};

std::unexpected<Refused> unknown_subject(std::string_view kind, const std::string& name) {
  return std::unexpected(
      Refused{.status = 404,
              .message = "The requested " + std::string(kind) + " '" + name + "' does not exist"});
}

std::unexpected<Refused> unknown_subject(const LimitSubject& subject) {
  if (subject.deployment) return unknown_subject("deployment", subject.deployment->text());
  return unknown_subject(subject.handler.empty() ? "service" : "handler", subject.text());
}

OrRefused<LimitSubject> service_subject(const Call& call) {
  const bool has_handler = call.parameters.size() > 1;
  // Such a name would stand for another subject.
  for (const std::string& name : call.parameters) {
    if (name.empty() || name.contains('/')) {
      return unknown_subject(name == call.parameter() ? "service" : "handler", name);
    }
  }
  return LimitSubject{.service = call.parameter(),
                      .handler = has_handler ? call.parameters[1] : ""};
}

OrRefused<LimitSubject> deployment_subject(const Call& call) {
  const auto id = wire::deployment_id_from_client(call.parameter());
  if (id) return LimitSubject{.deployment = *id};
  return std::unexpected(Refused{
      .status = 400,
      .message = "The request field 'deployment' is invalid. Reason: " + id.error().detail});
}

// An older revision counts, because invocations may still run there.
bool is_subject_registered(const wire::Schema& schema, const LimitSubject& subject) {
  if (subject.deployment) return schema.find_deployment(*subject.deployment) != nullptr;
  const auto has_it = [&](const wire::Service& service) {
    return service.name == subject.service &&
           (subject.handler.empty() || wire::find_handler(service, subject.handler) != nullptr);
  };
  return std::ranges::any_of(schema.deployments, [&](const wire::Deployment& deployment) {
    return std::ranges::any_of(deployment.services, has_it);
  });
}

// The stored entry, or an empty one. An entry outlasts its service, and can still be changed then.
OrRefused<wire::ClusterLimit> cluster_limit_in(const wire::Schema& schema,
                                               const LimitSubject& subject) {
  const std::vector<wire::ClusterLimit>& limits = schema.flow.cluster_limits;
  const auto found = std::ranges::find(limits, subject.text(), &wire::ClusterLimit::subject);
  if (found != limits.end()) return *found;
  if (!is_subject_registered(schema, subject)) return unknown_subject(subject);
  return wire::ClusterLimit{.subject = subject.text()};
}

OrRefused<void> store_cluster_limit(wire::FlowRules& flow, const wire::ClusterLimit& limit) {
  std::vector<wire::ClusterLimit>& limits = flow.cluster_limits;
  auto at = std::ranges::lower_bound(limits, limit.subject, {}, &wire::ClusterLimit::subject);
  if (at != limits.end() && at->subject == limit.subject) at = limits.erase(at);
  if (!limit.is_paused && limit.limits == wire::Limits()) return {};
  if (limits.size() >= cluster_limits_max) {
    return std::unexpected(Refused{
        .status = 422,
        .message =
            "at most " + std::to_string(cluster_limits_max) +
            " services, handlers and deployments can be limited or paused; see GET /limits"});
  }
  limits.insert(at, limit);
  return {};
}

nlohmann::ordered_json cluster_limit_json(const wire::ClusterLimit& limit) {
  nlohmann::ordered_json body;
  const std::size_t slash = limit.subject.find('/');
  if (slash != 0) body["service"] = limit.subject.substr(0, slash);
  if (slash != std::string::npos) {
    body[slash == 0 ? "deployment_id" : "handler"] = limit.subject.substr(slash + 1);
  }
  body.update(limits_json(limit.limits));
  body["paused"] = limit.is_paused;
  return body;
}

Reply show_cluster_limit(const Call& call, const OrRefused<LimitSubject>& subject) {
  if (!subject) return refused(subject.error());
  const auto schema = call.needs.registry.current();
  if (!schema) return refused(schema.error());
  const auto limit = cluster_limit_in(*schema, *subject);
  return limit ? json_reply(200, cluster_limit_json(*limit)) : refused(limit.error());
}

// Names the pauses that still hold invocations of a service or deployment that has been resumed.
std::string remaining_pauses(const wire::Schema& schema, const LimitSubject& resumed) {
  std::string names;
  const auto add_if_paused = [&](const LimitSubject& other, const std::string& name) {
    const std::vector<wire::ClusterLimit>& limits = schema.flow.cluster_limits;
    const auto found = std::ranges::find(limits, other.text(), &wire::ClusterLimit::subject);
    if (found != limits.end() && found->is_paused)
      names.append(names.empty() ? "" : ", ").append(name);
  };
  for (const wire::Deployment& deployment : schema.deployments) {
    for (const wire::Service& service : deployment.services) {
      if (deployment.id == resumed.deployment)
        add_if_paused({.service = service.name}, "service " + service.name);
      if (service.name == resumed.service)
        add_if_paused({.deployment = deployment.id}, "deployment " + deployment.id.text());
    }
  }
  return names;
}

struct ClusterLimitChange {  // absent: unchanged
  std::optional<wire::Limits> limits;
  std::optional<bool> is_paused;
};

Reply change_cluster_limit(const Call& call, const OrRefused<LimitSubject>& subject,
                           const ClusterLimitChange& change) {
  if (!subject) return refused(subject.error());
  wire::ClusterLimit after;
  std::string pauses;
  const auto edit = [&](const wire::Schema& schema, wire::FlowRules& flow) -> OrRefused<void> {
    TRY(before, cluster_limit_in(schema, *subject));
    after = {.subject = before.subject,
             .limits = change.limits.value_or(before.limits),
             .is_paused = change.is_paused.value_or(before.is_paused)};
    if (change.is_paused == false) pauses = remaining_pauses(schema, *subject);
    return store_cluster_limit(flow, after);
  };
  const auto stored = call.needs.registry.edit_flow(flow_control_feature, edit);
  if (!stored) return refused(stored.error());
  nlohmann::ordered_json view = cluster_limit_json(after);
  if (!pauses.empty()) view["info"].push_back({{"message", "Still paused: " + pauses + "."}});
  return json_reply(200, view);
}

// An unknown member is an error, because a misspelt one would otherwise remove a limit.
Reply put_cluster_limit(const Call& call, const OrRefused<LimitSubject>& subject) {
  const auto parsed = json_body<nlohmann::json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  const auto& body = std::get<nlohmann::json>(parsed);
  if (!body.is_object()) return wrong_shape("expected an object");
  const Result<void> known = check_member_names(body, "", {"concurrency", "rate"});
  if (!known) return wrong_shape(known.error().detail);
  const Result<wire::Limits> limits = limits_from_json(body, "");
  if (!limits) return wrong_shape(limits.error().detail);
  return change_cluster_limit(call, subject, {.limits = *limits});
}

Reply set_queue_paused(const Call& call, bool is_paused) {
  const std::string& id = call.parameter();
  if (const auto valid = wire::partition_key_of_queue(id); !valid) {
    return refused(400,
                   "The request field 'vqueue_id' is invalid. Reason: " + valid.error().detail);
  }
  const auto edit = [&](const wire::Schema&, wire::FlowRules& flow) -> OrRefused<void> {
    std::vector<std::string>& paused = flow.paused_queues;
    std::erase(paused, id);
    if (!is_paused) return {};
    if (paused.size() >= paused_queues_max) {
      return std::unexpected(
          Refused{.status = 422,
                  .message = "at most " + std::to_string(paused_queues_max) +
                             " queues can be paused; resume some, or pause their service"});
    }
    paused.insert(std::ranges::lower_bound(paused, id), id);
    return {};
  };
  const auto stored = call.needs.registry.edit_flow(flow_control_feature, edit);
  return stored ? empty(202) : refused(stored.error());
}

}  // namespace

MaybeReply list_limits(Call& call) {
  const auto schema = visible_schema(call);
  if (!schema) return refused(schema.error());
  auto rules = nlohmann::ordered_json::array();
  for (const wire::LimitRule& rule : schema->flow.rules) rules.push_back(rule_json(rule));
  auto limits = nlohmann::ordered_json::array();
  for (const wire::ClusterLimit& limit : schema->flow.cluster_limits) {
    limits.push_back(cluster_limit_json(limit));
  }
  return json_reply(200, nlohmann::ordered_json{{"rules", std::move(rules)},
                                                {"cluster_limits", std::move(limits)},
                                                {"paused_vqueues", schema->flow.paused_queues}});
}

MaybeReply get_service_limit(Call& call) { return show_cluster_limit(call, service_subject(call)); }

MaybeReply put_service_limit(Call& call) { return put_cluster_limit(call, service_subject(call)); }

MaybeReply delete_service_limit(Call& call) {
  return change_cluster_limit(call, service_subject(call), {.limits = wire::Limits()});
}

MaybeReply get_deployment_limit(Call& call) {
  return show_cluster_limit(call, deployment_subject(call));
}

MaybeReply put_deployment_limit(Call& call) {
  return put_cluster_limit(call, deployment_subject(call));
}

MaybeReply delete_deployment_limit(Call& call) {
  return change_cluster_limit(call, deployment_subject(call), {.limits = wire::Limits()});
}

MaybeReply pause_service(Call& call) {
  return change_cluster_limit(call, service_subject(call), {.is_paused = true});
}

MaybeReply resume_service(Call& call) {
  return change_cluster_limit(call, service_subject(call), {.is_paused = false});
}

MaybeReply pause_deployment(Call& call) {
  return change_cluster_limit(call, deployment_subject(call), {.is_paused = true});
}

MaybeReply resume_deployment(Call& call) {
  return change_cluster_limit(call, deployment_subject(call), {.is_paused = false});
}

MaybeReply pause_queue(Call& call) { return set_queue_paused(call, true); }

MaybeReply resume_queue(Call& call) { return set_queue_paused(call, false); }

}  // namespace perdure::admin

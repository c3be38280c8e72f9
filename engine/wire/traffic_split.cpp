#include "engine/wire/traffic_split.h"

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/wire/packed_revisions.h"
#include "engine/wire/service_patch.h"

namespace perdure::wire {
namespace {

bool is_rolled_back(const Service& revision) {
  return revision.rollout && revision.rollout->is_rolled_back;
}

// The revision with the greatest rank is the stable one.
std::pair<int, std::uint32_t> rank_of(const Service& revision) {
  if (!revision.rollout) return {2, revision.revision};
  return {is_rolled_back(revision) ? 0 : 1, revision.revision};
}

// By the age of their deployments.
using Revisions = std::vector<const Service*>;

std::map<std::string_view, Revisions> revisions_by_service(const Schema& schema) {
  std::map<std::string_view, Revisions> all;
  for (const Deployment& deployment : schema.deployments) {
    for (const Service& revision : deployment.services) all[revision.name].push_back(&revision);
  }
  return all;
}

const Service& stable_of(const Revisions& revisions) {
  const Service* stable = revisions.front();
  for (const Service* revision : revisions) {
    if (rank_of(*stable) <= rank_of(*revision)) stable = revision;
  }
  return *stable;
}

const Service* canary_of(const Revisions& revisions, const Service& stable) {
  const Service* canary = nullptr;
  for (const Service* revision : revisions) {
    if (!revision->rollout || is_rolled_back(*revision) || revision->type != stable.type) continue;
    if (revision->revision > (canary != nullptr ? canary : &stable)->revision) canary = revision;
  }
  return canary;
}

// A handler takes along what it inherits from its own service, above all that it is private.
Handler with_inherited_options(Handler handler, const HandlerOptions& outer) {
  const auto inherit = [&](auto member) {
    if (!(handler.options.*member)) handler.options.*member = outer.*member;
  };
  inherit(&HandlerOptions::ingress_private);
  inherit(&HandlerOptions::journal_retention);
  inherit(&HandlerOptions::idempotency_retention);
  inherit(&HandlerOptions::workflow_completion_retention);
  return handler;
}

void add_canary(Service& service, const Service& canary) {
  service.split = TrafficSplit{
      .deployment = canary.deployment, .revision = canary.revision, .share = canary.rollout->share};
  for (const Handler& handler : canary.handlers) {
    if (find_handler(service, handler.name) != nullptr) continue;
    service.handlers.push_back(with_inherited_options(handler, canary.options));
  }
}

// The type counts, because it has decided whether the invocation holds its object's lock.
bool can_run(const Schema& schema, DeploymentId id, const Target& target) {
  const Service* revision = find_revision(schema, id, target.service);
  const Handler* handler = revision != nullptr ? find_handler(*revision, target.handler) : nullptr;
  return handler != nullptr && handler->type == target.handler_type;
}

bool is_deployment_paused(const Schema& schema, DeploymentId id) {
  const std::vector<ClusterLimit>& limits = schema.flow.cluster_limits;
  if (limits.empty()) return false;
  const std::string subject = "/" + id.text();
  const auto found = std::ranges::lower_bound(limits, subject, {}, &ClusterLimit::subject);
  return found != limits.end() && found->subject == subject && found->is_paused;
}

// The canary's id is a part of the hash, so that every rollout begins with other keys. The service
// is not, so that the services of one deployment agree about a key.
bool is_in_share(const TrafficSplit& split, const InvocationId& id, const Target& target) {
  const std::uint64_t seed = hash64(split.deployment.text());
  const std::uint64_t hash = target.service_type == ServiceType::service
                                 ? hash64(id.bytes(), seed)
                                 : hash64(target.key, hash64(target.scope, seed));
  return hash % whole_share < split.share;
}

std::unexpected<Refused> refuse_split(int status, std::string message) {
  return std::unexpected(Refused{.status = status, .code = "", .message = std::move(message)});
}

std::expected<Deployment*, Refused> deployment_to_edit(Schema& schema, DeploymentId id) {
  const auto found = std::ranges::find(schema.deployments, id, &Deployment::id);
  if (found != schema.deployments.end()) return &*found;
  return refuse_split(404, "The requested deployment '" + id.text() + "' does not exist");
}

// The revisions of the same service in other deployments, without those that were rolled back.
Revisions alternatives_to(const Schema& schema, const Service& revision) {
  Revisions others;
  for (const Deployment& deployment : schema.deployments) {
    if (deployment.id == revision.deployment) continue;
    const auto other = std::ranges::find(deployment.services, revision.name, &Service::name);
    if (other != deployment.services.end() && !is_rolled_back(*other)) others.push_back(&*other);
  }
  return others;
}

}  // namespace

std::optional<DeploymentId> fallback_deployment(const Schema& schema, const Target& target) {
  const Service* best = nullptr;
  for (const Deployment& deployment : schema.deployments) {
    if (!can_run(schema, deployment.id, target)) continue;
    const Service* revision = find_revision(schema, deployment.id, target.service);
    if (best == nullptr || rank_of(*best) <= rank_of(*revision)) best = revision;
  }
  return best != nullptr ? std::optional(best->deployment) : std::nullopt;
}

DeploymentId choose_deployment(const Schema& schema, const Service& service, const InvocationId& id,
                               const Target& target) {
  if (find_handler(service, target.handler) == nullptr)
    return fallback_deployment(schema, target).value_or(service.deployment);
  if (!service.split) return service.deployment;
  const DeploymentId canary = service.split->deployment;
  if (!can_run(schema, canary, target)) return service.deployment;
  if (!can_run(schema, service.deployment, target)) return canary;
  if (is_deployment_paused(schema, canary)) return service.deployment;
  return is_in_share(*service.split, id, target) ? canary : service.deployment;
}

void resolve_services(Schema& schema) {
  std::vector<Service> services;
  for (const auto& [name, revisions] : revisions_by_service(schema)) {
    const Service& stable = stable_of(revisions);
    Service& service = services.emplace_back(unpacked(schema, stable).value());
    service.rollout.reset();
    const Service* before = schema.find_service(name);
    if (before != nullptr) {
      inherit_options(service, *before);  // An older revision may be back.
      service.kept = before->kept;
    }
    if (const Service* canary = canary_of(revisions, stable))
      add_canary(service, unpacked(schema, *canary).value());
    if (before != nullptr && service.type == ServiceType::virtual_object) {
      service.state_ttl = before->state_ttl;
    }
  }
  schema.services = std::move(services);
}

bool erase_deployments(Schema& schema, const std::vector<DeploymentId>& ids) {
  const auto is_listed = [&](const Deployment& one) {
    return std::ranges::find(ids, one.id) != ids.end();
  };
  if (std::erase_if(schema.deployments, is_listed) == 0) return false;
  std::erase_if(schema.flow.cluster_limits, [&](const ClusterLimit& limit) {
    if (!limit.subject.starts_with('/')) return false;
    const auto id = DeploymentId::from_text(std::string_view(limit.subject).substr(1));
    return id && schema.find_deployment(*id) == nullptr;
  });
  resolve_services(schema);
  return true;
}

const Service* find_revision(const Schema& schema, DeploymentId id, std::string_view service) {
  const Deployment* deployment = schema.find_deployment(id);
  if (deployment == nullptr) return nullptr;
  const auto found = std::ranges::find(deployment->services, service, &Service::name);
  return found == deployment->services.end() ? nullptr : &*found;
}

std::uint32_t highest_revision(const Schema& schema, std::string_view service) {
  const Service* current = schema.find_service(service);
  std::uint32_t highest = current != nullptr ? current->revision : 0;
  for (const Deployment& deployment : schema.deployments) {
    for (const Service& revision : deployment.services) {
      if (revision.name == service) highest = std::max(highest, revision.revision);
    }
  }
  return highest;
}

std::uint32_t share_of(const Service& service, DeploymentId id) {
  const std::uint32_t of_canary = service.split ? service.split->share : 0;
  if (id == service.deployment) return whole_share - of_canary;
  return service.split && id == service.split->deployment ? of_canary : 0;
}

bool has_partial_share(const Deployment& deployment) {
  return std::ranges::any_of(deployment.services, [](const Service& revision) {
    return revision.rollout && !revision.rollout->is_rolled_back;
  });
}

std::string_view role_of(const Service& service, const Service& revision) {
  if (revision.deployment == service.deployment) return "stable";
  if (service.split && revision.deployment == service.split->deployment) return "canary";
  return is_rolled_back(revision) ? "rolled_back" : "replaced";
}

std::expected<void, Refused> set_share(Schema& schema, DeploymentId id, std::uint32_t share) {
  CHECK(share <= whole_share);
  const auto deployment = deployment_to_edit(schema, id);
  if (!deployment) return std::unexpected(deployment.error());
  std::vector<Service*> current;
  bool has_alternative = false;
  for (Service& revision : (*deployment)->services) {
    const Revisions others = alternatives_to(schema, revision);
    const auto is_later = [&](const Service* other) { return other->revision > revision.revision; };
    if (std::ranges::any_of(others, is_later)) continue;
    if (share < whole_share && !others.empty() && stable_of(others).type != revision.type) {
      return refuse_split(409, "cannot split the traffic of service '" + revision.name +
                                   "': the two revisions have different service types");
    }
    has_alternative = has_alternative || !others.empty();
    current.push_back(&revision);
  }
  const bool can_apply = share < whole_share ? has_alternative : !current.empty();
  if (!can_apply && current.size() < (*deployment)->services.size()) {
    return refuse_split(409, "later deployments have replaced " + id.text() +
                                 "; set the share of the latest one, or roll that one back");
  }
  if (!can_apply) {
    return refuse_split(409, "cannot split the traffic of " + id.text() +
                                 ": no earlier deployment serves any of its services");
  }
  for (Service* revision : current) {
    revision->rollout.reset();
    const Revisions others = alternatives_to(schema, *revision);
    if (share == whole_share || others.empty()) continue;
    revision->rollout = Rollout{.share = share};
    // A canary whose stable deployment was deleted has served alone, and is the stable one now.
    Deployment& stable = **deployment_to_edit(schema, stable_of(others).deployment);
    std::ranges::find(stable.services, revision->name, &Service::name)->rollout.reset();
  }
  resolve_services(schema);
  return {};
}

std::expected<void, Refused> roll_back(Schema& schema, DeploymentId id) {
  const auto deployment = deployment_to_edit(schema, id);
  if (!deployment) return std::unexpected(deployment.error());
  const auto has_alternative = [&](const Service& revision) {
    return !alternatives_to(schema, revision).empty();
  };
  if (std::ranges::none_of((*deployment)->services, has_alternative)) {
    return refuse_split(
        409, "cannot roll back " + id.text() + ": no other deployment serves any of its services");
  }
  for (Service& revision : (*deployment)->services) {
    revision.rollout = Rollout{.is_rolled_back = true};
  }
  resolve_services(schema);
  return {};
}

}  // namespace perdure::wire

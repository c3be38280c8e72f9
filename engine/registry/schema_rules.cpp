#include "engine/registry/schema_rules.h"

#include <algorithm>
#include <cctype>

#include "engine/wire/failure_retention.h"
#include "engine/wire/labels.h"
#include "engine/wire/read_mode.h"
#include "engine/wire/service_patch.h"
#include "engine/wire/traffic_split.h"

namespace perdure::registry {
namespace {

wire::Service* find(std::vector<wire::Service>& services, std::string_view name) {
  const auto found = std::ranges::find(services, name, &wire::Service::name);
  return found == services.end() ? nullptr : &*found;
}

wire::Deployment* find(std::vector<wire::Deployment>& deployments, wire::DeploymentId id) {
  const auto found = std::ranges::find(deployments, id, &wire::Deployment::id);
  return found == deployments.end() ? nullptr : &*found;
}

// What `deployment` serves from now on, with the revisions that stand there.
void declare(wire::Schema& schema, wire::Deployment& deployment,
             std::vector<wire::Service> declared) {
  for (wire::Service& service : declared) {
    service.deployment = deployment.id;
    if (const wire::Service* current = schema.find_service(service.name))
      wire::inherit_options(service, *current);
  }
  deployment.services = std::move(declared);
}

void take_address(wire::Deployment& deployment, const Declared& declared) {
  deployment.uri = declared.uri;
  deployment.mode = declared.manifest.mode;
  deployment.http = declared.http;
  deployment.min_protocol_version = declared.manifest.min_protocol_version;
  deployment.max_protocol_version = declared.manifest.max_protocol_version;
  deployment.sdk_version = declared.sdk_version;
  deployment.additional_headers = declared.additional_headers;
  deployment.cloud = declared.cloud;
}

std::string versions(const auto& spoken) {
  return std::to_string(spoken.min_protocol_version) + " to " +
         std::to_string(spoken.max_protocol_version);
}

// The patch has been checked against the service that new invocations see.
void patch_revision(wire::Schema& schema, wire::DeploymentId id, std::string_view name,
                    const ServicePatch& said) {
  wire::Deployment* deployment = find(schema.deployments, id);
  wire::Service* revision = deployment ? find(deployment->services, name) : nullptr;
  if (!revision) return;
  wire::patch_options(*revision, said);
  if (!said.reads) return;
  // During a traffic split, one of the two revisions may lack the handler.
  wire::Service changed = *revision;
  if (wire::set_read_mode(changed, said.handler, *said.reads)) *revision = std::move(changed);
}

OrSchemaError<void> set_state_ttl(wire::Service& service, std::chrono::milliseconds duration,
                                  std::uint64_t schema_version) {
  if (duration.count() == 0) {
    service.state_ttl.reset();
    return {};
  }
  if (service.type != wire::ServiceType::virtual_object) {
    const bool is_workflow = service.type == wire::ServiceType::workflow;
    return refuse(400, "",
                  "cannot set state_ttl: '" + service.name + "' is not a virtual object" +
                      (is_workflow ? "; set workflow_completion_retention instead" : ""));
  }
  if (duration < wire::state_ttl_min || duration > wire::state_ttl_max) {
    return refuse(400, "", "state_ttl must be between 1 second and 36,500 days");
  }
  if (!service.state_ttl) service.state_ttl = wire::StateTtl{.enabled_in = schema_version};
  service.state_ttl->duration = duration;
  return {};
}

// Checks the entries that are settings for the server.
Result<void> check_metadata(const wire::Service& service) {
  const auto check = [](const std::vector<wire::KeyValue>& metadata, const std::string& owner) {
    Result<void> checked = wire::check_label_paths(metadata);
    if (checked) checked = wire::check_failure_retention(metadata);
    if (!checked) checked.error().detail.insert(0, "metadata of " + owner + ": ");
    return checked;
  };
  TRY_VOID(check(service.metadata, "service '" + service.name + "'"));
  for (const wire::Handler& handler : service.handlers)
    TRY_VOID(check(handler.metadata, "handler '" + service.name + "/" + handler.name + "'"));
  return wire::check_read_modes(service);
}

// `name` is in lower case.
std::optional<std::string_view> header_in(const std::vector<wire::KeyValue>& headers,
                                          std::string_view name) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c | 0x20) : c; };
  for (const wire::KeyValue& header : headers) {
    if (std::ranges::equal(header.key, name, {}, lower)) return header.value;
  }
  return std::nullopt;
}

}  // namespace

const wire::Deployment* find_by_uri(const wire::Schema& schema, std::string_view uri) {
  return find_by_uri(schema, uri, {}, {});
}

const wire::Deployment* find_by_uri(const wire::Schema& schema, std::string_view uri,
                                    const std::vector<wire::KeyValue>& headers,
                                    const std::vector<std::string>& routing_headers) {
  const wire::Deployment* newest = nullptr;
  for (const wire::Deployment& one : schema.deployments) {
    const auto differs_in = [&](const std::string& name) {
      return header_in(one.additional_headers, name) != header_in(headers, name);
    };
    if (one.uri != uri || std::ranges::any_of(routing_headers, differs_in)) continue;
    if (!newest || newest->created_at <= one.created_at) newest = &one;
  }
  return newest;
}

OrSchemaError<Changed> register_deployment(const wire::Schema& schema, Declared declared,
                                           const RegisterOptions& options, wire::DeploymentId fresh,
                                           WallTime now) {
  const wire::Deployment* known =
      find_by_uri(schema, declared.uri, declared.additional_headers, options.routing_headers);
  if (known && !options.force) {
    return Changed{.schema = schema, .deployment = known->id, .created = false};
  }
  for (wire::Service& service : declared.manifest.services) {
    const wire::Service* before = schema.find_service(service.name);
    if (before && before->type != service.type && !options.breaking && !options.force) {
      return refuse(
          409, "META0006",
          "detected a new service revision for '" + service.name +
              "' changing the service type from previous revision. Service type cannot be "
              "changed across revisions.");
    }
    if (const auto ok = check_metadata(service); !ok) return refuse(400, "", ok.error().detail);
    service.revision = wire::highest_revision(schema, service.name) + 1;
    if (known && before && before->split && before->split->deployment == known->id) {
      service.rollout = wire::Rollout{.share = before->split->share};
    }
  }
  Changed changed{
      .schema = schema, .deployment = known ? known->id : fresh, .created = known == nullptr};
  if (!known) {
    const wire::Deployment empty{.id = fresh};
    auto& all = changed.schema.deployments;
    all.insert(std::ranges::upper_bound(all, fresh, {}, &wire::Deployment::id), empty);
  }
  wire::Deployment& deployment = *find(changed.schema.deployments, changed.deployment);
  deployment.created_at = now;  // that of what is described, not of the id
  take_address(deployment, declared);
  deployment.metadata = std::move(declared.metadata);
  declare(changed.schema, deployment, std::move(declared.manifest.services));
  if (options.traffic_share) {
    const auto set = wire::set_share(changed.schema, changed.deployment, *options.traffic_share);
    if (!set) return std::unexpected(set.error());
  } else {  // A canary must not be the stable revision even briefly, or its privacy would stay.
    wire::resolve_services(changed.schema);
  }
  ++changed.schema.version;
  return changed;
}

OrSchemaError<wire::Schema> update_deployment(const wire::Schema& schema, wire::DeploymentId id,
                                              DeploymentPatch said) {
  wire::Schema next = schema;
  wire::Deployment* deployment = find(next.deployments, id);
  if (!deployment) {
    return refuse(404, "", "The requested deployment '" + id.text() + "' does not exist");
  }
  Manifest& manifest = said.declared.manifest;
  if (manifest.min_protocol_version != deployment->min_protocol_version ||
      manifest.max_protocol_version != deployment->max_protocol_version) {
    return refuse(400, "META0016",
                  "the deployment at that address supports versions " + versions(manifest) +
                      " of the service protocol instead of " + versions(*deployment) +
                      "; register it as a new deployment");
  }
  take_address(*deployment, said.declared);
  if (said.overwrite) {
    // It stays as old as it is: a draining deployment gets no new invocations by this.
    for (wire::Service& service : manifest.services) {
      const wire::Service* before = find(deployment->services, service.name);
      if (const auto ok = check_metadata(service); !ok) return refuse(400, "", ok.error().detail);
      service.revision = before ? before->revision : 1;
      if (before) service.rollout = before->rollout;
    }
    declare(next, *deployment, std::move(manifest.services));
    wire::resolve_services(next);
  }
  ++next.version;
  return next;
}

OrSchemaError<wire::Schema> remove_deployment(const wire::Schema& schema, wire::DeploymentId id) {
  if (!schema.find_deployment(id)) {
    return refuse(404, "",
                  "not found in the schema registry: deployment with id '" + id.text() + "'");
  }
  return without_deployments(schema, {id});
}

wire::Schema without_deployments(const wire::Schema& schema,
                                 const std::vector<wire::DeploymentId>& ids) {
  wire::Schema next = schema;
  if (wire::erase_deployments(next, ids)) ++next.version;
  return next;
}

OrSchemaError<wire::Schema> modify_service(const wire::Schema& schema, std::string_view name,
                                           const ServicePatch& said) {
  wire::Schema next = schema;
  wire::Service* service = find(next.services, name);
  if (!service) {
    return refuse(
        404, "", "not found in the schema registry: service with name '" + std::string(name) + "'");
  }
  if (said.workflow_completion_retention && service->type != wire::ServiceType::workflow) {
    return refuse(400, "",
                  "modifying retention time for service type " +
                      std::string(wire::name_of(service->type)) + " is unsupported");
  }
  if (said.state_ttl) {
    if (auto set = set_state_ttl(*service, *said.state_ttl, next.version + 1); !set) {
      return std::unexpected(set.error());
    }
  }
  if (said.reads) {
    const Result<void> set = wire::set_read_mode(*service, said.handler, *said.reads);
    if (!set)
      return refuse(set.error().code == Code::not_found ? 404 : 400, "", set.error().detail);
  }
  wire::patch_options(*service, said);
  wire::record_kept_options(*service, said);
  patch_revision(next, service->deployment, name, said);
  if (service->split) {
    patch_revision(next, service->split->deployment, name, said);
    wire::resolve_services(next);
  }
  ++next.version;
  return next;
}

OrSchemaError<std::string> normalised_uri(std::string_view uri) {
  const auto invalid = [](const std::string& why) {
    return refuse(400, "", "The request field 'uri' is invalid. Reason: " + why);
  };
  const std::size_t colon = uri.find("://");
  if (colon == std::string_view::npos) {
    return invalid("The provided uri " + std::string(uri) +
                   " is not absolute, only absolute URIs can be used.");
  }
  std::string scheme(uri.substr(0, colon));
  std::ranges::transform(scheme, scheme.begin(), [](char c) {
    return static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  });
  if (scheme != "http" && scheme != "https") {
    return invalid("the scheme must be http or https, not " + scheme + ".");
  }
  std::string_view rest = uri.substr(colon + 3);
  rest = rest.substr(0, rest.find('#'));  // A fragment is never part of a request.
  const std::string_view bare = rest.substr(0, rest.find('?'));
  const std::string_view query = rest.substr(bare.size());
  const std::size_t slash = std::min(bare.find('/'), bare.size());
  const std::string_view authority = bare.substr(0, slash);
  const auto visible = [](char c) { return c > ' ' && c <= '~'; };
  if (authority.empty() || !std::ranges::all_of(authority, visible)) {
    return invalid("it has no valid host.");
  }
  if (!std::ranges::all_of(rest, visible)) {
    return invalid("spaces and non-ASCII characters in the path or query must be percent-encoded.");
  }
  if (authority.find('@') != std::string_view::npos) {
    return invalid("user names and passwords in it are not supported, use additional_headers.");
  }
  std::string normal = scheme + "://" + std::string(bare);
  if (!normal.ends_with('/')) normal += '/';
  if (query != "?") normal += query;
  return normal;
}

}  // namespace perdure::registry

// engine/registry/schema_rules.h
//
// How the schema changes: values in, a new value or a refusal out.  Everything that is
// registered passes here, whoever asked, so these are the rules:
//
//   - a deployment is its URI: registering a known one changes nothing, unless forced;
//     forced, it is overwritten and keeps its id
//   - a service has a revision in each deployment that declares it, one more with each
//     registration; the highest serves its new invocations
//   - one that is moved or declared anew under its id keeps its revisions, and the versions
//     of the protocol that its invocations are pinned to (META0016)
//   - a service's type never changes, unless `breaking` or `force` says so (META0006)
//   - handlers may disappear; what people patched is replaced by the next declaration
//   - when a deployment is removed, the highest revision that is left serves
//   - a revision may have only a share of new invocations, or be rolled back (wire/traffic_split.h)
//   - the time to live of state belongs to the service, and outlasts its revisions
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/registry/manifest.h"
#include "engine/registry/schema_error.h"
#include "engine/wire/schema.h"

namespace perdure::registry {

struct Declared {  // what discovery found
  std::string uri;
  Manifest manifest;
  wire::UsedHttp http = wire::UsedHttp::http2;
  std::string sdk_version;
  std::vector<wire::KeyValue> additional_headers;
  std::vector<wire::KeyValue> metadata;
  wire::CloudAccess cloud = {};
};

struct RegisterOptions {
  bool force = false;
  bool breaking = false;
  // The share of new invocations that the deployment receives (wire/rollout.h). Absent: all, but
  // a canary that is overwritten keeps its share. Needs `release_6`.
  std::optional<std::uint32_t> traffic_share = {};
  // Deployments at one URI are different if they differ in one of these additional headers.
  std::vector<std::string> routing_headers = {};
};

struct Changed {
  wire::Schema schema;
  wire::DeploymentId deployment;
  bool created = false;  // false: it was known before
};

// The newest of them: others may have been moved there.
const wire::Deployment* find_by_uri(const wire::Schema&, std::string_view uri);
// The same among those that have the values of `headers` for the names in `routing_headers`.
const wire::Deployment* find_by_uri(const wire::Schema&, std::string_view uri,
                                    const std::vector<wire::KeyValue>& headers,
                                    const std::vector<std::string>& routing_headers);

// `fresh` is the id a new deployment gets.
OrSchemaError<Changed> register_deployment(const wire::Schema&, Declared, const RegisterOptions&,
                                           wire::DeploymentId fresh, WallTime now);

struct DeploymentPatch {
  Declared declared;       // found anew, perhaps elsewhere
  bool overwrite = false;  // its services replace the old ones
};
OrSchemaError<wire::Schema> update_deployment(const wire::Schema&, wire::DeploymentId,
                                              DeploymentPatch);
// The version rises by one, unless none of `ids` exists.
wire::Schema without_deployments(const wire::Schema&, const std::vector<wire::DeploymentId>& ids);
OrSchemaError<wire::Schema> remove_deployment(const wire::Schema&, wire::DeploymentId);

using ServicePatch = wire::ServicePatch;
OrSchemaError<wire::Schema> modify_service(const wire::Schema&, std::string_view name,
                                           const ServicePatch&);

// "http://host:port/path/?query": lower-case scheme, a slash at the end of the path.
OrSchemaError<std::string> normalised_uri(std::string_view);

}  // namespace perdure::registry

// engine/registry/registry.h
//
// The journeys that change the schema: look, discover, decide by schema_rules.h, write by
// compare-and-set, and look again when somebody was faster.  Lives on shard 0.
//
//     register ─► known and not forced? ─► discover ─► rules ─► compare_and_set("schema")
//                                                        └────── conflict: again ──┘
//
// A node makes one change at a time, so only the changes of other nodes cause conflicts.
//
// The schema's own version is the version of its object in the metadata store.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/io/clock.h"
#include "engine/io/random.h"
#include "engine/metadata/metadata.h"
#include "engine/registry/discovery.h"
#include "engine/registry/schema_copy.h"
#include "engine/registry/schema_rules.h"

namespace perdure::registry {

struct Registration {
  Address address;  // its uri as people write it
  std::vector<wire::KeyValue> metadata;
  RegisterOptions options;
  bool dry_run = false;
  bool is_lambda = false;  // `address.uri` was given as an ARN
  wire::DeploymentGuard guard = {};
};

struct DeploymentUpdate {  // absent: as it is; it is discovered anew in any case
  std::optional<std::string> uri;
  std::optional<std::vector<wire::KeyValue>> additional_headers;
  std::optional<bool> use_http_11;
  bool overwrite = false;  // what it serves now replaces what it served
  bool dry_run = false;
  std::optional<std::string> arn = {};              // in place of `uri`
  std::optional<std::string> assume_role_arn = {};  // absent with a new `arn`, or empty: none
  wire::DeploymentGuard guard = {};
};

class Registry {
 public:
  struct Needs {
    metadata::Metadata& metadata;
    Discovery& discovery;
    io::Fibers& fibers;
    io::Clock& clock;
    io::Random& random;
    std::function<std::uint32_t()> features = {};  // in use by the cluster; if empty, all
    std::uint32_t protocol_offered = protocol_version_max;
    SchemaCopy* schema = nullptr;  // the shard's; if null, the registry keeps one of its own
    bool packs_revisions = false;  // see wire/packed_revisions.h
    std::vector<std::string> routing_headers = {};  // for each registration's options
  };
  explicit Registry(Needs needs);
  Registry(const Registry& other);  // The copy makes its changes as another node would.
  ~Registry();

  // All park; what they return is durable (or, for a dry run, what it would be).
  OrSchemaError<wire::Schema> current();
  OrSchemaError<Changed> add(Registration);
  OrSchemaError<wire::Schema> update(wire::DeploymentId, DeploymentUpdate);
  OrSchemaError<wire::Schema> remove(wire::DeploymentId);
  // In one change of the schema.  `removed` receives those of `ids` that existed.
  OrSchemaError<wire::Schema> remove_all(const std::vector<wire::DeploymentId>& ids,
                                         std::vector<wire::DeploymentId>& removed);
  OrSchemaError<wire::Schema> modify(std::string_view service, const ServicePatch&);
  // For the parts of the schema that need `release_6`; see engine/admin/schema_edit.h.
  OrSchemaError<wire::Schema> edit(std::string_view feature,
                                   const std::function<OrSchemaError<void>(wire::Schema&)>& apply);
  // These two take the same time with any number of deployments. Their functions must not park.
  OrSchemaError<void> read(const std::function<void(const wire::Schema&)>& see);
  using FlowEdit = std::function<OrSchemaError<void>(const wire::Schema&, wire::FlowRules&)>;
  // Returns the version of the schema that has the change.
  OrSchemaError<std::uint64_t> edit_flow(std::string_view feature, const FlowEdit& apply);
  // Parks until there is a newer one than that version.
  Result<wire::Schema> wait_newer(std::uint64_t version, Instant deadline);

 private:
  enum class Written { done, somebody_was_faster };
  class Turns;

  // Discovers the deployment, and checks that the cluster supports all that it declares.
  OrSchemaError<Declared> discover(Address);
  bool wait_for_features(std::uint32_t level);
  OrSchemaError<void> require_edits(std::string_view feature);
  OrSchemaError<Written> write(wire::Schema& after, bool has_only_flow);
  // Decides and writes until it is written or refused. With `has_only_flow`, the schema that
  // `decide` returns has only its version and its flow rules.
  template <class Decide>
  OrSchemaError<wire::Schema> change(Decide decide, bool has_only_flow = false);

  Needs needs_;
  const std::unique_ptr<Turns> turns_;
  SchemaCopy own_copy_{needs_.metadata};
  SchemaCopy& copy_ = needs_.schema != nullptr ? *needs_.schema : own_copy_;
};

}  // namespace perdure::registry

// engine/node/admin_registry.h
//
// admin's Registry, over control's.  A change is answered only when every shard of every node
// that is there has seen it, so that whoever registers a service may call it at once, wherever
// his next connection lands.
#pragma once

#include "engine/admin/admin.h"
#include "engine/cluster/cluster_state.h"
#include "engine/node/schema_view.h"
#include "engine/registry/registry.h"
#include "engine/rpc/rpc.h"

namespace perdure::node {

class AdminRegistry final : public admin::Registry {
 public:
  AdminRegistry(io::World& world, registry::Registry& registry, SchemaView& view, rpc::Rpc& rpc,
                cluster::ClusterState& state)
      : world_(world), registry_(registry), view_(view), rpc_(rpc), state_(state) {}

  admin::OrRefused<wire::Schema> current() override;
  admin::OrRefused<admin::Registered> add(admin::Registration) override;
  admin::OrRefused<wire::Schema> update(wire::DeploymentId, admin::DeploymentUpdate) override;
  admin::OrRefused<wire::Schema> remove(wire::DeploymentId) override;
  admin::OrRefused<std::vector<wire::DeploymentId>> remove_all(
      const std::vector<wire::DeploymentId>&) override;
  admin::OrRefused<wire::Schema> modify(std::string_view service,
                                        const admin::ServicePatch&) override;
  admin::OrRefused<wire::Schema> edit(
      std::string_view feature,
      const std::function<admin::OrRefused<void>(wire::Schema&)>& apply) override {
    return spread(registry_.edit(feature, apply));
  }
  admin::OrRefused<void> read(const std::function<void(const wire::Schema&)>& see) override {
    return registry_.read(see);
  }
  admin::OrRefused<void> edit_flow(std::string_view feature, const FlowEdit& apply) override;

 private:
  // Parks until all shards have seen that version, or a moment has passed: one that is
  // late sees it on its own.
  void spread(std::uint64_t version);
  admin::OrRefused<wire::Schema> spread(registry::OrSchemaError<wire::Schema> changed);
  void show(io::ShardAddress to, const std::string& version, Instant deadline);

  io::World& world_;
  registry::Registry& registry_;
  SchemaView& view_;
  rpc::Rpc& rpc_;
  cluster::ClusterState& state_;
};

// Makes this shard answer AdminRegistry::spread().
void serve_schema_seen(io::World&, rpc::Rpc&, SchemaView&);

}  // namespace perdure::node

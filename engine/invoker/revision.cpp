#include "engine/invoker/revision.h"

#include <algorithm>
#include <optional>

#include "engine/wire/traffic_split.h"

namespace perdure::invoker {

const wire::Deployment* deployment_for(const wire::Replay& replay, const wire::Schema& schema) {
  if (replay.deployment) return schema.find_deployment(*replay.deployment);
  const wire::Service* service = schema.find_service(replay.target.service);
  if (service == nullptr) return nullptr;
  return schema.find_deployment(
      wire::choose_deployment(schema, *service, replay.id, replay.target));
}

Revision::Revision(const wire::Target& target, const wire::Schema& schema,
                   const wire::Deployment* deployment) {
  if (deployment != nullptr) {
    const auto there =
        std::ranges::find(deployment->services, target.service, &wire::Service::name);
    if (there != deployment->services.end() && find_in(&*there, target)) return;
  }
  find_in(schema.find_service(target.service), target);
}

bool Revision::find_in(const wire::Service* service, const wire::Target& target) {
  service_ = service;
  handler_ = service != nullptr ? wire::find_handler(*service, target.handler) : nullptr;
  return handler_ != nullptr;
}

wire::EffectiveOptions Revision::options(const wire::EffectiveOptions& defaults) const {
  if (handler_ == nullptr) return defaults;
  wire::EffectiveOptions options = wire::effective(*service_, *handler_, defaults);
  // The server's default maximum must not shorten a first delay that the manifest asks for.
  const wire::HandlerOptions& outer = service_->options;
  const wire::HandlerOptions& inner = handler_->options;
  if ((outer.retry_initial_interval || inner.retry_initial_interval) && !outer.retry_max_interval &&
      !inner.retry_max_interval) {
    options.retry_max_interval =
        std::max(options.retry_max_interval, options.retry_initial_interval);
  }
  return options;
}

wire::StateSelection Revision::state(bool lazy_by_default, std::uint64_t bytes_max) const {
  std::optional<wire::StatePreload> declared;
  if (handler_ != nullptr) {
    declared = wire::state_preload(handler_->options);
    if (!declared) declared = wire::state_preload(service_->options);
  }
  const wire::StatePreload preload = declared.value_or(wire::StatePreload{.all = !lazy_by_default});
  wire::StateSelection selection{.bytes_max = bytes_max, .may_encode = true};
  if (!preload.all) selection.keys.emplace(preload.keys.begin(), preload.keys.end());
  return selection;
}

}  // namespace perdure::invoker

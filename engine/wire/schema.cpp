#include "engine/wire/schema.h"

#include <algorithm>
#include <functional>

namespace perdure::wire {
namespace {

template <class Found, class List, class Key, class Projection>
const Found* find_in(const List& list, const Key& key, Projection projection) {
  const auto found = std::ranges::find(list, key, projection);
  return found == list.end() ? nullptr : &*found;
}

// The registry keeps its lists sorted, but a program that builds a schema itself need not.
template <class Found, class Key, class Projection>
const Found* find_in_sorted(const std::vector<Found>& list, const Key& key, Projection projection) {
  const auto found = std::ranges::lower_bound(list, key, {}, projection);
  if (found != list.end() && std::invoke(projection, *found) == key) return &*found;
  return find_in<Found>(list, key, projection);
}

void override_by(EffectiveOptions& options, const HandlerOptions& said) {
  const auto take = [](auto& into, const auto& from) {
    if (from) into = *from;
  };
  take(options.inactivity_timeout, said.inactivity_timeout);
  take(options.abort_timeout, said.abort_timeout);
  take(options.journal_retention, said.journal_retention);
  take(options.idempotency_retention, said.idempotency_retention);
  take(options.workflow_completion_retention, said.workflow_completion_retention);
  take(options.enable_lazy_state, said.enable_lazy_state);
  take(options.ingress_private, said.ingress_private);
  take(options.retry_initial_interval, said.retry_initial_interval);
  take(options.retry_max_interval, said.retry_max_interval);
  take(options.retry_max_attempts, said.retry_max_attempts);
  take(options.retry_factor_milli, said.retry_factor_milli);
  take(options.retry_on_max_attempts, said.retry_on_max_attempts);
}

}  // namespace

const Service* Schema::find_service(std::string_view name) const {
  return find_in_sorted(services, name, &Service::name);
}

const Deployment* Schema::find_deployment(DeploymentId id) const {
  return find_in_sorted(deployments, id, &Deployment::id);
}

const Handler* find_handler(const Service& service, std::string_view name) {
  const bool is_packed = !service.packed_texts.empty();
  return find_in<Handler>(is_packed ? service.packed_handlers.items() : std::span(service.handlers),
                          name, &Handler::name);
}

EffectiveOptions effective(const Service& service, const Handler& handler,
                           EffectiveOptions defaults) {
  override_by(defaults, service.options);
  override_by(defaults, handler.options);
  return defaults;
}

std::optional<StatePreload> state_preload(const HandlerOptions& options) {
  if (options.enable_lazy_state == false) return StatePreload{.all = true};
  if (!options.enable_lazy_state && options.eager_state_keys.empty()) return std::nullopt;
  return StatePreload{.all = false, .keys = options.eager_state_keys};
}

}  // namespace perdure::wire

WIRE_CODEC_HERE(perdure::wire::Schema);

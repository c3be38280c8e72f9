// sim/tools/service_test/services.h
//
// The services under test, as the manifests of their endpoints declare them.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/wire/schema.h"

namespace perdure::sim::service_test {

struct Services {
  std::string manifest;  // as declared
  // What the cluster is given: bidirectional mode, and neither retry policies nor timeouts. The
  // proxy applies the policies, so that injected faults use up none of a handler's attempts.
  std::string cluster_manifest;
  std::vector<wire::Service> declared;
  bool streams = false;  // The endpoint takes bidirectional attempts.
  std::uint32_t protocol_min = 0, protocol_max = 0;
  // With several endpoints, the services of each. Of the fields above, only `declared` is then set.
  std::vector<Services> parts;
  std::size_t upgraded_deployment = 0;  // the one that a second version replaces

  // Error: invalid, if the server would refuse the manifest.
  static Result<Services> from_manifest(std::string manifest);
  // `deployments` is not empty, and no two of them have a service in common.
  static Services of_deployments(std::vector<Services> deployments, std::size_t upgraded);

  // Each endpoint is a deployment of its own, with its own mode and protocol versions.
  std::span<const Services> deployments() const;
  std::size_t deployment_index(std::string_view service) const;  // of a declared service
  const Services& deployment_of(std::string_view service) const;

  const wire::Service* find(std::string_view name) const;
  // Its handlers do not replay a journal, and work only while their request is open.
  bool is_session_object(std::string_view name) const;
  // Without `retries`, the default policy kills an invocation at its first error.
  wire::EffectiveOptions options_of(const wire::Target& target, bool retries = true) const;
};

// A manifest with the services and handlers of both versions, which must be valid. The newer
// version's settings win.
std::string merge_manifests(const std::string& older, const std::string& newer);

// The same manifest, which must be valid, in request-response mode.
std::string without_streaming(const std::string& manifest);

}  // namespace perdure::sim::service_test

// An application is the generated workload as data: `Application` in sim/framework/scenario.proto.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "sim/framework/scenario.pb.h"
#include "sim/perdure/workloads/races/api_model.h"

namespace perdure::sim::generator {

using text::Application;
using text::Operation;
using text::Step;

inline constexpr std::string_view second_deployment_uri = "http://handlers:9080/v2";

struct DeclaredHandler {
  const text::Service& service;
  const text::Handler& handler;

  text::HandlerOptions options() const;  // the handler's, or else the service's
  bool is_keyed() const { return service.kind() != text::Service::SERVICE; }
  bool is_workflow_run() const {
    return service.kind() == text::Service::WORKFLOW && !handler.shared();
  }
  bool may_take(Step::Kind step) const;
};

std::optional<DeclaredHandler> find_handler(const Application& application,
                                            std::string_view service, std::string_view handler);

std::optional<ApiCall> api_call_named(std::string_view name);

// Error: invalid, with the first thing that a correct server could not run to its end.
Result<void> validate(const Application& application);

// `label`, a colon, and `bytes` letters that depend on the label.
std::string payload(std::string_view label, std::uint32_t bytes);
std::string_view label_of(std::string_view payload);

}  // namespace perdure::sim::generator

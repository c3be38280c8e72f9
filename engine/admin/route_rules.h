// The right that each route of the admin port needs, and the services for which it needs it.
//
// A route without a rule is refused to every caller whose permissions are limited.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/admin/routes.h"
#include "engine/authz/permissions.h"

namespace perdure::admin {

enum class Subject : std::uint8_t {
  any_service,   // The route shows nothing of a service.
  all_services,  // It concerns the whole cluster.
  service,       // Its first parameter names a service.
  deployment,    // ... a deployment: to observe one of its services, or to change all of them.
  invocation,    // ... an invocation of the service.
  subscription,  // ... a subscription whose sink is the service.
  each_item,     // The route's function checks each thing that it lists, creates or changes.
};

struct Rule {
  authz::Right right;
  Subject subject;
};

std::optional<Rule> rule_of(const Row& route);
// Also knows the console's routes. `path` has no query.
std::optional<Rule> rule_of(std::string_view method, std::string_view path);

}  // namespace perdure::admin

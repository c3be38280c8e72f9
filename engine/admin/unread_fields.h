// The policy for the parts of a request that its route does not read, as its Contract tells.
//
// A field that is misspelt, misplaced or belongs to another request is refused. Any other may come
// from a newer client, so the request is applied and the response names the field, unless the
// request cannot be undone.
#pragma once

#include <expected>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>
#include <string_view>

#include "engine/admin/routes.h"

namespace perdure::admin {

// Returns the names to report, or the refusal. Values of the wrong type are left to the route.
std::expected<std::set<std::string>, Reply> unread_fields(const Call& call, const Row& row);
// Adds the names to the reply, and `warning` unless it is empty.
void report_unread_fields(const std::set<std::string>& names, const std::string& warning,
                          const Contract& contract, Reply& reply);

// Generated clients send null, false or an empty value for the fields that their user left out.
bool asks_for_something(const nlohmann::json& value);
Reply invalid_request_field(const std::string& field, const std::string& why);

}  // namespace perdure::admin

// Changes the parts of the schema that need `wire::release_6`, from a route of the admin API.
#pragma once

#include <functional>
#include <string_view>

#include "engine/admin/routes.h"

namespace perdure::admin {

// Changes the latest schema in place, but not its version. After a conflict with another change it
// is called again with the newer schema, so it must reset whatever else it writes to.
using SchemaEdit = std::function<OrRefused<void>(wire::Schema&)>;

// Stores the edited schema by compare-and-set, and returns it once the nodes have seen it. An edit
// that changes nothing writes nothing. While a node is older than `release_6`, the request is
// refused with status 409 and a message that begins with `feature`, such as "flow control".
inline OrRefused<wire::Schema> edit_schema(const Call& call, std::string_view feature,
                                           const SchemaEdit& edit) {
  return call.needs.registry.edit(feature, edit);
}

}  // namespace perdure::admin

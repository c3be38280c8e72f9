// Checks the address and the credentials of a deployment before anything is sent to it.
#pragma once

#include <string>
#include <string_view>

#include "engine/registry/discovery.h"
#include "engine/registry/schema_error.h"

namespace perdure::registry {

// "https://host:8443" of a normalised URI. It is the default audience of a Google ID token.
std::string origin_of(std::string_view uri);

// `address.uri` is a normalised URI or an ARN. Fills in the default audience.
OrSchemaError<void> complete_cloud_access(Address& address);

}  // namespace perdure::registry

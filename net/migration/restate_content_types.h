// Restate describes a handler's input or output by its content type, unless it has a JSON schema
// with a title or a type. Then only the service's OpenAPI document has the content type.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/migration/items.h"
#include "engine/wire/schema.h"
#include "net/migration/server_client.h"

namespace perdure::migration {

// Returns nullopt for "none", and "" if the description hides the content type.
std::optional<std::string> described_content_type(std::string_view description);

// Replaces each "" in `schema`. Where no document has the answer, a handler accepts any content
// type and responds with application/json. The result names those of the current revisions.
Result<std::vector<Omission>> complete_content_types(const ServerClient& admin,
                                                     wire::Schema& schema);

}  // namespace perdure::migration

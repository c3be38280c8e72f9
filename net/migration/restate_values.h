// The values in Restate's JSON. A malformed one throws, as a wrong type does in the JSON library;
// export_restate() turns both into an error.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <stdexcept>
#include <string>

#include "engine/wire/invocation.h"

namespace perdure::migration {

struct MalformedValue : std::runtime_error {
  using std::runtime_error::runtime_error;
};

template <class T>
T or_malformed(Result<T> value) {
  if (!value) throw MalformedValue(value.error().detail);
  return std::move(*value);
}

// An absent or null field is empty, or 1970.
bool has(const nlohmann::json& object, const char* name);
std::string text_in(const nlohmann::json& object, const char* name);
std::string bytes_in(const nlohmann::json& object, const char* name);
WallTime time_in(const nlohmann::json& object, const char* name);
std::optional<std::chrono::milliseconds> duration_in(const nlohmann::json& object,
                                                     const char* name);

wire::InvocationId id_in(const nlohmann::json& object, const char* name);
wire::DeploymentId deployment_in(const nlohmann::json& object, const char* name);
wire::Failure failure_in(const nlohmann::json& object, const char* name);  // "[409 Conflict] why"
nlohmann::json json_in(const nlohmann::json& object, const char* name);    // JSON within text
wire::Future future_of(const nlohmann::json& tree);
std::optional<wire::MessageType> entry_type_named(const std::string& name);  // "Command: Call"

}  // namespace perdure::migration

#include "engine/admin/state_change.h"

#include <map>
#include <nlohmann/json.hpp>

#include "engine/base/hex.h"
#include "engine/io/fibers.h"
#include "engine/wire/json.h"

namespace perdure::admin {
namespace {

constexpr Duration state_read_timeout = std::chrono::seconds(2);

std::string state_query_literal(std::string_view text) {
  std::string literal = "'";
  for (const char c : text) literal.append(c == '\'' ? 2 : 1, c);
  return literal + "'";
}

Result<bool> has_state_of(const Call& call, const wire::PatchState& patch) {
  const wire::Target& object = patch.target;
  const std::string sql =
      "SELECT key, value FROM state WHERE service_name = " + state_query_literal(object.service) +
      " AND service_key = " + state_query_literal(object.key) + " AND scope " +
      (object.scope.empty() ? "IS NULL" : "= " + state_query_literal(object.scope)) + " LIMIT " +
      std::to_string(patch.state.size() + 1);
  const Instant deadline = call.needs.fibers.now() + state_read_timeout;
  TRY(answer, call.needs.queries.query(sql, /*as_json=*/true, deadline));
  TRY(result, wire::json_from_text<nlohmann::json>(answer));
  std::map<std::string, std::string> stored, wanted;
  for (const nlohmann::json& row : result["rows"])
    stored[row.value("key", "")] = row.value("value", "");
  for (const auto& [key, value] : patch.state) wanted[key] = hexadecimal(value);
  return stored == wanted;
}

}  // namespace

std::string unapplied_state_warning(const Call& call, const wire::PatchState& submitted) {
  const Result<bool> is_applied = has_state_of(call, submitted);
  if (!is_applied) {
    return "The change is dropped unless the state has the given 'version', and the state could "
           "not be read to check that. Read it yourself.";
  }
  if (*is_applied) return "";
  return "The state is not the new one. Either it did not have the given 'version' and the change "
         "was dropped, or an invocation holds the key or has changed the state since.";
}

}  // namespace perdure::admin

#include "net/migration/restate_values.h"

#include <algorithm>
#include <array>
#include <map>
#include <nlohmann/json.hpp>

#include "engine/base/hex.h"
#include "engine/base/number.h"
#include "engine/query/journal_json.h"
#include "engine/query/sql/calendar.h"
#include "engine/query/sql/characters.h"
#include "engine/query/sql/refusal.h"
#include "engine/wire/json.h"
#include "engine/wire/time_text.h"

namespace perdure::migration {

using nlohmann::json;

bool has(const json& object, const char* name) {
  return object.contains(name) && !object.at(name).is_null();
}

std::string text_in(const json& object, const char* name) {
  return has(object, name) ? object.at(name).get<std::string>() : "";
}

std::string bytes_in(const json& object, const char* name) {
  std::optional<std::string> bytes = from_hexadecimal(text_in(object, name));
  if (!bytes) throw MalformedValue(std::string(name) + " is not hexadecimal");
  return std::move(*bytes);
}

WallTime time_in(const json& object, const char* name) {
  if (!has(object, name)) return {};
  const std::string text = text_in(object, name);
  if (text.starts_with('+')) return wire::instant_text_max;  // after the year 9999
  try {
    return WallTime(std::chrono::milliseconds(
        static_cast<std::int64_t>(query::sql::parse_timestamp(text, 0) / 1'000'000)));
  } catch (const query::sql::Refusal& refusal) {
    throw MalformedValue(refusal.reason);
  }
}

std::optional<std::chrono::milliseconds> duration_in(const json& object, const char* name) {
  if (!has(object, name)) return std::nullopt;
  return or_malformed(wire::duration_from_text(text_in(object, name)));
}

wire::InvocationId id_in(const json& object, const char* name) {
  return or_malformed(wire::InvocationId::from_text(text_in(object, name)));
}

wire::DeploymentId deployment_in(const json& object, const char* name) {
  return or_malformed(wire::DeploymentId::from_text(text_in(object, name)));
}

wire::Failure failure_in(const json& object, const char* name) {
  const std::string text = text_in(object, name);
  const std::size_t end = text.find("] ");
  const auto code = end == std::string::npos
                        ? std::nullopt
                        : number_in<std::uint32_t>(text.substr(1, text.find_first_of(" ]") - 1));
  if (!code) throw MalformedValue(std::string(name) + " has no error code");
  return {.code = *code, .message = text.substr(end + 2)};
}

json json_in(const json& object, const char* name) {
  return or_malformed(wire::json_from_text<json>(text_in(object, name)));
}

std::optional<wire::MessageType> entry_type_named(const std::string& name) {
  static const auto types = [] {
    std::map<std::string, wire::MessageType> all;
    for (std::uint16_t number = 0; number < UINT16_MAX; ++number) {
      const wire::MessageType type{number};
      const bool is_entry = wire::is_command(type) || wire::is_notification(type);
      if (is_entry && wire::name_of(type) != "unknown") all[query::entry_type(type)] = type;
    }
    return all;
  }();
  const auto found = types.find(name);
  return found != types.end() ? std::optional(found->second) : std::nullopt;
}

wire::Future future_of(const json& tree) {
  constexpr auto combinators =
      std::to_array<std::string_view>({"Unknown", "FirstCompleted", "AllCompleted",
                                       "FirstSucceededOrAllFailed", "AllSucceededOrFirstFailed"});
  if (tree.contains("Single")) return future_of({{"FirstCompleted", json::array({tree})}});
  const auto* const combinator = std::ranges::find_if(
      combinators, [&tree](std::string_view name) { return tree.contains(name); });
  if (combinator == combinators.end())
    throw MalformedValue("an invocation awaits an unknown kind of future");
  wire::Future future{.combinator =
                          static_cast<wire::Combinator>(combinator - combinators.begin())};
  for (const json& child : tree.at(*combinator)) {
    if (!child.contains("Single")) {
      future.nested.push_back(future_of(child));
    } else if (const json& leaf = child.at("Single"); leaf.contains("CompletionId")) {
      future.completions.push_back(leaf.at("CompletionId"));
    } else if (leaf.contains("SignalIndex")) {
      future.signals.push_back(leaf.at("SignalIndex"));
    } else {
      future.named_signals.push_back(leaf.at("SignalName"));
    }
  }
  return future;
}

}  // namespace perdure::migration

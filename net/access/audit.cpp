#include "net/access/audit.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "engine/base/query_string.h"
#include "engine/wire/json.h"

namespace perdure::net {
namespace {

// The 1,000 ids of a batch fit, and the line stays below the 48 KiB at which journald splits it.
constexpr std::size_t audited_list_bytes_max = 44'000;
constexpr std::size_t audited_text_bytes_max = 4200;  // A job's filter fits.
constexpr std::size_t audited_name_bytes_max = 64, unaudited_fields_max = 16;
constexpr int audited_levels_max = 3;

constexpr auto audited_fields = std::to_array<std::string_view>({"abort_timeout",
                                                                 "action",
                                                                 "after",
                                                                 "arn",
                                                                 "assume_role_arn",
                                                                 "breaking",
                                                                 "catch_up",
                                                                 "concurrency",
                                                                 "cron",
                                                                 "deployment",
                                                                 "deployment_ids",
                                                                 "disabled",
                                                                 "dry_run",
                                                                 "every",
                                                                 "failure_retention",
                                                                 "filter",
                                                                 "force",
                                                                 "from",
                                                                 "id",
                                                                 "idempotency_retention",
                                                                 "inactivity_timeout",
                                                                 "index",
                                                                 "invocation_ids",
                                                                 "journal_retention",
                                                                 "keep",
                                                                 "limit_key",
                                                                 "limits",
                                                                 "name",
                                                                 "object_key",
                                                                 "offset",
                                                                 "on",
                                                                 "overlap",
                                                                 "overwrite",
                                                                 "partition",
                                                                 "pattern",
                                                                 "paused",
                                                                 "percent",
                                                                 "public",
                                                                 "rate",
                                                                 "reads",
                                                                 "scope",
                                                                 "sink",
                                                                 "source",
                                                                 "state_ttl",
                                                                 "target",
                                                                 "timezone",
                                                                 "traffic_percent",
                                                                 "uri",
                                                                 "use_http_11",
                                                                 "version",
                                                                 "workflow_completion_retention",
                                                                 "count",
                                                                 "interval",
                                                                 "burst"});

// A rejected URI may have a password before its host.
std::string without_credentials(const std::string& uri) {
  std::string masked = with_masked_query(uri);
  const std::size_t at = masked.rfind('@');
  const std::size_t scheme_end = masked.find("://");
  const std::size_t start = scheme_end < at ? scheme_end + 3 : 0;
  if (at != std::string::npos) masked.replace(start, at - start, masked_value);
  return masked;
}

std::string compact(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

nlohmann::json audited_value(const nlohmann::json& value, int levels);

nlohmann::json audited_object(const nlohmann::json& object, int levels) {
  nlohmann::json shown = nlohmann::json::object();
  std::size_t unaudited = 0;
  for (const auto& [name, value] : object.items()) {
    if (name == "uri" && value.is_string()) {
      shown[name] = audited_value(without_credentials(value.get<std::string>()), levels);
    } else if (std::ranges::count(audited_fields, name) > 0) {
      shown[name] = audited_value(value, levels);
    } else if (++unaudited <= unaudited_fields_max) {
      shown[cut_for_log(name, audited_name_bytes_max)] = masked_value;
    }
  }
  return shown;
}

nlohmann::json audited_list(const nlohmann::json& list, int levels) {
  nlohmann::json shown = nlohmann::json::array();
  std::size_t bytes = 0;
  for (const nlohmann::json& item : list) {
    if (bytes > audited_list_bytes_max) {
      shown.push_back("... and " + std::to_string(list.size() - shown.size()) + " more");
      break;
    }
    shown.push_back(audited_value(item, levels));
    bytes += compact(shown.back()).size() + 1;
  }
  return shown;
}

nlohmann::json audited_value(const nlohmann::json& value, int levels) {
  if (value.is_string())
    return cut_for_log(value.get_ref<const std::string&>(), audited_text_bytes_max);
  if (value.is_primitive()) return value;
  if (levels == audited_levels_max) return masked_value;
  return value.is_object() ? audited_object(value, levels + 1) : audited_list(value, levels + 1);
}

}  // namespace

std::string cut_for_log(std::string_view text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return std::string(text);
  return std::string(text.substr(0, bytes_max)) + "... (" + std::to_string(text.size()) + " bytes)";
}

std::string audited_request(std::string_view body) {
  if (body.empty()) return "-";
  const auto json = wire::json_from_text<nlohmann::json>(body);
  if (!json || json->is_primitive()) return std::to_string(body.size()) + " bytes";
  return cut_for_log(compact(audited_value(*json, 0)), 2 * audited_list_bytes_max);
}

std::string audited_response(std::string_view body) {
  const auto json = wire::json_from_text<nlohmann::json>(body);
  nlohmann::json shown;
  for (const char* const name : {"invocation_id", "new_invocation_id"}) {
    if (json && json->contains(name)) shown[name] = json->at(name);
  }
  for (const auto& [list, id] : {std::pair("removed", "id"),
                                 {"succeeded", "new_invocation_id"},
                                 {"failed", "invocation_id"},
                                 {"failed", "deployment_id"}}) {
    if (!json || !json->contains(list)) continue;
    for (const nlohmann::json& each : json->at(list)) {
      if (each.contains(id)) shown[list].push_back(each.at(id));
    }
  }
  return shown.is_null() ? "-" : cut_for_log(compact(shown), audited_list_bytes_max);
}

}  // namespace perdure::net

#include "engine/admin/limit_json.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <nlohmann/json.hpp>

#include "engine/wire/time_text.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

constexpr std::chrono::milliseconds rate_interval_max = std::chrono::days(366);
// engine/flow/rates.h spaces starts in whole microseconds.
constexpr std::int64_t starts_per_ms_max = 1000;

Result<std::chrono::milliseconds> rate_interval_of(const nlohmann::json& value,
                                                   const std::string& path) {
  if (!value.is_string()) return fail(Code::invalid, path + ": expected a duration such as \"1s\"");
  const auto interval = wire::duration_value(value.get_ref<const std::string&>());
  if (!interval) return fail(Code::invalid, path + ": " + interval.error().detail);
  if (interval->count() <= 0 || *interval > rate_interval_max) {
    return fail(Code::invalid, path + ": expected a duration from 1ms to 366d");
  }
  return *interval;
}

Result<wire::Rate> rate_from_json(const nlohmann::json& object, const std::string& path) {
  if (!object.is_object()) {
    return fail(Code::invalid,
                path + R"(: expected an object such as {"count": 10, "interval": "1s"})");
  }
  TRY_VOID(check_member_names(object, path + ".", {"count", "interval", "burst"}));
  for (const char* name : {"count", "interval"}) {
    if (given_member(object, name) == nullptr) {
      return fail(Code::invalid, path + ": missing field `" + name + "`");
    }
  }
  TRY(count, whole_number_of(object.at("count"), path + ".count", 1));
  TRY(interval, rate_interval_of(object.at("interval"), path + ".interval"));
  if (count > interval.count() * starts_per_ms_max) {
    return fail(Code::invalid, path + ": the highest rate is 1000000 per second");
  }
  const nlohmann::json* given = given_member(object, "burst");
  TRY(burst, given != nullptr ? whole_number_of(*given, path + ".burst", 1) : count);
  return wire::Rate{.count = count, .interval = interval, .burst = burst};
}

}  // namespace

const nlohmann::json* given_member(const nlohmann::json& object, std::string_view name) {
  const auto found = object.find(name);
  return found == object.end() || found->is_null() ? nullptr : &*found;
}

Result<void> check_member_names(const nlohmann::json& object, const std::string& prefix,
                                std::initializer_list<std::string_view> names) {
  for (const auto& member : object.items()) {
    if (std::ranges::find(names, member.key()) != names.end()) continue;
    std::string message = prefix + member.key() + ": unknown field, expected one of ";
    for (const std::string_view name : names) {
      message.append(name == *names.begin() ? "`" : ", `").append(name).append("`");
    }
    return fail(Code::invalid, std::move(message));
  }
  return {};
}

Result<std::uint32_t> whole_number_of(const nlohmann::json& value, const std::string& path,
                                      std::uint32_t lowest) {
  constexpr std::uint32_t highest = std::numeric_limits<std::uint32_t>::max();
  const double number = value.is_number() ? value.get<double>() : -1;
  if (number < lowest || number > highest || std::trunc(number) != number) {
    return fail(Code::invalid, path + ": expected a whole number from " + std::to_string(lowest) +
                                   " to " + std::to_string(highest));
  }
  return static_cast<std::uint32_t>(number);
}

Result<wire::Limits> limits_from_json(const nlohmann::json& object, const std::string& prefix) {
  wire::Limits limits;
  if (const nlohmann::json* given = given_member(object, "concurrency")) {
    TRY(concurrency, whole_number_of(*given, prefix + "concurrency", 1));
    limits.concurrency = concurrency;
  }
  if (const nlohmann::json* given = given_member(object, "rate")) {
    TRY(rate, rate_from_json(*given, prefix + "rate"));
    limits.rate = rate;
  }
  return limits;
}

nlohmann::ordered_json limits_json(const wire::Limits& limits) {
  auto json = nlohmann::ordered_json::object();
  if (limits.concurrency) json["concurrency"] = *limits.concurrency;
  if (limits.rate) {
    json["rate"] = {{"count", limits.rate->count},
                    {"interval", wire::duration_text(limits.rate->interval)},
                    {"burst", limits.rate->burst}};
  }
  return json;
}

nlohmann::ordered_json rule_json(const wire::LimitRule& rule) {
  nlohmann::ordered_json json{{"pattern", rule.pattern}, {"limits", limits_json(rule.limits)}};
  if (!rule.description.empty()) json["description"] = rule.description;
  json["disabled"] = rule.is_disabled;
  json["version"] = rule.version;
  json["last_modified_millis_since_epoch"] = rule.modified_at.time_since_epoch().count();
  return json;
}

}  // namespace perdure::admin

#include "sim/perdure/workloads/generator/setting_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>

#include "sim/perdure/model/reference/model.h"
#include "sim/perdure/workloads/generator/application.h"

namespace perdure::sim::generator {
namespace {

using Values = std::map<std::string, std::string>;

constexpr const char* share_setting = "/deployments";  // the percentage of the second one

// Such a service has a deployment of its own, and the generator makes no request about it.
bool is_of_drill(std::string_view service) {
  return service == "Drill" || service == "Backlog" || service == "Neighbour" ||
         service == "Erased";
}

std::string number_text(std::uint64_t number) { return number == 0 ? "" : std::to_string(number); }

std::string limits_text(std::uint64_t concurrency, std::uint64_t rate) {
  return number_text(concurrency) + (rate == 0 ? "" : " at a rate of " + number_text(rate));
}

std::string limits_text(const wire::Limits& limits) {
  return limits_text(limits.concurrency.value_or(0), limits.rate ? limits.rate->count : 0);
}

std::string limits_text(const nlohmann::json& limits) {
  return limits_text(limits.value("concurrency", 0U), limits.value("/rate/count"_json_pointer, 0U));
}

// Absent, or an exception of the JSON library, for a spelling that the generator does not use.
std::optional<Values> asked_by(std::string_view request, const nlohmann::json& body) {
  const std::string path(request.substr(request.find(' ') + 1));
  if (request.starts_with("GET ")) return Values();
  if (path.starts_with("/limits/services/") || path.starts_with("/limits/deployments/"))
    return Values{{path, limits_text(body)}};
  if (path.starts_with("/limits/rules")) {
    Values rules;
    for (const nlohmann::json& rule : body) {
      rules["/limits/rules " + rule.value("pattern", "")] =
          limits_text(rule.value("limits", nlohmann::json::object()));
    }
    return rules;
  }
  if (path.ends_with("/pause")) return Values{{path, "paused"}};
  if (path.ends_with("/resume")) return Values{{path.substr(0, path.rfind('/')) + "/pause", ""}};
  if (path.ends_with("/rollback")) return Values{{share_setting, ""}};
  if (path.ends_with("/traffic"))
    return Values{{share_setting, number_text(body.value("percent", 0U))}};
  if (path == share_setting) {
    if (!body.value("uri", "").starts_with(second_deployment_uri)) return Values();
    return Values{{path, number_text(body.value("traffic_percent", 100U))}};
  }
  if (path.starts_with(share_setting)) return std::nullopt;
  if (!body.contains("state_ttl")) return Values();
  const std::string ttl = body["state_ttl"].is_null() ? "" : body.value("state_ttl", "");
  if (!ttl.empty() && ttl != ttl.substr(0, ttl.find_first_not_of("0123456789")) + "ms")
    return std::nullopt;
  return Values{{path, ttl}};
}

Values settings_in(const wire::Schema& schema, std::optional<wire::DeploymentId> second) {
  Values settings;
  for (const wire::Service& service : schema.services) {
    if (service.state_ttl)
      settings["/services/" + service.name] =
          fmt::format("{}ms", service.state_ttl->duration.count());
    if (service.deployment == second) settings[share_setting] = "100";
    if (service.split)
      settings[share_setting] = number_text(service.split->share * 100 / wire::whole_share);
  }
  for (const wire::LimitRule& rule : schema.flow.rules)
    settings["/limits/rules " + rule.pattern] = limits_text(rule.limits);
  for (const std::string& queue : schema.flow.paused_queues)
    settings["/vqueues/" + queue + "/pause"] = "paused";
  for (const wire::ClusterLimit& limit : schema.flow.cluster_limits) {
    if (is_of_drill(limit.subject)) continue;
    std::string subject = limit.subject;
    if (subject.starts_with('/')) {
      settings["/limits/deployments" + subject] = limits_text(limit.limits);
      continue;
    }
    if (subject.contains('/')) subject.insert(subject.find('/'), "/handlers");
    settings["/limits/services/" + subject] = limits_text(limit.limits);
    if (limit.is_paused) settings["/services/" + subject + "/pause"] = "paused";
  }
  return settings;
}

}  // namespace

void SettingRules::sending(std::string_view request, const std::string& body) {
  try {
    const Values values =
        asked_by(request, nlohmann::json::parse(body.empty() ? "{}" : body)).value();
    asked_.insert(values.begin(), values.end());
  } catch (const std::exception&) {
    has_unknown_request_ = true;
    universe_.recorder.count("generated.settings_unknown", 1);
  }
}

void SettingRules::see(const wire::Schema& schema) {
  for (const wire::Deployment& deployment : schema.deployments) {
    if (deployment.uri.starts_with(second_deployment_uri)) second_ = deployment.id;
  }
  const auto [added, is_new] = versions_.emplace(schema.version, settings_in(schema, second_));
  if (!is_new || has_unknown_request_) return;
  Settings before = added == versions_.begin() ? Settings() : std::prev(added)->second;
  for (const auto& [name, value] : before) added->second.try_emplace(name);
  for (const auto& [name, value] : added->second) {
    if (before[name] == value || asked_.contains({name, value})) continue;
    universe_.loop.report(
        {.check = "setting-was-asked",
         .subject = "schema",
         .detail =
             fmt::format("version {} changes {} from '{}' to '{}', which no request has asked for",
                         schema.version, name, before[name], value)});
  }
}

void SettingRules::follow(const CommittedRecord& committed, std::uint64_t settled) {
  const reference::Effects& effects = committed.model->effects();
  for (const reference::Arrival& arrival : effects.arrivals) {
    if (arrival.is_new && !arrival.request.inherited) unpinned_[arrival.request.id] = settled;
  }
  const auto check = [this](const reference::Invocation& invocation) {
    if (!invocation.deployment) return;
    if (const auto since = unpinned_.extract(invocation.id()))
      check_deployment(invocation, since.mapped());
  };
  std::ranges::for_each(effects.completed, check);
  const auto& live = committed.model->state().live;
  for (const wire::InvocationId& id : effects.invocations) {
    if (live.contains(id)) check(live.at(id));
  }
}

void SettingRules::forget_cluster() {
  versions_.clear();
  second_.reset();
  unpinned_.clear();
  sides_.clear();
}

// Absent unless that version and all later ones agree.
std::optional<std::string> SettingRules::share_since(std::uint64_t version) {
  std::optional<std::string> share;
  for (auto each = versions_.find(version); each != versions_.end(); ++each) {
    if (share && share != each->second[share_setting]) return std::nullopt;
    share = each->second[share_setting];
  }
  return share;
}

void SettingRules::check_deployment(const reference::Invocation& invocation, std::uint64_t since) {
  const std::optional<std::string> share = share_since(since);
  if (!second_ || !share || has_unknown_request_) return;
  const wire::Target& target = invocation.target();
  if (is_of_drill(target.service)) return;
  const bool is_on_second = invocation.deployment == second_;
  bool belongs_on_second = !share->empty();
  if (belongs_on_second && share != "100") {
    if (target.service_type == wire::ServiceType::service) return;
    belongs_on_second =
        sides_.try_emplace({*share, target.scope, target.key}, is_on_second).first->second;
  }
  universe_.recorder.count("check.traffic.compared", 1);
  if (is_on_second == belongs_on_second) return;
  universe_.loop.report(
      {.check = "traffic-share",
       .subject = "invoker",
       .detail = fmt::format("{} of {} runs on the wrong deployment while the second has {:0>1} %",
                             invocation.id().text(), target.text(), *share)});
}

bool has_expired_all(const reference::State& state, const wire::Schema& schema, WallTime now) {
  const auto is_current = [&state](const wire::Service& service) {
    const auto found = state.times_to_live.find(service.name);
    if (found == state.times_to_live.end()) return !service.state_ttl;
    return found->second.setting == service.state_ttl && !found->second.is_searching;
  };
  const auto is_overdue = [&](const auto& entry) {
    const auto& [name, object] = entry;
    const auto ttl = state.times_to_live.find(name.service);
    return ttl != state.times_to_live.end() && !object.state.empty() &&
           object.last_used.value_or(WallTime()) + ttl->second.setting.duration < now;
  };
  return std::ranges::all_of(schema.services, is_current) &&
         std::ranges::none_of(state.objects, is_overdue);
}

}  // namespace perdure::sim::generator

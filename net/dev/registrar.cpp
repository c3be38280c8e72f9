#include "net/dev/registrar.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "net/client/text.h"

namespace perdure::net::dev {
namespace {

using client::json_text;
using client::member;
using client::member_text;
using client::sql_literal;

constexpr const char* own_label = "perdure.dev";  // in the metadata of a deployment
constexpr std::size_t invocations_max = 10'000;   // of each kind, after one reload
constexpr std::size_t batch_size = 1000;          // the limit of the batch routes

// Returns null if no item has the name of `like`.
const nlohmann::json& namesake_in(const nlohmann::json& items, const nlohmann::json& like) {
  static const nlohmann::json absent;
  for (const nlohmann::json& item : items) {
    if (member(item, "name") == member(like, "name")) return item;
  }
  return absent;
}

std::string uri_of(const nlohmann::json& deployment) {
  std::string uri = member_text(deployment, "uri");
  if (uri.ends_with('/')) uri.pop_back();
  return uri;
}

std::string services_of(const nlohmann::json& deployment) {
  std::vector<std::string> services;
  for (const nlohmann::json& service : member(deployment, "services")) {
    services.push_back(fmt::format("{} ({})", member_text(service, "name"),
                                   client::joined_members(member(service, "handlers"), "name")));
  }
  return services.empty() ? "no services" : fmt::format("{}", fmt::join(services, ", "));
}

}  // namespace

Result<void> Registrar::add(const Endpoint& endpoint, const std::string& label) {
  const std::scoped_lock lock(mutex_);
  const nlohmann::json address = {{"uri", endpoint.uri}, {"use_http_11", endpoint.is_http_11}};
  nlohmann::json request = address;
  request["force"] = true;
  request["metadata"][own_label] = label;
  TRY(before, find_predecessor(endpoint, request));
  if (!before.is_null() && uri_of(before) != endpoint.uri) {
    // An invocation stays on its deployment, so that has to follow the service to its new port.
    const std::string id = member_text(before, "id");
    const auto moved = admin_.text("PATCH", "/deployments/" + id, json_text(address));
    if (!moved && !moved.error().detail.contains("service protocol"))
      return std::unexpected(moved.error());
    if (!moved) {
      reporter_.report("warning", fmt::format("{}: unfinished invocations stay on {}: {}", label,
                                              id, moved.error().detail));
    }
  }
  TRY(after, admin_.json("POST", "/deployments", json_text(request)));
  served_uris_.insert(endpoint.uri);
  reporter_.report("registered",
                   fmt::format("{}: {} at {}{}", label, services_of(after), endpoint.uri,
                               endpoint.is_http_11 ? " (HTTP/1.1)" : ""));
  for (const nlohmann::json& info : member(after, "info"))
    reporter_.report("warning", label + ": " + client::one_line(member_text(info, "message")));
  TRY_VOID(report_lost_handlers(before, after));
  TRY_VOID(report_shared_services(after));
  return retry_invocations(after);
}

void Registrar::release(const std::string& uri) {
  const std::scoped_lock lock(mutex_);
  served_uris_.erase(uri);
}

// The deployment at the endpoint's address. Otherwise the newest that `perdure dev` has registered
// for one of its services, and that nothing serves now. Otherwise null.
Result<nlohmann::json> Registrar::find_predecessor(const Endpoint& endpoint,
                                                   nlohmann::json request) const {
  TRY(list, admin_.json("GET", "/deployments"));
  std::vector<const nlohmann::json*> abandoned;
  for (const nlohmann::json& deployment : member(list, "deployments")) {
    if (uri_of(deployment) == endpoint.uri)
      return admin_.json("GET", "/deployments/" + member_text(deployment, "id"));
    if (member(deployment, "metadata").contains(own_label) &&
        !served_uris_.contains(uri_of(deployment)))
      abandoned.push_back(&deployment);
  }
  if (abandoned.empty()) return nlohmann::json();
  std::ranges::sort(abandoned, std::greater(),
                    [](const nlohmann::json* each) { return member_text(*each, "created_at"); });
  request["dry_run"] = true;
  TRY(declared, admin_.json("POST", "/deployments", json_text(request)));
  for (const nlohmann::json* const deployment : abandoned) {
    for (const nlohmann::json& service : member(declared, "services")) {
      if (!namesake_in(member(*deployment, "services"), service).is_null())
        return admin_.json("GET", "/deployments/" + member_text(*deployment, "id"));
    }
  }
  return nlohmann::json();
}

// This also finds the invocations that have not started, which no attempt would show.
Result<void> Registrar::report_lost_handlers(const nlohmann::json& before,
                                             const nlohmann::json& after) {
  for (const nlohmann::json& service : member(before, "services")) {
    const nlohmann::json& successor = namesake_in(member(after, "services"), service);
    for (const nlohmann::json& handler : member(service, "handlers")) {
      const bool is_gone = namesake_in(member(successor, "handlers"), handler).is_null();
      if (!is_gone && member(successor, "ty") == member(service, "ty")) continue;
      TRY(rows, admin_.rows(fmt::format(
                    "SELECT id, target FROM sys_invocation WHERE status <> 'completed' AND "
                    "target_service_name = {} AND target_handler_name = {} LIMIT {}",
                    sql_literal(member_text(service, "name")),
                    sql_literal(member_text(handler, "name")), invocations_max)));
      for (const nlohmann::json& row : rows) {
        reporter_.report_invocation(
            "broken", member_text(row, "target"), member_text(row, "id"),
            is_gone ? "its handler no longer exists" : "its service now has another type");
      }
    }
  }
  return {};
}

Result<void> Registrar::report_shared_services(const nlohmann::json& added) {
  TRY(list, admin_.json("GET", "/deployments"));
  for (const nlohmann::json& other : member(list, "deployments")) {
    if (member(other, "id") == member(added, "id") || !served_uris_.contains(uri_of(other)))
      continue;
    for (const nlohmann::json& service : member(added, "services")) {
      if (namesake_in(member(other, "services"), service).is_null()) continue;
      reporter_.report("warning",
                       fmt::format("{} also serves {}, but gets no new invocations of it now",
                                   uri_of(other), member_text(service, "name")));
    }
  }
  return {};
}

// The failures of all services are retried, because one may wait for a handler of this deployment.
// A suspended invocation only replays its journal, which shows whether the new code still fits it.
Result<void> Registrar::retry_invocations(const nlohmann::json& deployment) {
  reporter_.forget_failures();
  for (const std::string& condition :
       {std::string("status IN ('backing-off', 'paused') AND (status = 'backing-off' OR "
                    "last_failure IS NOT NULL)"),
        "status = 'suspended' AND pinned_deployment_id = " +
            sql_literal(member_text(deployment, "id"))}) {
    TRY(rows, admin_.rows(fmt::format("SELECT id FROM sys_invocation WHERE {} LIMIT {}", condition,
                                      invocations_max)));
    for (std::size_t first = 0; first < rows.size(); first += batch_size) {
      nlohmann::json ids = nlohmann::json::array();
      for (std::size_t i = first; i < std::min(rows.size(), first + batch_size); ++i)
        ids.push_back(member(rows[i], "id"));
      TRY_VOID(admin_.text("POST", "/internal/invocations_batch_operations/resume",
                           json_text({{"invocation_ids", ids}})));
    }
  }
  return {};
}

}  // namespace perdure::net::dev

#include "sim/perdure/workloads/flow/flow_probes.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

namespace perdure::sim {
namespace {

constexpr Duration probe_timeout = std::chrono::seconds(25);
constexpr Duration probe_poll = std::chrono::milliseconds(100);
constexpr std::array<std::string_view, 5> small_tenants = {"", "ant", "bee", "fly", "gnat"};
constexpr std::size_t hog_backlog = 60;

wire::Target open_work(std::string_view scope) {
  return {.service = "Open", .handler = "work", .scope = std::string(scope)};
}

}  // namespace

std::optional<std::uint32_t> FlowProbes::lowest_limit(const wire::Target& target,
                                                      std::uint64_t since) const {
  std::optional<std::uint32_t> lowest;
  for (const FlowCounter& counter : limits_.counters_of(target)) {
    const auto limit = limits_.highest_concurrency(counter, limits_.since(since));
    if (limit) lowest = std::min(lowest.value_or(*limit), *limit);
  }
  return lowest;
}

bool FlowProbes::send(wire::Target target, std::string steps, std::string tag) {
  const std::string key = fmt::format("probe{}", ++sent_);
  if (!target.key.empty()) target.key = key;
  open_.push_back({std::move(target), std::move(steps), key, std::move(tag)});
  return client_.send(open_.back());
}

bool FlowProbes::send_as_small_tenants() {
  return std::ranges::all_of(small_tenants, [this](std::string_view scope) {
    return send(open_work(scope), "", fmt::format("small-{}", scope));
  });
}

std::size_t FlowProbes::small_tenants_started() const {
  std::set<std::string> tags(gates_.tags.begin(), gates_.tags.end());
  tags.erase("hog");
  return tags.size();
}

bool FlowProbes::wait_until(const std::function<bool()>& is_true) {
  for (Duration waited{0}; !is_true(); waited += probe_poll) {
    if (waited >= probe_timeout || !client_.sleep(probe_poll)) return false;
  }
  return true;
}

bool FlowProbes::finish() {
  gates_.is_holding = false;
  for (const GateRequest& request : std::exchange(open_, {})) {
    if (!client_.call(request)) return false;
  }
  gates_.held.clear();
  gates_.tags.clear();
  return true;
}

bool FlowProbes::report(std::string check, std::string detail) {
  universe_.loop.report(
      {.check = std::move(check), .subject = "probe", .detail = std::move(detail)});
  return false;
}

bool FlowProbes::fill_limit(const wire::Target& target) {
  limits_.sample();
  const std::uint64_t version = limits_.settled();
  const std::optional<std::uint32_t> limit = lowest_limit(target, version);
  if (!limit) return true;
  gates_.is_holding = true;
  for (std::uint32_t sent = 0; sent <= *limit; ++sent) {
    if (!send(target, "h")) return false;
  }
  // A shard keeps some attempts for other scopes and deployments, and a connection has few streams.
  const auto expected = [&]() -> std::size_t {
    return attempts_max_() >= 2 * *limit + 4 && !universe_.http_over_streams() ? *limit : 1;
  };
  wait_until([&] { return gates_.held.size() >= expected(); });
  if (!client_.sleep(std::chrono::seconds(1))) return false;
  limits_.sample();
  // A request of the operator that timed out may have changed a limit since.
  if (limits_.latest().version != version) return finish();
  const std::size_t held = gates_.held.size();
  if (held == *limit) universe_.recorder.count("check.flow.limit_filled", 1);
  if (held >= expected() && held <= *limit) return finish();
  return report(
      held > *limit ? "flow-limit" : "flow-unused",
      fmt::format("{} of {} invocations of {} (scope '{}', limit key '{}') run under a "
                  "limit of {}",
                  held, *limit + 1, target.text(), target.scope, target.limit_key, *limit));
}

bool FlowProbes::overtake_hog() {
  limits_.sample();
  const std::uint64_t version = limits_.settled();
  const bool shares_permits = lowest_limit(open_work(""), version).has_value();
  if (shares_permits || universe_.http_over_streams()) return true;
  gates_.is_holding = true;
  const std::size_t attempts = attempts_max_();
  for (std::size_t sent = 0; sent < attempts + 4; ++sent) {
    if (!send(open_work("hog"), "h")) return false;
  }
  if (!client_.sleep(std::chrono::seconds(1)) || !send_as_small_tenants()) return false;
  const bool have_started =
      wait_until([this] { return small_tenants_started() == small_tenants.size(); });
  limits_.sample();
  if (limits_.latest().version != version) return finish();
  if (!have_started) {
    return report(
        "flow-fairness",
        fmt::format("only {} of {} small tenants started while another had {} of a "
                    "shard's {} attempts",
                    small_tenants_started(), small_tenants.size(), gates_.held.size(), attempts));
  }
  universe_.recorder.count("check.flow.hog_overtaken", 1);
  return finish();
}

bool FlowProbes::take_turns() {
  if (!client_.admin_until_done("PUT", "/limits/services/Open", R"({"concurrency":2})") ||
      !client_.admin_until_done("POST", "/services/Open/pause")) {
    return false;
  }
  wait_until([this] {
    limits_.sample();
    return limits_.settled() == limits_.latest().version;
  });
  for (std::size_t sent = 0; sent < hog_backlog; ++sent) {
    if (!send(open_work("hog"), "w", "hog")) return false;
  }
  if (!send_as_small_tenants() || !client_.admin_until_done("POST", "/services/Open/resume")) {
    return false;
  }
  wait_until([this] { return small_tenants_started() == small_tenants.size(); });
  std::size_t ahead = 0;
  std::set<std::string> started;
  for (const std::string& tag : gates_.tags) {
    if (tag != "hog") started.insert(tag);
    if (tag == "hog" && started.size() < small_tenants.size()) ++ahead;
  }
  if (started.size() < small_tenants.size() || ahead > hog_backlog / 2) {
    return report("flow-fairness",
                  fmt::format("{} of {} small tenants had started after {} attempts of a tenant "
                              "with a backlog of {}",
                              started.size(), small_tenants.size(), ahead, hog_backlog));
  }
  universe_.recorder.count("check.flow.turns_taken", 1);
  return finish();
}

}  // namespace perdure::sim

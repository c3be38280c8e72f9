#include "net/orchestration/settings.h"

#include <string>
#include <string_view>

#include "engine/wire/values.h"
#include "net/orchestration/stateful_set.h"
#include "net/units.h"

namespace perdure::net {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

Option with_default(Option option) {
  option.default_text = option.get(Settings());
  return option;
}

Option duration_setting(std::string name, Duration node::Options::* field, Duration least,
                        Duration most, std::string doc) {
  const std::string range = duration_as_text(least) + " to " + duration_as_text(most);
  return with_default(
      {.name = std::move(name),
       .type = "duration",
       .range = range,
       .doc = std::move(doc),
       .set = [=](Settings& settings, std::string_view text) -> Result<void> {
         TRY(value, parse_duration(text));
         if (value < least || value > most) {
           return fail(Code::invalid, "'" + std::string(text) + "' is not in the range " + range);
         }
         settings.node.*field = value;
         return {};
       },
       .placeholder = "DURATION",
       .get = [=](const Settings& settings) { return duration_as_text(settings.node.*field); }});
}

Option provision_timeout_setting() {
  Option option = duration_setting(
      "provision-timeout", &node::Options::provision_timeout, seconds(1), hours(24),
      "How long the first node of the 'join' list, with an empty data directory, waits for silent "
      "nodes before it creates a cluster. If unlimited, every other node must reply that it is in "
      "no cluster, so a lost disk cannot lead to a second cluster.");
  option.type = "duration or unlimited";
  option.placeholder = "DURATION|unlimited";
  option.set = [set = option.set](Settings& settings, std::string_view text) -> Result<void> {
    const std::string word = wire::keyword_of(text);
    const bool is_unlimited = word == "unlimited" || word == "infinite" || word == "infinity" ||
                              word == "inf" || word == "forever";
    if (!is_unlimited) return set(settings, text);
    settings.node.provision_timeout = Duration::max();
    return {};
  };
  option.get = [get = option.get](const Settings& settings) {
    return settings.node.provision_timeout == Duration::max() ? "unlimited" : get(settings);
  };
  return option;
}

// `field` takes a Settings, const or not, and returns a reference to the value.
template <class Field>
Option truth_setting(std::string name, Field field, std::string doc) {
  return with_default({.name = std::move(name),
                       .type = "true or false",
                       .doc = std::move(doc),
                       .set = [field](Settings& settings, std::string_view text) -> Result<void> {
                         TRY(value, parse_truth(text));
                         field(settings) = value;
                         return {};
                       },
                       .placeholder = "true|false",
                       .get = [field](const Settings& settings) -> std::string {
                         return field(settings) ? "true" : "false";
                       }});
}

// The settings 'node-name' and 'leave-on-stop' are applied before this one.
Option stateful_set_setting() {
  return {
      .name = "stateful-set",
      .type = "string",
      .doc =
          "Name of the Kubernetes StatefulSet whose pod this node is; 'node-name' must be the "
          "pod's name. The node leaves the cluster when it is stopped by a scale-down, and "
          "asks all pods of the set before it creates a cluster. It needs permission to get "
          "the StatefulSet. While another node is down, a stop waits for at most 'leave-timeout'.",
      .set = [](Settings& settings, std::string_view text) -> Result<void> {
        settings.stateful_set = wire::bare_value(text);
        if (settings.stateful_set.empty()) return {};
        if (settings.leave_on_stop) {
          return fail(Code::invalid,
                      "'leave-on-stop' would remove the node at every restart of its pod; set "
                      "only one of the two");
        }
        TRY_VOID(pod_ordinal(settings.stateful_set, settings.node.node_name));
        return {};
      },
      .placeholder = "NAME",
      .get = [](const Settings& settings) { return settings.stateful_set; }};
}

}  // namespace

std::vector<Option> orchestration_options() {
  return {
      provision_timeout_setting(),
      duration_setting(
          "stop-delay", &node::Options::stop_delay, {}, minutes(10),
          "How long the node keeps serving after SIGTERM, so that load balancers can stop sending "
          "to it. Meanwhile each HTTP/1.1 response closes its connection."),
      truth_setting(
          "leave-on-stop", [](auto& settings) -> auto& { return settings.leave_on_stop; },
          "On SIGTERM, drain this node and remove it from the cluster before exiting. Use it for "
          "nodes that never come back, such as stateless ones with generated names."),
      duration_setting(
          "leave-timeout", &node::Options::leave_timeout, seconds(1), hours(24),
          "How long a stopping node tries to leave the cluster. After that it exits as a member, "
          "and becomes active again at its next start."),
      truth_setting(
          "rejoin", [](auto& settings) -> auto& { return settings.node.rejoin; },
          "If the cluster has removed this node, rename its data directory to DIR.removed, which "
          "replaces an earlier one, and join as a new node. It needs 'join'."),
      duration_setting(
          "remove-stateless-after", &node::Options::remove_stateless_after, {}, hours(24 * 365),
          "Remove a node that has only the roles ingress and admin when it has been dead for this "
          "long. Set it on the nodes with the metadata role. 0s: never."),
      duration_setting(
          "max-clock-offset", &node::Options::max_clock_offset, {}, hours(24),
          "A node whose clock is further than this from those of most nodes uses their time, and "
          "is reported as sick. A single server reports a larger jump. 0s: trust the clock."),
      duration_setting(
          "replace-after", &node::Options::replace_after, {}, hours(24 * 365),
          "Replace the replicas of a node that has been dead or sick for this long, or sooner if "
          "the log that is kept for it would fill a disk. Set it on the nodes with the metadata "
          "role. 0s: never."),
      stateful_set_setting(),
  };
}

}  // namespace perdure::net

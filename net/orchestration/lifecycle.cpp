#include "net/orchestration/lifecycle.h"

#include <filesystem>
#include <thread>
#include <utility>

#include "net/orchestration/kubernetes_api.h"
#include "net/orchestration/stateful_set.h"

namespace perdure::net {

Result<void> complete_join_list(Settings& settings) {
  node::Options& node = settings.node;
  if (settings.stateful_set.empty()) return {};
  const bool could_create =
      node.auto_provision.value_or(node.join.empty() || node.join.front() == node.advertised_node);
  std::error_code ignored;
  const bool has_data = std::filesystem::exists(
      std::filesystem::path(settings.process.data_dir) / tools::data_directory_mark(), ignored);
  if (!could_create || has_data) return {};
  TRY(set, read_stateful_set(settings.stateful_set));
  TRY(join, with_all_pods(node.join, set, settings.stateful_set, node.advertised_node));
  node.join = std::move(join);
  return {};
}

Result<bool> stops_for_good(const Settings& settings) {
  if (settings.stateful_set.empty()) return settings.leave_on_stop;
  TRY(ordinal, pod_ordinal(settings.stateful_set, settings.node.node_name));
  TRY(set, read_stateful_set(settings.stateful_set));
  return is_scaled_away(set, ordinal);
}

void wait_for_other_pods(const Settings& settings, const std::function<bool()>& is_any_node_down) {
  if (settings.stateful_set.empty()) return;
  const auto deadline = std::chrono::steady_clock::now() + settings.node.leave_timeout;
  while (std::chrono::steady_clock::now() < deadline && is_any_node_down()) {
    // An uninstall may delete the permission before the set.
    const Result<StatefulSet> set = read_stateful_set(settings.stateful_set);
    if (set ? set->is_being_deleted || set->replicas == 0
            : set.error().code != Code::failed && set.error().code != Code::timed_out)
      return;
    std::this_thread::sleep_for(std::chrono::seconds(2));
  }
}

Result<void> set_aside_data_directory(const std::string& data_dir) {
  std::error_code error;
  const std::filesystem::path from = std::filesystem::canonical(data_dir, error);
  const std::filesystem::path to = from.string() + ".removed";
  if (!error) std::filesystem::remove_all(to, error);
  if (!error) std::filesystem::rename(from, to, error);
  if (!error) return {};
  return fail(Code::failed,
              "the cluster has removed this node, but its data directory '" + data_dir +
                  "' cannot be renamed: " + error.message() +
                  "; --rejoin needs a directory that is not a mount point, in a writable parent");
}

}  // namespace perdure::net

#include "net/dev/node_watch.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "net/processes/proc.h"

namespace perdure::net::dev {
namespace {

constexpr std::chrono::milliseconds reaction_time{1500};

// `node nodemon --watch src` is another program.
bool is_node_watch(const std::vector<std::string>& arguments) {
  if (arguments.empty() || std::filesystem::path(arguments[0]).filename() != "node") return false;
  return std::ranges::count(arguments, "--watch") > 0 && arguments[1].starts_with('-');
}

}  // namespace

void NodeWatch::find_among(const std::vector<pid_t>& processes) {
  watchers_ = processes;
  std::erase_if(watchers_, [](pid_t pid) { return !is_node_watch(arguments_of(pid)); });
  programs_ = processes;
  std::erase_if(programs_,
                [this](pid_t pid) { return std::ranges::count(watchers_, parent_of(pid)) == 0; });
}

bool NodeWatch::has_missed_edit() {
  const auto now = std::filesystem::file_time_type::clock::now();
  Activity activity{.watchers = watchers_, .programs = programs_};
  for (const pid_t pid : watchers_)
    activity.faults_of_ended_children += faults_of_ended_children(pid);
  if (std::exchange(activity_, activity) != activity) last_active_ = now;
  if (!edit_ || now < edit_->time + reaction_time) return false;
  const Edit edit = *std::exchange(edit_, std::nullopt);
  if (watchers_.empty()) return false;
  if (last_active_ < edit.time)
    return imported_.contains(edit.file) || programs_.size() < watchers_.size();
  imported_.insert(edit.file);
  return false;
}

}  // namespace perdure::net::dev

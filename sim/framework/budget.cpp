#include "sim/framework/budget.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>

#include "faults/catalogue.h"

namespace perdure::sim {

void Budget::add_set(std::string name, std::set<std::string> hosts, std::uint32_t disks_to_lose) {
  sets_[std::move(name)] = {.hosts = std::move(hosts), .disks_to_lose = disks_to_lose};
}

std::set<std::string> Budget::lost_in(const Set& set) const {
  std::set<std::string> lost;
  std::ranges::set_intersection(set.hosts, lost_, std::inserter(lost, lost.begin()));
  return lost;
}

Result<void> Budget::spend(const faults::Fault& fault) {
  const faults::Entry& entry = faults::entry(kind_of(fault));
  std::string why;
  if (entry.loses_data || entry.risks_data) why = spend_disk(fault);
  if (entry.kind == faults::Kind::wrong_clock) why = spend_clock(host_of(fault));
  if (why.empty() && lasts_for_ever(fault)) why = spend_lasting();
  if (why.empty()) return {};
  refused_.push_back(show(fault) + ": " + why);
  return fail(Code::full, std::move(why));
}

std::string Budget::spend_disk(const faults::Fault& fault) {
  const std::string host = host_of(fault);
  const bool is_loss = faults::entry(kind_of(fault)).loses_data;
  const bool is_rotation = kind_of(fault) == faults::Kind::disk_rotation;
  if (is_rotating_ || (is_rotation && (!lost_or_at_risk_.empty() || has_lasting_)))
    return "a rotation of disks leaves no copy to spare";
  if (host.empty()) return "";
  std::set<std::string> disks = lost_or_at_risk_;
  disks.insert(host);
  if (is_loss || !lost_.empty()) {
    if (std::string why = why_too_many(host, disks); !why.empty()) return why;
  }
  if (has_lasting_ && !tolerates_(disks)) return "the lasting faults leave no copy to spare";
  lost_or_at_risk_ = std::move(disks);
  if (is_loss) lost_.insert(host);
  is_rotating_ = is_rotation;
  return "";
}

std::string Budget::why_too_many(const std::string& host,
                                 const std::set<std::string>& disks) const {
  bool is_in_a_set = false;
  for (const auto& [name, set] : sets_) {
    if (!set.hosts.contains(host)) continue;
    is_in_a_set = true;
    const auto others = std::ranges::count_if(
        set.hosts, [&](const std::string& each) { return each != host && disks.contains(each); });
    if (others >= set.disks_to_lose) {
      return fmt::format("{} has already lost {} of the {} disks that it may lose", name, others,
                         set.disks_to_lose);
    }
  }
  return is_in_a_set ? "" : host + " holds the only copy of its data";
}

std::string Budget::spend_lasting() {
  if (!tolerates_) return "this scenario has no checks for a fault that lasts for ever";
  has_lasting_ = tolerates_(lost_or_at_risk_);
  if (has_lasting_) return "";
  return "the system does not promise to go on under that fault and the others that last";
}

std::string Budget::spend_clock(const std::string& host) {
  if (!wrong_clocks_.contains(host) && wrong_clocks_.size() >= wrong_clocks_max_)
    return fmt::format("only {} clocks may be wrong", wrong_clocks_max_);
  wrong_clocks_.insert(host);
  return "";
}

void Budget::refund_ended_faults() {
  has_lasting_ = false;
  wrong_clocks_.clear();
}

void Budget::refund_disks() {
  lost_.clear();
  lost_or_at_risk_.clear();
  is_rotating_ = false;
}

std::string Budget::explain() const {
  std::string text;
  for (const auto& [name, set] : sets_) {
    const std::set<std::string> lost = lost_in(set);
    text +=
        lost.empty()
            ? fmt::format("data loss: {} lost no disk", name)
            : fmt::format("data loss: {} lost the disks of {} ({} of the {} that it can tolerate)",
                          name, fmt::join(lost, " "), lost.size(), set.disks_to_lose);
    text += "\n";
  }
  if (sets_.empty()) text += "data loss: no disk was lost\n";
  if (!refused_.empty()) {
    text += fmt::format(
        "data loss: {} faults were skipped to keep enough copies; the last because {}\n",
        refused_.size(), refused_.back());
  }
  return text + "enough copies of all data remain, so the system should have made progress\n";
}

}  // namespace perdure::sim

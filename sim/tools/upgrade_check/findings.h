// Groups the results of replays by handler and cause.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "sim/tools/upgrade_check/replay.h"

namespace perdure::sim::upgrade_check {

class Findings {
 public:
  void add(const StoredJournal& journal, const ReplayResult& result);
  std::uint64_t count(Fit fit) const { return counts_.contains(fit) ? counts_.at(fit) : 0; }

  std::string text() const;  // the groups and what was skipped, in whole lines
  std::string junit(double seconds) const;

 private:
  struct Group {
    ReplayResult first;
    std::uint64_t unfinished = 0, completed = 0;
    std::vector<std::string> ids;  // the first few
    std::string text(const std::string& handler) const;
  };

  std::map<Fit, std::uint64_t> counts_;
  std::map<std::pair<std::string, std::string>, Group> groups_;
  std::map<std::string, std::uint64_t> compatible_, skipped_;  // by handler, and by cause
};

// One line of --json, without its end.
std::string json_line(const StoredJournal& journal, const ReplayResult& result);

}  // namespace perdure::sim::upgrade_check

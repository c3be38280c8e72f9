// sim/perdure/workloads/races/api_model.h
//
// Which responses the admin API, SQL and the ingress may give about an invocation.  A response is
// right if some state that the invocation had during the request justifies it (model/timeline.h),
// and a command that was acknowledged is in the log, once.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/perdure/model/timeline.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {

enum class ApiCall { cancel, kill, pause, resume, purge, purge_journal, output, attach, status };
std::string_view name_of(ApiCall call);  // as in its path

class ApiModel {
 public:
  using Id = wire::InvocationId;
  struct Window {  // from the sending of a request until now
    Nanos from = 0;
    WallTime earliest;  // of the servers' clocks then
  };

  ApiModel(Universe& universe, const Timeline& timeline, std::vector<std::string> nodes)
      : universe_(universe), timeline_(timeline), nodes_(std::move(nodes)) {}

  Window open() const;
  void sending(ApiCall call, const Id& id);

  // Each takes a response that has just arrived.  Returns what is wrong with it, or nothing.
  std::string check(ApiCall call, const Id& id, Window window, const Answered& response) const;
  std::string check_send(const Id& id, Window window, const Answered& response) const;
  // For `SELECT id, status, journal_size FROM sys_invocation_status`, with a filter that `ids`
  // pass.
  std::string check_rows(const std::vector<Id>& ids, Window window, const Answered& response) const;
  // Whether every request in the window must have seen the same state of each.
  bool are_unchanged(const std::vector<Id>& ids, Window window) const;

 private:
  std::vector<InvocationState> visible(const Id& id, Window window) const;
  std::string check_command(ApiCall call, const Id& id, Window window, int status) const;

  Universe& universe_;
  const Timeline& timeline_;
  const std::vector<std::string> nodes_;
  const Nanos created_at_ = universe_.loop.now();
  std::map<std::pair<Id, std::string_view>, std::size_t> sent_;  // by command
};

}  // namespace perdure::sim

// sim/perdure/cluster/close_trace.h
//
// Hands everything on, and shows the checker of the metadata group what is too fine for other
// runs.  A host whose disk was lost is another member from then on: "n2", then "n2 with disk 1".
#pragma once

#include <functional>
#include <string>

#include "engine/io/trace.h"
#include "sim/framework/world/host.h"
#include "sim/framework/world/universe.h"
#include "sim/perdure/check/raft_history.h"

namespace perdure::sim {

class CloseTrace final : public io::Trace {
 public:
  // `then` is called after each event that was seen.
  CloseTrace(
      Universe& universe, Host& host, RaftGroup& group, io::Trace& below,
      std::function<void()> then = [] {});

  bool wants(io::Level) const override { return true; }
  void event(io::Level level, std::string_view name,
             std::initializer_list<io::Field> fields) override;
  void count(std::string_view name, std::uint64_t by) override { below_.count(name, by); }
  void took(std::string_view name, Duration span) override { below_.took(name, span); }
  bool rarely(std::string_view site) override { return below_.rarely(site); }

 private:
  Universe& universe_;
  Host& host_;
  RaftGroup& group_;
  io::Trace& below_;
  const std::string member_;
  const std::function<void()> then_;
};

std::string raft_member_name(const Host& host);  // Each of its volumes is another member.

}  // namespace perdure::sim

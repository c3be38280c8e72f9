// sim/perdure/workloads/components/log_peers.h
//
// log::Servers over io::Peers, for hosts that run a log server and nothing else.
//
//     frame   kind u8 | number u64 | partition u32 | bytes
#pragma once

#include <functional>
#include <map>
#include <string>

#include "engine/io/fibers.h"
#include "engine/io/peers.h"
#include "engine/io/world.h"
#include "engine/log/server.h"
#include "sim/perdure/workloads/components/log_registers.h"

namespace perdure::sim {

class LogPeers final : public log::Servers {
 public:
  LogPeers(io::World& world, LogRegisters& registers);
  ~LogPeers() override;

  // Frames that came before are lost.
  void serve(log::Server& server) { server_ = &server; }
  // Who is told of what this node says to others about its copies, before it is sent.
  struct Ear {
    std::function<void(std::string_view frame)> frame;
    std::function<void(std::string_view question, std::string_view answer)> answer;
  };
  void overheard_by(Ear ear) { ear_ = std::move(ear); }

  Result<std::string> ask(NodeId node, PartitionId partition, std::string_view question,
                          Instant deadline) override;
  Result<void> tell(NodeId node, PartitionId partition, std::string frame) override;
  std::vector<log::Candidate> members() const override;

 private:
  struct Pending {
    NodeId to;
    io::Event* done;
    Result<std::string>* answer;
    bool has_ended = false;
  };
  Result<void> wait_unless_silent(const Pending& asked, Instant deadline);
  void on_frame(io::ShardAddress from, const std::string& frame);
  void on_link(const io::Link& link);
  void answer(NodeId to, std::uint64_t number, const Result<std::string>& answer);

  io::World& world_;
  LogRegisters& registers_;
  log::Server* server_ = nullptr;
  Ear ear_;
  std::map<std::uint64_t, Pending> pending_;
  std::uint64_t next_number_;
  io::Group serving_;
};

}  // namespace perdure::sim

// The clients and the operator of the backup scenario.
//
// Each request appends a unique token to a list, mostly through a call or a send from another
// partition. The operator asks for restore points meanwhile.
//
//     backup-covers-acked   a manual point has every request acknowledged before it was asked for
//     restore-exactly-once  a restored list gets exactly the tokens whose requests are in the
//     point;
//                           after every request is repeated, it has each token once
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/workloads/backup/bucket_checker.h"

namespace perdure::sim {

class Transfers {
 public:
  Transfers(Experiment& experiment, const Ledger& ledger, const BucketChecker& bucket);

  // Sends requests to these nodes until stop().
  void start(const std::vector<std::string>& nodes);
  void stop() { stopped_ = true; }

  // Checks the cluster that was restored from `point`, and then asks it for a restore point.
  void start_audit(const std::vector<std::string>& nodes, const backup::Point& point);
  void expect_no_backups() { has_backups_ = false; }  // of the audited cluster
  bool audited() const { return audited_; }

 private:
  struct Request {
    std::string key, token, target, body;
    std::optional<Nanos> acknowledged;
  };
  using Nodes = std::vector<std::string>;

  Request draw_request(io::World&, std::uint32_t client, std::uint32_t number) const;
  bool send(io::World&, const Nodes&, const Request&, const std::function<bool()>& gives_up);
  void run_client(io::World&, const Nodes&, std::uint32_t client);
  std::optional<std::uint64_t> create_point(io::World&, const Nodes&,
                                            const std::function<bool()>& gives_up);
  void run_operator(io::World&, const Nodes&);
  void run_audit(io::World&, const Nodes&, const backup::Point&);
  bool lists_become(io::World&, const Nodes&, const std::set<std::string>& tokens,
                    const char* when);
  bool is_in(const backup::Point&, const Request&) const;

  Experiment& experiment_;
  const Ledger& ledger_;
  const BucketChecker& bucket_;
  const std::uint32_t clients_, operations_, keys_;
  const Duration gap_;
  std::vector<Request> requests_;
  bool stopped_ = false, audited_ = false, has_backups_ = true;
};

}  // namespace perdure::sim

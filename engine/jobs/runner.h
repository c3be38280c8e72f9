// Carries out the running jobs, each in a fiber of its own, while this node leads the metadata
// group. Two runners may overlap during a change of leader; job.h says why that is safe.
#pragma once

#include <functional>
#include <set>
#include <span>
#include <vector>

#include "engine/admin/admin.h"
#include "engine/base/usage.h"
#include "engine/io/fibers.h"
#include "engine/jobs/selection.h"
#include "engine/jobs/store.h"

namespace perdure::jobs {

class Runner {
 public:
  struct Parts {
    io::World& world;
    metadata::Metadata& metadata;
    admin::Needs admin;
    std::function<bool()> leads;
    std::function<bool()> may_defer = {};  // Every node knows `wire::release_8`.
    admin::Options admin_options = {};
  };

  explicit Runner(Parts parts);
  void start();
  void stop();  // parks

 private:
  void watch();
  void run(admin::JobId id);
  Result<void> run_until_interrupted(StoredJob stored);
  Result<void> run_listed(StoredJob& stored, std::span<const Match> matches);
  Result<void> run_stored_page(StoredJob& stored);
  Result<void> end_job(StoredJob& stored, std::string_view error);
  std::vector<Outcome> act_on_page(const StoredJob& stored);
  Outcome act_on(const StoredJob& stored, const wire::InvocationId& id);
  // Stores a transition, and updates `stored`. Error: conflict, if the transition was refused.
  Result<void> advance(StoredJob& stored, const std::function<bool(StoredJob&)>& transition);
  bool is_superseded(const StoredJob& stored);

  const Parts parts_;
  Store store_;
  Usage<"jobs.running", std::set<admin::JobId>> running_;
  io::Group fibers_;
};

}  // namespace perdure::jobs

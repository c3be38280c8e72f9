// Creates, lists and stops jobs for the admin API of any node.
#pragma once

#include <functional>

#include "engine/admin/actions.h"
#include "engine/admin/jobs.h"
#include "engine/jobs/store.h"

namespace perdure::jobs {

class Service final : public admin::Jobs {
 public:
  struct Parts {
    io::World& world;
    metadata::Metadata& metadata;
    admin::Queries& queries;
    std::function<bool()> is_enabled;  // whether every node of the cluster can run jobs
    // For the dry run of an action. If it is empty, a preview only counts.
    std::function<admin::ActionResult(const admin::JobRequest&, const wire::InvocationId&)>
        try_action = {};
    // Returns a name in the filter that a node which may run the job does not know, or "".
    std::function<std::string(std::string_view)> unknown_name_in = {};
  };

  explicit Service(Parts parts) : parts_(std::move(parts)), store_(parts_.world, parts_.metadata) {}

  admin::OrRefused<admin::JobPreview> preview(const admin::JobRequest& request) override;
  admin::OrRefused<admin::Job> create(const admin::JobRequest& request) override;
  admin::OrRefused<std::vector<admin::Job>> list() override;
  admin::OrRefused<admin::Job> cancel(admin::JobId id) override;

 private:
  const Parts parts_;
  Store store_;
};

}  // namespace perdure::jobs

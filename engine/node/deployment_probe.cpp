#include "engine/node/deployment_probe.h"

#include <algorithm>
#include <utility>

#include "engine/invoker/request.h"
#include "engine/io/fibers.h"

namespace perdure::node {
namespace {

constexpr std::size_t suspected_deployments_max = 16;
constexpr Duration deployment_probe_interval = std::chrono::seconds(1);
constexpr Duration deployment_probe_timeout = std::chrono::seconds(2);
constexpr Duration own_suspicion_lasts = std::chrono::seconds(30);
constexpr Duration peer_suspicion_lasts = std::chrono::seconds(2);

// Any status counts: a deployment that responds with errors does so to every node.
bool responds(io::World& world, invoker::OutgoingRequest probe) {
  const Instant deadline = world.fibers.now() + deployment_probe_timeout;
  const auto call = world.http.call(probe.target, std::move(probe.request), deadline);
  if (!call) return call.error().code == Code::retry_later;  // All connections are in use.
  (*call)->finish();
  return (*call)->response(deadline).has_value();
}

Result<invoker::OutgoingRequest> probe_for(const wire::Schema& schema, const std::string& name) {
  TRY(id, wire::DeploymentId::from_text(name));
  const auto deployment = std::ranges::find(schema.deployments, id, &wire::Deployment::id);
  if (deployment == schema.deployments.end()) return fail(Code::not_found, "it was removed");
  return invoker::probe_request_for(*deployment);
}

}  // namespace

DeploymentProbe::Suspect* DeploymentProbe::find_or_add(const std::string& deployment) {
  const bool has_space = suspects_.size() < suspected_deployments_max;
  return has_space || suspects_.contains(deployment) ? &suspects_[deployment] : nullptr;
}

void DeploymentProbe::note_failed_attempt(const std::string& deployment) {
  if (Suspect* const suspect = find_or_add(deployment))
    suspect->own_until = world_.fibers.now() + own_suspicion_lasts;
}

// A node that has given up its partitions makes no attempts. It keeps its suspicion for as long as
// another node reaches the deployment.
void DeploymentProbe::note_report_of_peer(const membership::HealthReport& report) {
  const Instant now = world_.fibers.now();
  for (const std::string& deployment : report.lost_deployments) {
    if (Suspect* const suspect = find_or_add(deployment))
      suspect->peer_until = now + peer_suspicion_lasts;
  }
  for (const std::string& deployment : report.reached_deployments) {
    const auto found = suspects_.find(deployment);
    if (found != suspects_.end() && found->second.is_reached == false &&
        now < found->second.own_until)
      found->second.own_until = now + own_suspicion_lasts;
  }
}

void DeploymentProbe::poll(const wire::Schema& schema, io::Group& group) {
  const Instant now = world_.fibers.now();
  std::erase_if(suspects_, [now](const auto& entry) {
    const Suspect& suspect = entry.second;
    return !suspect.is_probing && now >= std::max(suspect.own_until, suspect.peer_until);
  });
  for (auto& [deployment, suspect] : suspects_) {
    if (suspect.is_probing || now < suspect.next_probe) continue;
    Result<invoker::OutgoingRequest> request = probe_for(schema, deployment);
    if (!request) {
      suspect = {};
      continue;
    }
    suspect.is_probing = true;
    suspect.next_probe = now + deployment_probe_interval;
    const auto probe = [this, &probed = suspect, request = *std::move(request)] {
      probed.is_reached = responds(world_, request);
      probed.is_probing = false;
      if (probed.is_reached == true) probed.own_until = {};
    };
    group.start("node.deployment_probe", probe, io::Stack::large);
  }
}

void DeploymentProbe::add_results(membership::HealthReport& report) const {
  for (const auto& [deployment, suspect] : suspects_) {
    if (suspect.is_reached == true) report.reached_deployments.push_back(deployment);
    if (suspect.is_reached == false && world_.fibers.now() < suspect.own_until)
      report.lost_deployments.push_back(deployment);
  }
}

}  // namespace perdure::node

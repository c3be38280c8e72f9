#include "engine/node/deployment_probe.h"

#include <algorithm>
#include <utility>

#include "engine/invoker/request.h"
#include "engine/io/fibers.h"

namespace perdure::node {
namespace {

constexpr std::size_t suspected_deployments_max = 16;
constexpr Duration deployment_probe_interval = std::chrono::milliseconds(500);
constexpr Duration deployment_probe_timeout = std::chrono::seconds(2);
constexpr Duration own_suspicion_lasts = std::chrono::seconds(30);
constexpr Duration peer_suspicion_lasts = std::chrono::seconds(2);

// Any status counts: a deployment that responds with errors does so to every node.
// Error: full, if all connections are in use, which shows nothing.
Result<void> await_response(io::World& world, invoker::OutgoingRequest probe) {
  const Instant deadline = world.fibers.now() + deployment_probe_timeout;
  const auto call = world.http.call(probe.target, std::move(probe.request), deadline);
  if (!call)
    return fail(call.error().code == Code::retry_later ? Code::full : Code::failed,
                call.error().detail);
  (*call)->finish();
  TRY_VOID((*call)->response(deadline));
  return {};
}

Result<invoker::OutgoingRequest> probe_for(const wire::Schema& schema, const std::string& name) {
  TRY(id, wire::DeploymentId::from_text(name));
  const auto deployment = std::ranges::find(schema.deployments, id, &wire::Deployment::id);
  if (deployment == schema.deployments.end()) return fail(Code::not_found, "it was removed");
  return invoker::probe_request_for(*deployment);
}

}  // namespace

DeploymentProbe::Suspect* DeploymentProbe::find_or_add(const std::string& deployment) {
  if (suspects_.size() == suspected_deployments_max && !suspects_.contains(deployment)) {
    std::erase_if(suspects_, [now = world_.fibers.now()](const auto& entry) {
      return entry.second.probes == 0 && !entry.second.is_suspected(now);
    });
  }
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
    if (found != suspects_.end() && found->second.history.is_lost() &&
        now < found->second.own_until)
      found->second.own_until = now + own_suspicion_lasts;
  }
}

void DeploymentProbe::poll(const wire::Schema& schema, io::Group& group) {
  const Instant now = world_.fibers.now();
  for (auto& [deployment, suspect] : suspects_) {
    if (!suspect.is_suspected(now)) suspect.history.stopped();
    if (!suspect.is_suspected(now) || now < suspect.next_probe) continue;
    Result<invoker::OutgoingRequest> request = probe_for(schema, deployment);
    if (!request) {
      suspect.own_until = suspect.peer_until = {};
      continue;
    }
    ++suspect.probes;
    suspect.next_probe = now + deployment_probe_interval;
    const auto probe = [this, now, &probed = suspect, request = *std::move(request)] {
      const Result<void> responded = await_response(world_, request);
      --probed.probes;
      if (responded) {
        probed.history.succeeded(world_.fibers.now());
        probed.own_until = {};
      } else if (responded.error().code != Code::full) {
        probed.history.failed(now, world_.fibers.now());
      }
    };
    group.start("node.deployment_probe", probe, io::Stack::large);
  }
}

void DeploymentProbe::add_results(membership::HealthReport& report) const {
  for (const auto& [deployment, suspect] : suspects_) {
    if (suspect.history.is_reached(world_.fibers.now()))
      report.reached_deployments.push_back(deployment);
    if (suspect.history.is_lost() && world_.fibers.now() < suspect.own_until)
      report.lost_deployments.push_back(deployment);
  }
}

}  // namespace perdure::node

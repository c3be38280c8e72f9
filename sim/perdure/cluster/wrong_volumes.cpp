#include "sim/perdure/cluster/wrong_volumes.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "engine/wal/storage_marker.h"
#include "sim/perdure/cluster/disk_accidents.h"

namespace perdure::sim {
namespace {

constexpr Nanos accident_poll_interval = 100 * millisecond;

}  // namespace

class WrongVolumes::Accident : public std::enable_shared_from_this<Accident> {
 public:
  Accident(WrongVolumes& all, Host& host, Mistake plan)
      : all_(all),
        universe_(all.experiment_.universe()),
        host_(host),
        plan_(plan),
        unaware_(all.members_),
        earliest_(universe_.loop.now() + nanos(plan.age)),
        is_member_(std::erase(unaware_, &host) > 0) {}

  void begin() { plan_.volume == Volume::empty ? start_empty() : take_snapshot(); }
  bool is_over() const { return is_over_; }

  // A volume that an operator has replaced meanwhile, or that the cluster has admitted, stays.
  void end() {
    if (std::exchange(is_over_, true) || !current_) return;
    all_.replicas_.set_volume_aside(host_, nullptr);
    if (plan_.volume == Volume::old && is_member_)
      all_.old_copies_.erase(all_.old_copies_.find(snapshot_->voters()));
    const bool stays = plan_.volume == Volume::empty
                           ? host_.disk().bytes(wal::marker_path).has_value()
                           : host_.wipes() != wipes_;
    if (stays) return;
    current_->put_back(host_);
    all_.small_disks_.on_volume_returned(host_);
    host_.restart_after(0);
  }

 private:
  void after(Nanos delay, void (Accident::*step)()) {
    universe_.loop.after(delay, Life(), Kind::nemesis, 0, [self = shared_from_this(), step] {
      if (!self->is_over_) (self.get()->*step)();
    });
  }

  void restart(const std::string& fault, const std::string& how) {
    universe_.recorder.count("check." + fault + "s", 1);
    if (universe_.recorder.telling())
      universe_.recorder.tell_fault(host_.life(), fault, host_.name() + " starts " + how, 0);
    wipes_ = host_.wipes();
    host_.restart_after(0);
    after(nanos(plan_.lasts), &Accident::end);
  }

  void take_out_volume() {
    current_.emplace(VolumeSnapshot::take_out(host_));
    all_.replicas_.set_volume_aside(host_, &current_->disk());
  }

  void start_empty() {
    if (host_.disk().durable(wal::marker_path) == nullptr) return end();
    take_out_volume();
    host_.wipe();
    restart("empty_start", "empty");
  }

  void take_snapshot() {
    if (!is_serving(host_)) return after(accident_poll_interval, &Accident::take_snapshot);
    snapshot_.emplace(host_);
    wipes_ = host_.wipes();
    wait_until_outdated();
  }

  bool would_be_minority() const {
    std::size_t voters = snapshot_->voters();
    if (!all_.old_copies_.empty()) voters = std::min(voters, *all_.old_copies_.begin());
    return !is_member_ || 2 * (all_.old_copies_.size() + 1) < voters;
  }

  void wait_until_outdated() {
    if (host_.wipes() != wipes_) return end();
    std::erase_if(unaware_,
                  [this](Host* member) { return snapshot_->is_known_as_outdated_by(*member); });
    if (!unaware_.empty() || universe_.loop.now() < earliest_ || !would_be_minority())
      return after(accident_poll_interval, &Accident::wait_until_outdated);
    plan_.volume == Volume::old ? start_old() : start_spoiled();
  }

  void start_old() {
    if (is_member_) all_.old_copies_.insert(snapshot_->voters());
    take_out_volume();
    snapshot_->put_back(host_);
    all_.small_disks_.on_volume_returned(host_);
    restart("old_start", "from an old snapshot");
  }

  void start_spoiled() {
    const Dice dice = all_.experiment_.dice("accidents.spoiled_file");
    restart("spoiled_start", "with " + snapshot_->spoil_one_file(host_, all_.members_, dice));
  }

  WrongVolumes& all_;
  Universe& universe_;
  Host& host_;
  const Mistake plan_;
  std::vector<Host*> unaware_;  // members that do not know yet that the snapshot is outdated
  std::optional<VolumeSnapshot> snapshot_, current_;
  Nanos earliest_ = 0;
  std::uint64_t wipes_ = 0;
  bool is_member_ = false, is_over_ = false;
};

WrongVolumes::WrongVolumes(Experiment& experiment, CheckedCluster& cluster, SmallDisks& small_disks)
    : experiment_(experiment), replicas_(cluster.replicas()), small_disks_(small_disks) {
  const FleetShape& shape = cluster.shape();
  for (std::uint32_t index = 0; index < shape.nodes; ++index) {
    if ((shape.roles_of(index) & std::to_underlying(membership::NodeRole::metadata)) != 0)
      members_.push_back(cluster.fleet().hosts()[index]);
  }
}

void WrongVolumes::begin(Host& host, Mistake mistake) {
  std::shared_ptr<Accident>& accident = accidents_[host.name()];
  if (accident && !accident->is_over()) return;
  accident = std::make_shared<Accident>(*this, host, mistake);
  accident->begin();
}

void WrongVolumes::end() {
  for (const auto& [host, accident] : accidents_) accident->end();
}

}  // namespace perdure::sim

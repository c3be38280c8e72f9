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

enum class Volume : std::uint8_t { empty, old, spoiled };

// For each old copy that is in use: the number of voters that it knows.
using OldCopies = std::multiset<std::size_t>;

}  // namespace

class WrongVolumes::Accident : public std::enable_shared_from_this<Accident> {
 public:
  struct Plan {
    Volume volume = Volume::empty;
    Nanos snapshot_after = 0, begins_after = 0, lasts = 0;
  };

  Accident(Experiment& experiment, Replicas& replicas, Host& host, Plan plan,
           std::vector<Host*> members, std::shared_ptr<OldCopies> old_copies)
      : experiment_(experiment),
        universe_(experiment.universe()),
        replicas_(replicas),
        host_(host),
        plan_(plan),
        members_(members),
        unaware_(std::move(members)),
        old_copies_(std::move(old_copies)) {
    is_member_ = std::erase(unaware_, &host) > 0;
  }

  void schedule() {
    earliest_ = universe_.loop.now() + plan_.begins_after;
    if (plan_.volume == Volume::empty) return after(plan_.begins_after, &Accident::start_empty);
    after(plan_.snapshot_after, &Accident::take_snapshot);
  }

  // A volume that an operator has replaced meanwhile, or that the cluster has admitted, stays.
  void end() {
    if (std::exchange(is_over_, true) || !current_) return;
    replicas_.set_volume_aside(host_, nullptr);
    if (plan_.volume == Volume::old && is_member_)
      old_copies_->erase(old_copies_->find(snapshot_->voters()));
    const bool stays = plan_.volume == Volume::empty
                           ? host_.disk().bytes(wal::marker_path).has_value()
                           : host_.wipes() != wipes_;
    if (stays) return;
    current_->put_back(host_);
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
    after(plan_.lasts, &Accident::end);
  }

  void take_out_volume() {
    current_.emplace(VolumeSnapshot::take_out(host_));
    replicas_.set_volume_aside(host_, &current_->disk());
  }

  void start_empty() {
    if (host_.disk().durable(wal::marker_path) == nullptr) return;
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
    if (!old_copies_->empty()) voters = std::min(voters, *old_copies_->begin());
    return !is_member_ || 2 * (old_copies_->size() + 1) < voters;
  }

  void wait_until_outdated() {
    if (host_.wipes() != wipes_) return;
    std::erase_if(unaware_,
                  [this](Host* member) { return snapshot_->is_known_as_outdated_by(*member); });
    if (!unaware_.empty() || universe_.loop.now() < earliest_ || !would_be_minority())
      return after(accident_poll_interval, &Accident::wait_until_outdated);
    plan_.volume == Volume::old ? start_old() : start_spoiled();
  }

  void start_old() {
    if (is_member_) old_copies_->insert(snapshot_->voters());
    take_out_volume();
    snapshot_->put_back(host_);
    restart("old_start", "from an old snapshot");
  }

  void start_spoiled() {
    if (!experiment_.budget().spend(faults::WipeDisk{.host = host_.name()})) return;
    const Dice dice = experiment_.dice("accidents.spoiled_file");
    restart("spoiled_start", "with " + snapshot_->spoil_one_file(host_, members_, dice));
  }

  Experiment& experiment_;
  Universe& universe_;
  Replicas& replicas_;
  Host& host_;
  const Plan plan_;
  const std::vector<Host*> members_;  // of the metadata group
  std::vector<Host*> unaware_;        // members that do not know yet that the snapshot is outdated
  const std::shared_ptr<OldCopies> old_copies_;
  std::optional<VolumeSnapshot> snapshot_, current_;
  Nanos earliest_ = 0;
  std::uint64_t wipes_ = 0;
  bool is_member_ = false, is_over_ = false;
};

WrongVolumes::WrongVolumes(Experiment& experiment, CheckedCluster& cluster, Counts counts) {
  const FleetShape& shape = cluster.shape();
  std::vector<Volume> volumes(counts.empty, Volume::empty);
  volumes.resize(volumes.size() + counts.old, Volume::old);
  volumes.resize(volumes.size() + counts.spoiled, Volume::spoiled);
  std::vector<Host*> unused = cluster.fleet().hosts(), members;
  CHECK(volumes.size() <= unused.size());
  for (std::uint32_t index = 0; index < shape.nodes; ++index) {
    if ((shape.roles_of(index) & std::to_underlying(membership::NodeRole::metadata)) != 0)
      members.push_back(unused[index]);
  }
  Dice dice = experiment.dice("accidents.empty_starts");
  const Nanos first = dice.below(15 * second);
  const auto old_copies = std::make_shared<OldCopies>();
  for (const Volume volume : volumes) {
    Host* const host = unused[dice.below(unused.size())];
    std::erase(unused, host);
    Accident::Plan plan{.volume = volume,
                        .begins_after = first + dice.log_between(millisecond, 8 * second),
                        .lasts = dice.between(second, 12 * second)};
    if (volume != Volume::empty) plan.snapshot_after = dice.below(plan.begins_after);
    accidents_.push_back(std::make_shared<Accident>(experiment, cluster.replicas(), *host, plan,
                                                    members, old_copies));
    accidents_.back()->schedule();
  }
}

void WrongVolumes::end() {
  for (const std::shared_ptr<Accident>& accident : accidents_) accident->end();
}

}  // namespace perdure::sim

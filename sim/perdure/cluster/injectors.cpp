#include "sim/perdure/cluster/injectors.h"

#include <functional>
#include <utility>

#include "sim/perdure/cluster/disk_accidents.h"
#include "sim/perdure/cluster/full_cluster.h"

namespace perdure::sim {
namespace {

// As in the framework, a fault of an unknown host has no effect.
template <class Each>
void set_injector(Experiment& experiment, CheckedCluster& cluster,
                  std::function<void(Host&, const Each&)> inject) {
  experiment.fault_hooks().injectors[Each::kind] =
      [&cluster, inject = std::move(inject)](const faults::Fault& fault) {
        const std::uint32_t index = cluster.shape().index_of(host_of(fault));
        if (index < cluster.shape().nodes)
          inject(*cluster.fleet().hosts()[index], std::get<Each>(fault));
      };
}

}  // namespace

Injectors::Injectors(Experiment& experiment, CheckedCluster& cluster, LatentCorruption& corruption,
                     std::uint64_t segment_bytes)
    : small_disks_(experiment, cluster.fleet().hosts(), segment_bytes),
      wrong_volumes_(experiment, cluster, small_disks_) {
  using enum WrongVolumes::Volume;
  set_injector<faults::SmallDisk>(experiment, cluster, [this](Host& host, const auto& fault) {
    small_disks_.shrink(host, fault);
  });
  set_injector<faults::EmptyVolume>(experiment, cluster, [this](Host& host, const auto& fault) {
    wrong_volumes_.begin(host, {.volume = empty, .lasts = fault.lasts});
  });
  set_injector<faults::OldVolume>(experiment, cluster, [this](Host& host, const auto& fault) {
    wrong_volumes_.begin(host, {.volume = old, .age = fault.age, .lasts = fault.lasts});
  });
  set_injector<faults::SpoiledFile>(experiment, cluster, [this](Host& host, const auto& fault) {
    wrong_volumes_.begin(host, {.volume = spoiled, .age = fault.age});
  });
  set_injector<faults::LatentCorruption>(experiment, cluster,
                                         [&](Host& host, const auto& /*fault*/) {
                                           if (is_serving(host)) corruption.damage(host);
                                         });
  set_injector<faults::DiskRotation>(experiment, cluster, [&](Host& host, const auto& fault) {
    rotation_ = start_disk_rotation(experiment, cluster.fleet(),
                                    cluster.shape().index_of(host.name()), fault.disks);
  });
  experiment.fault_hooks().injectors[faults::Kind::full_cluster] = [&](const faults::Fault& fault) {
    start_filling(experiment, cluster.fleet(), small_disks_,
                  std::get<faults::FullCluster>(fault).lasts);
  };
}

void Injectors::end() {
  wrong_volumes_.end();
  if (rotation_) rotation_->is_cancelled = true;
}

}  // namespace perdure::sim

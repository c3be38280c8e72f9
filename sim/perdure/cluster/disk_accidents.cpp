#include "sim/perdure/cluster/disk_accidents.h"

#include <algorithm>

#include "engine/cluster/identity.h"
#include "engine/wal/mark_loglet.h"
#include "engine/wal/storage_marker.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

std::vector<wal::LogletState> loglets_on(Host& host) {
  std::vector<wal::LogletState> all;
  for (const ShardView& shard : shards_on(host)) {
    for (const auto& [stream, wal] : shard.wals())
      std::ranges::copy(wal->loglets(), std::back_inserter(all));
  }
  std::erase_if(all, [](const wal::LogletState& one) {
    return log::partition_of(one.loglet).raw() >= UINT32_MAX;
  });
  return all;
}

cluster::WriteMarks marks_on(Host& host) {
  cluster::WriteMarks marks;
  for (const ShardView& shard : shards_on(host)) {
    for (const auto& [stream, wal] : shard.wals()) {
      for (std::uint32_t number = 0; number <= shard.first_stream() + stream; ++number) {
        if (const auto held = wal->find(wal::mark_loglet(number)))
          marks.raise({.stream = number, .count = held->trim_point.raw()});
      }
    }
  }
  return marks;
}

std::vector<std::string> all_files(const DiskStore& disk) {
  std::vector<std::string> files;
  for (const DiskStore::Entry& entry : disk.all_entries()) {
    if (!entry.is_folder) files.push_back(entry.path);
  }
  return files;
}

void overwrite(DiskStore& disk, const std::string& path, const std::string& bytes) {
  const DiskStore::Inode file = disk.open(path, io::Open::existing).value();
  CHECK(disk.truncate(file, 0).has_value());
  (void)disk.write(file, 0, bytes);  // A full disk leaves the file cut short instead.
  CHECK(disk.sync(file, disk.write_number()).has_value());
  disk.release(file);
}

// Replaces the files whose paths start with `prefix` by those of `old`.
void put_back_files(DiskStore& disk, const DiskStore& old, const std::string& prefix) {
  for (const std::string& path : all_files(disk)) {
    if (path.starts_with(prefix)) CHECK(disk.remove(path).has_value());
  }
  for (const std::string& path : all_files(old)) {
    if (!path.starts_with(prefix)) continue;
    disk.release(disk.open(path, io::Open::create).value());
    overwrite(disk, path, old.bytes(path).value());
  }
}

}  // namespace

bool is_serving(Host& host) {
  const std::vector<ShardView> shards = shards_on(host);
  return !shards.empty() && std::ranges::all_of(shards, &ShardView::is_serving);
}

bool counts_disk_as_full(Host& host) {
  return std::ranges::any_of(shards_on(host), [](const ShardView& shard) {
    return shard.state() && shard.state()->disk().is_full();
  });
}

void await_disk_measurements(Universe& universe, std::span<Host* const> hosts) {
  const auto is_assessing = [](Host* host) {
    return std::ranges::any_of(shards_on(*host),
                               [](const ShardView& shard) { return shard.is_assessing_disk(); });
  };
  const auto are_done = [&] { return std::ranges::none_of(hosts, is_assessing); };
  (void)universe.run_until(universe.loop.now() + second, are_done);
}

void enlarge_disk(Experiment& experiment, Host& host) {
  host.disk().leave_free(experiment.universe().weather.disk_bytes);
  host.disk().overstate_free(0);
}

VolumeSnapshot::VolumeSnapshot(Host& host)
    : disk_(host.disk()), tables_(host.tables()), wipes_(host.wipes()) {
  disk_.power_loss();
  disk_.heal();
  const std::vector<ShardView> shards = shards_on(host);
  if (shards.empty()) return;
  const cluster::Layout& layout = shards.front().layout();
  const metadata::RaftMetadata* const member = shards.front().metadata_member();
  const std::size_t voters = member == nullptr ? 0 : member->raft().configuration().voters.size();
  node_ = layout.node;
  is_own_cluster_ = node_ == cluster::founder && (layout.incarnation == 1 || member) && voters <= 1;
  is_from_first_start_ = layout.incarnation == 1 && (!is_serving(host) || is_own_cluster_);
  if (!is_serving(host)) return;
  loglets_ = loglets_on(host);
  marks_ = marks_on(host);
  voters_ = voters;
}

VolumeSnapshot VolumeSnapshot::take_out(Host& host) {
  if (host.up()) host.crash(Death::power_loss);
  return VolumeSnapshot(host);
}

bool VolumeSnapshot::is_outdated_on(Host& host) const {
  if (host.wipes() != wipes_ || host.disk().damaged()) return false;
  if (is_from_first_start_) return true;
  if (!loglets_) return false;
  return std::ranges::any_of(loglets_on(host), [&then = *loglets_](const wal::LogletState& now) {
    const auto before = std::ranges::find(then, now.loglet, &wal::LogletState::loglet);
    return now.last > now.trim_point && (before == then.end() || before->last < now.last);
  });
}

std::vector<std::uint32_t> VolumeSnapshot::later_streams_on(Host& member) const {
  const std::vector<ShardView> shards = shards_on(member);
  if (shards.empty() || !shards.front().metadata_member()) return {};
  const metadata::RaftMetadata& store = *shards.front().metadata_member();
  if (store.raft().durable_last() < store.raft().commit()) return {};
  const auto known =
      wire::decode<cluster::WriteMarks>(store.state().get(cluster::write_marks_key(node_)).value);
  std::vector<std::uint32_t> streams;
  for (const cluster::WriteMark& mark : known.value().marks) {
    if (mark.count > marks_.count_of(mark.stream)) streams.push_back(mark.stream);
  }
  return streams;
}

bool VolumeSnapshot::is_known_as_outdated_by(Host& member) const {
  return loglets_ && !later_streams_on(member).empty();
}

bool VolumeSnapshot::has_outdated_log(const std::string& folder,
                                      std::span<Host* const> hosts) const {
  if (!loglets_ && !is_from_first_start_) return false;  // Its marks are unknown.
  return std::ranges::any_of(hosts, [&](Host* member) {
    return std::ranges::any_of(later_streams_on(*member), [&](std::uint32_t stream) {
      return wal::stream_folder(stream) == folder;
    });
  });
}

void VolumeSnapshot::put_back(Host& host) const {
  if (host.up()) host.crash(Death::power_loss);
  host.replace_storage(disk_, tables_);
}

std::optional<std::uint32_t> VolumeSnapshot::last_log_if_outdated(Host& host) const {
  if (!is_serving(host)) return std::nullopt;
  const std::uint32_t streams = shards_on(host).front().layout().streams;
  const std::uint32_t stream = shards_on(host).front().first_stream() + streams - 1;
  const std::uint64_t mark = marks_.count_of(stream);
  if (streams < 2 || mark == 0 || mark >= marks_on(host).count_of(stream)) return std::nullopt;
  return stream;
}

void VolumeSnapshot::put_back_log(Host& host, std::uint32_t stream) const {
  if (host.up()) host.crash(Death::power_loss);
  DiskStore disk = host.disk();
  const std::string folder = wal::stream_folder(stream);
  put_back_files(disk, disk_, folder + "/");
  put_back_files(disk, disk_, "write-marks");
  CHECK(disk.sync_folder(folder) && disk.sync_folder(""));
  host.replace_storage(disk, TableStore(host.tables()));
}

std::string VolumeSnapshot::spoil_one_file(Host& host, std::span<Host* const> hosts,
                                           Dice dice) const {
  if (host.up()) host.crash(Death::power_loss);
  DiskStore disk = host.disk();
  std::vector<std::string> files = all_files(disk);
  // The few files of the log matter most.
  if (dice.below(2) == 0)
    std::erase_if(files, [](const std::string& path) { return !path.ends_with(".segment"); });
  const std::string path = files.at(dice.below(files.size()));
  const std::string bytes = disk.bytes(path).value_or("");
  const std::string old = disk_.bytes(path).value_or(bytes);
  const std::size_t slash = path.rfind('/');
  const std::string folder = slash == std::string::npos ? "" : path.substr(0, slash);
  const bool is_log = path.ends_with(".segment");
  const bool may_be_old = !is_log || has_outdated_log(folder, hosts);
  disk.damage(path, 0, {});
  std::string what;
  if (old != bytes && dice.below(2) == 0 && may_be_old) {
    overwrite(disk, path, old);
    what = "an old " + path;
  } else if (is_log && dice.below(2) == 0 && may_be_old) {
    // The log is then consistent in itself, so only the write marks show that it is old.
    put_back_files(disk, disk_, folder + "/");
    CHECK(disk.sync_folder(folder).has_value());
    what = "an old " + folder;
  } else if (!bytes.empty() && dice.below(2) == 0) {
    overwrite(disk, path, bytes.substr(0, dice.log_between(1, bytes.size()) - 1));
    what = "a part of " + path;
  } else {
    CHECK(disk.remove(path) && disk.sync_folder(folder));
    what = "no " + path;
  }
  host.replace_storage(disk, TableStore(host.tables()));
  return what;
}

bool stays_refused(Experiment& experiment, Host& host) {
  Universe& universe = experiment.universe();
  universe.recorder.count("check.old_copies", 1);
  host.restart_after(0);
  (void)universe.run_until(universe.loop.now() + 5 * second, [&host] { return is_serving(host); });
  if (is_serving(host)) {
    experiment.report({.check = "old-copy",
                       .subject = "node",
                       .detail = host.name() + " serves from an old copy of its data directory"});
  }
  return !universe.loop.stopped();
}

bool is_refused_soon(Experiment& experiment, Host& host) {
  Universe& universe = experiment.universe();
  universe.recorder.count("check.old_first_nodes", 1);
  host.restart_after(0);
  const auto is_refused = [&host] { return host.disk().durable("refused") != nullptr; };
  (void)universe.run_until(universe.loop.now() + 5 * second, is_refused);
  if (!is_refused()) {
    experiment.report({.check = "old-copy",
                       .subject = "node",
                       .detail = host.name() + " stays a second cluster beside the real one"});
  }
  return !universe.loop.stopped();
}

}  // namespace perdure::sim

#include "sim/framework/disk/disk_store.h"

#include <algorithm>
#include <cstring>
#include <set>

#include "engine/base/check.h"

namespace perdure::sim {

namespace {

Result<std::vector<std::string>> split(std::string_view path) {
  std::vector<std::string> parts;
  if (path.starts_with('/')) return fail(Code::invalid, "path is not relative");
  while (!path.empty()) {
    const std::size_t slash = std::min(path.find('/'), path.size());
    const std::string_view part = path.substr(0, slash);
    if (part == "..") return fail(Code::invalid, "path has '..'");
    if (!part.empty() && part != ".") parts.emplace_back(part);
    path.remove_prefix(std::min(slash + 1, path.size()));
  }
  return parts;
}

std::unexpected<Error> absent(std::string_view path) {
  return fail(Code::not_found, "no such file or folder: " + std::string(path));
}

}  // namespace

DiskStore::DiskStore(std::uint64_t seed, std::uint64_t entity, std::uint64_t capacity)
    : dice_(seed, "disk.power_loss", entity), capacity_(capacity) {
  folders_[root];
}

// --- names ---

Result<DiskStore::Place> DiskStore::find(std::string_view path) const {
  TRY(parts, split(path));
  if (parts.empty()) return fail(Code::invalid, "path names the root");
  Inode folder = root;
  for (std::size_t i = 0; i + 1 < parts.size(); ++i) {
    const Names& names = folders_.at(folder).live;
    const auto next = names.find(parts[i]);
    if (next == names.end() || !folders_.contains(next->second)) return absent(path);
    folder = next->second;
  }
  const Names& names = folders_.at(folder).live;
  const auto last = names.find(parts.back());
  return Place{.folder = folder,
               .name = parts.back(),
               .target = last == names.end() ? std::nullopt : std::optional(last->second)};
}

Result<DiskStore::Inode> DiskStore::find_folder(std::string_view path) const {
  TRY(parts, split(path));
  if (parts.empty()) return root;
  TRY(place, find(path));
  if (!place.target || !folders_.contains(*place.target)) return absent(path);
  return *place.target;
}

void DiskStore::apply(const NameChange& change, Names& names) {
  for (const auto& [name, target] : change) {
    if (target) {
      names[name] = *target;
    } else {
      names.erase(name);
    }
  }
}

void DiskStore::change(Inode folder, NameChange change, bool is_second_half) {
  Folder& changed = folders_.at(folder);
  apply(change, changed.live);
  changed.unsynced.push_back(std::move(change));
  if (has_ordered_names_) ordered_changes_.push_back({folder, is_second_half});
}

// Makes the first `count` durable, and forgets that the others could still become so.
void DiskStore::keep_ordered_changes(std::size_t count) {
  while (count < ordered_changes_.size() && ordered_changes_[count].is_second_half) ++count;
  std::map<Inode, std::size_t> kept;
  for (const OrderedChange& each : std::span(ordered_changes_).first(count)) {
    Folder& folder = folders_.at(each.folder);
    apply(folder.unsynced.at(kept[each.folder]++), folder.durable);
  }
  for (const OrderedChange& each : ordered_changes_) folders_.at(each.folder).unsynced.clear();
  ordered_changes_.clear();
}

std::optional<DiskStore::Inode> DiskStore::look_up(Inode folder, std::string_view name) const {
  const Names& names = folders_.at(folder).live;
  const auto found = names.find(name);
  return found == names.end() ? std::nullopt : std::optional(found->second);
}

std::uint32_t DiskStore::names_of(Inode inode) const {
  const File& file = files_.at(inode);
  if (!file.was_linked) return file.has_name ? 1 : 0;
  return static_cast<std::uint32_t>(std::ranges::count(all_entries(), inode, &Entry::inode));
}

Result<DiskStore::Inode> DiskStore::open(std::string_view path, io::Open mode) {
  TRY(place, find(path));
  if (place.target) {
    if (mode == io::Open::create_new) return fail(Code::conflict, "file exists");
    if (folders_.contains(*place.target)) return fail(Code::invalid, "is a folder");
    ++files_.at(*place.target).held;
    return *place.target;
  }
  if (mode == io::Open::existing) return absent(path);
  const Inode made = next_inode_++;
  files_[made].held = 1;
  files_[made].modified_at = now_;
  change(place.folder, {{place.name, made}});
  return made;
}

void DiskStore::release(Inode file) {
  const auto found = files_.find(file);
  if (found == files_.end() || found->second.held == 0) return;
  if (--found->second.held == 0 && !found->second.has_name) count_used_space();
}

Result<void> DiskStore::rename(std::string_view from, std::string_view to) {
  TRY(source, find(from));
  TRY(target, find(to));
  if (!source.target) return absent(from);
  if (source.folder == target.folder) {
    if (source.name == target.name) return {};
    change(source.folder, {{source.name, std::nullopt}, {target.name, source.target}});
  } else {
    change(target.folder, {{target.name, source.target}});
    change(source.folder, {{source.name, std::nullopt}}, /*is_second_half=*/true);
  }
  if (target.target) count_used_space();
  return {};
}

Result<void> DiskStore::link(std::string_view from, std::string_view to) {
  TRY(source, find(from));
  TRY(target, find(to));
  if (!source.target) return absent(from);
  if (folders_.contains(*source.target)) return fail(Code::invalid, "is a folder");
  if (target.target) return fail(Code::conflict, "file exists");
  files_.at(*source.target).was_linked = true;
  change(target.folder, {{target.name, source.target}});
  return {};
}

Result<void> DiskStore::remove(std::string_view path) {
  TRY(place, find(path));
  if (!place.target) return absent(path);
  if (folders_.contains(*place.target)) return fail(Code::invalid, "is a folder");
  change(place.folder, {{place.name, std::nullopt}});
  count_used_space();
  return {};
}

Result<void> DiskStore::make_folder(std::string_view path) {
  TRY(parts, split(path));
  if (parts.empty()) return {};
  TRY(place, find(path));
  if (place.target) {
    if (folders_.contains(*place.target)) return {};
    return fail(Code::conflict, "a file is there");
  }
  const Inode made = next_inode_++;
  folders_[made];
  change(place.folder, {{place.name, made}});
  return {};
}

Result<void> DiskStore::remove_folder(std::string_view path) {
  TRY(place, find(path));
  if (!place.target) return absent(path);
  if (!folders_.contains(*place.target)) return fail(Code::invalid, "is a file");
  change(place.folder, {{place.name, std::nullopt}});
  count_used_space();
  return {};
}

Result<void> DiskStore::sync_folder(std::string_view path) {
  TRY(inode, find_folder(path));
  keep_ordered_changes(ordered_changes_.size());
  Folder& folder = folders_.at(inode);
  folder.durable = folder.live;
  folder.unsynced.clear();
  collect_garbage();
  return {};
}

Result<std::vector<std::string>> DiskStore::list(std::string_view path) const {
  TRY(inode, find_folder(path));
  std::vector<std::string> names;
  for (const auto& [name, target] : folders_.at(inode).live) names.push_back(name);
  return names;
}

// --- bytes ---

Result<std::size_t> DiskStore::read(Inode file, std::uint64_t at, std::span<std::byte> into) const {
  const std::string& bytes = files_.at(file).bytes;
  if (at >= bytes.size()) return std::size_t{0};
  const std::size_t count = std::min<std::size_t>(into.size(), bytes.size() - at);
  std::memcpy(into.data(), bytes.data() + at, count);
  return count;
}

Result<void> DiskStore::check_room(std::uint64_t grow_by) const {
  if (grow_by == 0) return {};
  if (used_ + grow_by > capacity_) ++writes_beyond_capacity_;
  if (now_ < full_until_ || used_ + grow_by > capacity_) return fail(Code::full, "no space left");
  return {};
}

void DiskStore::apply(const Unsynced& write, std::string& bytes) {
  if (!write.bytes) {
    bytes.resize(write.at);
    return;
  }
  if (bytes.size() < write.at + write.bytes->size()) bytes.resize(write.at + write.bytes->size());
  std::copy(write.bytes->begin(), write.bytes->end(),
            bytes.begin() + static_cast<std::ptrdiff_t>(write.at));
}

Result<void> DiskStore::write(Inode inode, std::uint64_t at, std::string_view bytes) {
  File& file = files_.at(inode);
  const std::uint64_t end = at + bytes.size();
  const std::uint64_t grow_by = end > file.bytes.size() ? end - file.bytes.size() : 0;
  TRY_VOID(check_room(grow_by));
  used_ += grow_by;
  file.modified_at = now_;
  file.unsynced.push_back({.number = ++writes_, .at = at, .bytes = std::string(bytes)});
  apply(file.unsynced.back(), file.bytes);
  return {};
}

Result<void> DiskStore::truncate(Inode inode, std::uint64_t size) {
  File& file = files_.at(inode);
  if (size > file.bytes.size()) TRY_VOID(check_room(size - file.bytes.size()));
  used_ += size;
  used_ -= file.bytes.size();
  file.modified_at = now_;
  file.unsynced.push_back({.number = ++writes_, .at = size, .bytes = std::nullopt});
  apply(file.unsynced.back(), file.bytes);
  return {};
}

Result<std::uint64_t> DiskStore::size(Inode inode) const {
  const auto file = files_.find(inode);
  if (file == files_.end()) return fail(Code::failed, "the file went with the power");
  return file->second.bytes.size();
}

Result<void> DiskStore::sync(Inode inode, std::uint64_t up_to) {
  File& file = files_.at(inode);
  const auto end = std::ranges::find_if(
      file.unsynced, [up_to](const Unsynced& write) { return write.number > up_to; });
  for (auto write = file.unsynced.begin(); write != end; ++write) apply(*write, file.durable);
  file.unsynced.erase(file.unsynced.begin(), end);
  return ordered_changes_.empty() ? Result<void>() : sync_folder("");
}

void DiskStore::fail_sync(Inode inode, std::uint64_t up_to) {
  File& file = files_.at(inode);
  std::erase_if(file.unsynced,
                [&](const Unsynced& write) { return write.number <= up_to && dice_.chance(0.5); });
}

std::uint64_t DiskStore::bytes_free(Nanos now) const {
  return now < full_until_ ? 0 : overstated_ + capacity_ - std::min(capacity_, used_);
}

void DiskStore::damage(std::string_view path, std::uint64_t at, std::string_view bytes) {
  const Result<Place> place = find(path);
  CHECK(place && place->target);
  File& file = files_.at(*place->target);
  for (std::string* const content : {&file.durable, &file.bytes}) {
    if (at < content->size()) bytes.copy(content->data() + at, content->size() - at);
  }
  damaged_ = true;
}

void DiskStore::heal() {
  full_until_ = stalled_until_ = 0;
  slow_ = 1;
  syncs_to_fail_ = reads_to_fail_ = writes_to_fail_ = 0;
  refused_.reset();
}

void DiskStore::keep_faults_of(const DiskStore& previous) {
  slow_ = previous.slow_;
  stalled_until_ = previous.stalled_until_;
  refused_ = previous.refused_;
}

Result<void> DiskStore::check_allowed(Operation operation) const {
  if (!refused_ || refused_->first != operation) return {};
  return fail(refused_->second,
              refused_->second == Code::full ? "disk quota exceeded" : "input/output error");
}

// --- power ---

void DiskStore::power_loss() {
  for (auto& [inode, file] : files_) lose_unsynced(file);
  if (has_ordered_names_) keep_ordered_changes(dice_.below(ordered_changes_.size() + 1));
  for (auto& [inode, folder] : folders_) lose_unsynced(folder);
  collect_garbage();
  count_used_space();
}

void DiskStore::lose_unsynced(File& file) {
  if (!file.unsynced.empty()) {
    enum class SectorFate { keep, drop, tear };
    const auto fate_of_all = static_cast<SectorFate>(dice_.below(3));
    for (const Unsynced& write : file.unsynced) {
      // Half of the time all share one fate: whole tails are kept or lost together.
      const SectorFate fate =
          dice_.chance(0.5) ? fate_of_all : static_cast<SectorFate>(dice_.below(3));
      if (fate == SectorFate::drop) continue;
      if (fate == SectorFate::keep || !write.bytes) {
        apply(write, file.durable);
        continue;
      }
      const std::uint64_t end = write.at + write.bytes->size();
      for (std::uint64_t from = write.at; from < end;) {
        const std::uint64_t to = std::min(end, (from / sector + 1) * sector);
        if (dice_.chance(0.5)) {
          apply({.number = 0, .at = from, .bytes = write.bytes->substr(from - write.at, to - from)},
                file.durable);
        }
        from = to;
      }
      if (physical_sector_ > sector && dice_.chance(0.5))
        garble_physical_sector(write, file.durable);
    }
  }
  file.unsynced.clear();
  file.bytes = file.durable;
  file.held = 0;
}

// The first sector is the likeliest to hold synced bytes too, so it is chosen half of the time.
void DiskStore::garble_physical_sector(const Unsynced& write, std::string& bytes) {
  if (write.bytes->empty()) return;
  const std::uint64_t at = write.at + (dice_.chance(0.5) ? 0 : dice_.below(write.bytes->size()));
  const std::uint64_t begin = at / physical_sector_ * physical_sector_;
  if (begin >= bytes.size()) return;
  const std::size_t length = std::min(physical_sector_, bytes.size() - begin);
  bytes.replace(begin, length, length, dice_.chance(0.5) ? '\0' : static_cast<char>(dice_.next()));
}

void DiskStore::lose_unsynced(Folder& folder) {
  if (!folder.unsynced.empty()) {
    const bool by_prefix = dice_.chance(0.5);
    const std::uint64_t prefix = dice_.below(folder.unsynced.size() + 1);
    for (std::size_t i = 0; i < folder.unsynced.size(); ++i) {
      if (by_prefix ? i < prefix : dice_.chance(0.5)) apply(folder.unsynced[i], folder.durable);
    }
    folder.unsynced.clear();
  }
  folder.live = folder.durable;
}

void DiskStore::count_used_space() {
  for (auto& [inode, file] : files_) file.has_name = false;
  for (const Entry& entry : all_entries()) {
    if (!entry.is_folder) files_.at(entry.inode).has_name = true;
  }
  used_ = 0;
  for (const auto& [inode, file] : files_)
    used_ += file.has_name || file.held > 0 ? file.bytes.size() : 0;
}

void DiskStore::collect_garbage() {
  std::vector<bool> reached(next_inode_);
  std::vector<Inode> to_visit = {root};
  while (!to_visit.empty()) {
    const Inode inode = to_visit.back();
    to_visit.pop_back();
    if (reached[inode]) continue;
    reached[inode] = true;
    const auto folder = folders_.find(inode);
    if (folder == folders_.end()) continue;
    for (const auto& [name, target] : folder->second.live) to_visit.push_back(target);
    for (const auto& [name, target] : folder->second.durable) to_visit.push_back(target);
    for (const NameChange& change : folder->second.unsynced) {
      for (const auto& [name, target] : change) {
        if (target) to_visit.push_back(*target);
      }
    }
  }
  std::erase_if(folders_, [&](const auto& each) { return !reached[each.first]; });
  std::erase_if(files_,
                [&](const auto& each) { return !reached[each.first] && each.second.held == 0; });
}

std::vector<DiskStore::Entry> DiskStore::all_entries() const {
  std::vector<Entry> entries;
  const auto add_contents = [&](Inode folder, const std::string& prefix) {
    for (const auto& [name, target] : folders_.at(folder).live) {
      entries.push_back(
          {.path = prefix + name, .inode = target, .is_folder = folders_.contains(target)});
    }
  };
  add_contents(root, "");
  std::set<Inode> listed;  // Half of a rename may survive, and give a folder two names.
  for (std::size_t next = 0; next < entries.size(); ++next) {
    if (entries[next].is_folder && listed.insert(entries[next].inode).second)
      add_contents(entries[next].inode, entries[next].path + "/");
  }
  return entries;
}

std::vector<DiskStore::ListedFile> DiskStore::all_files() const {
  std::map<Inode, std::string> paths;
  for (const Entry& entry : all_entries()) paths.emplace(entry.inode, entry.path);
  std::vector<ListedFile> listed;
  for (const auto& [inode, file] : files_) {
    if (file.held > 0) paths.emplace(inode, "(deleted)");
    if (paths.contains(inode))
      listed.push_back({.path = paths.at(inode), .bytes = file.bytes.size(), .handles = file.held});
  }
  return listed;
}

std::optional<std::string> DiskStore::durable_bytes(std::string_view path) const {
  const std::string* bytes = durable(path);
  return bytes == nullptr ? std::nullopt : std::optional(*bytes);
}

const std::string* DiskStore::durable(std::string_view path) const {
  const auto parts = split(path);
  if (!parts) return nullptr;
  Inode inode = root;
  for (const std::string& part : *parts) {
    const auto folder = folders_.find(inode);
    if (folder == folders_.end()) return nullptr;
    const auto next = folder->second.durable.find(part);
    if (next == folder->second.durable.end()) return nullptr;
    inode = next->second;
  }
  const auto file = files_.find(inode);
  return file == files_.end() ? nullptr : &file->second.durable;
}

std::optional<std::string> DiskStore::bytes(std::string_view path) const {
  const auto place = find(path);
  if (!place || !place->target || !files_.contains(*place->target)) return std::nullopt;
  return files_.at(*place->target).bytes;
}

}  // namespace perdure::sim

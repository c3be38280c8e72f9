// sim/framework/disk/disk_store.h
//
// The disk of one simulated machine; it outlives processes and power.
//
//     file     bytes     what this process reads        ◄── write, truncate
//              unsynced  the writes that no sync covers, in order
//              durable   what is certain after a power loss     ◄── sync
//
//     folder   live, unsynced, durable                  the same, of names
//
// On a power loss every unsynced write is kept, dropped, or torn at 512-byte lines; of
// the unsynced names of a folder either a prefix survives or each by its own coin.  A
// process crash loses nothing that was written. On a disk with larger physical sectors, a torn
// write may also garble one of them whole, including bytes that had been synced.
//
// With ordered names, as on ext4, the changes of all folders survive as one prefix, and any sync
// makes all of them durable.
//
// A file's space is free once it has no name and no handle, although a power loss may bring it
// back.
//
// Damage (damage.h) changes what is durable, and what is read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/disk.h"
#include "sim/framework/world/draw.h"
#include "sim/framework/world/loop.h"

namespace perdure::sim {

class DiskStore {
 public:
  using Inode = std::uint64_t;
  static constexpr std::size_t sector = 512;

  DiskStore(std::uint64_t seed, std::uint64_t entity, std::uint64_t capacity);

  // Names.  Paths as in engine/io/disk.h.
  Result<Inode> open(std::string_view path, io::Open mode);  // counts as held
  void release(Inode file);
  Result<void> rename(std::string_view from, std::string_view to);
  Result<void> link(std::string_view from, std::string_view to);  // a second name of a file
  Result<void> remove(std::string_view path);
  Result<void> make_folder(std::string_view path);
  Result<void> remove_folder(std::string_view path);
  Result<void> sync_folder(std::string_view path);
  Result<std::vector<std::string>> list(std::string_view path) const;
  void order_names() { has_ordered_names_ = true; }

  static constexpr Inode root = 0;
  std::optional<Inode> look_up(Inode folder, std::string_view name) const;
  bool is_folder(Inode inode) const { return folders_.contains(inode); }
  std::uint32_t names_of(Inode file) const;  // how many it has
  Nanos modified_at(Inode file) const { return files_.at(file).modified_at; }

  // Bytes of an open file.
  Result<std::size_t> read(Inode file, std::uint64_t at, std::span<std::byte> into) const;
  Result<void> write(Inode file, std::uint64_t at, std::string_view bytes);
  Result<void> truncate(Inode file, std::uint64_t size);
  Result<std::uint64_t> size(Inode file) const;
  // Numbers the writes so far; sync() makes those up to one durable.
  std::uint64_t write_number() const { return writes_; }
  Result<void> sync(Inode file, std::uint64_t up_to);
  // A sync that failed: what it covered may never become durable.
  void fail_sync(Inode file, std::uint64_t up_to);

  std::uint64_t bytes_free(Nanos now) const;
  void power_loss();

  // Misfortunes.
  void full_until(Nanos t) { full_until_ = t; }
  // Resizes the disk so that this much is free now. heal() does not undo it.
  void leave_free(std::uint64_t bytes) { capacity_ = used_ + bytes; }
  // From now on bytes_free() shows this much more than there is, as under a quota.
  void overstate_free(std::uint64_t bytes) { overstated_ = bytes; }
  std::uint64_t writes_beyond_capacity() const { return writes_beyond_capacity_; }
  void slow(std::uint32_t times) { slow_ = times; }
  std::uint32_t slow() const { return slow_; }
  void fail_next_syncs(std::uint32_t count) { syncs_to_fail_ = count; }
  void fail_next_reads(std::uint32_t count) { reads_to_fail_ = count; }
  void fail_next_writes(std::uint32_t count) { writes_to_fail_ = count; }
  void stall_until(Nanos t) { stalled_until_ = t; }
  Nanos stalled_until() const { return stalled_until_; }
  // These bytes stand there from now on, within what is durable of the file.
  void damage(std::string_view path, std::uint64_t at, std::string_view bytes);
  bool damaged() const { return damaged_; }
  bool take_sync_failure() { return syncs_to_fail_ > 0 && syncs_to_fail_-- > 0; }
  bool take_read_failure() { return reads_to_fail_ > 0 && reads_to_fail_-- > 0; }
  bool take_write_failure() { return writes_to_fail_ > 0 && writes_to_fail_-- > 0; }
  // Every call of that kind fails with this code, although bytes_free() shows space.
  enum class Operation { create, allocate, write, sync, read, rename, remove, list };
  void refuse(Operation operation, Code code) { refused_ = {operation, code}; }
  void refuse_nothing() { refused_.reset(); }
  Result<void> check_allowed(Operation operation) const;
  void set_physical_sector(std::size_t bytes) { physical_sector_ = bytes; }
  void heal();
  // Takes over a slowdown, a stall and a refusal. They concern the device, whatever it stores.
  void keep_faults_of(const DiskStore& previous);
  void set_now(Nanos now) { now_ = now; }  // before a write: is it full?

  // For checkers: the bytes that a power loss could not take.
  std::optional<std::string> durable_bytes(std::string_view path) const;
  const std::string* durable(std::string_view path) const;  // in place; null: no such file
  std::optional<std::string> bytes(std::string_view path) const;
  struct ListedFile {
    std::string path;  // one of its names, or "(deleted)" if only its handles keep it
    std::uint64_t bytes = 0;
    std::uint32_t handles = 0;
  };
  std::vector<ListedFile> all_files() const;  // each once
  struct Entry {
    std::string path;
    Inode inode = 0;
    bool is_folder = false;
  };
  std::vector<Entry> all_entries() const;  // every name; a folder comes before its contents

 private:
  struct Unsynced {
    std::uint64_t number;
    std::uint64_t at;                  // or the new size
    std::optional<std::string> bytes;  // absent: a truncation
  };
  struct File {
    std::string bytes, durable;
    std::vector<Unsynced> unsynced;
    std::uint32_t held = 0;
    bool has_name = true, was_linked = false;
    Nanos modified_at = 0;
  };
  using Names = std::map<std::string, Inode, std::less<>>;
  using NameChange = std::vector<std::pair<std::string, std::optional<Inode>>>;  // atomic
  struct Folder {
    Names live, durable;
    std::vector<NameChange> unsynced;
  };
  struct OrderedChange {
    Inode folder;
    bool is_second_half;  // of a rename between folders
  };
  struct Place {  // where a path leads
    Inode folder;
    std::string name;
    std::optional<Inode> target;
  };

  static void apply(const NameChange& change, Names& names);
  static void apply(const Unsynced& write, std::string& bytes);
  Result<Place> find(std::string_view path) const;
  Result<Inode> find_folder(std::string_view path) const;
  Result<void> check_room(std::uint64_t grow_by) const;
  void change(Inode folder, NameChange change, bool is_second_half = false);
  void keep_ordered_changes(std::size_t count);
  void lose_unsynced(File& file);
  void lose_unsynced(Folder& folder);
  void garble_physical_sector(const Unsynced& write, std::string& bytes);
  void count_used_space();
  void collect_garbage();

  Dice dice_;
  std::uint64_t capacity_, overstated_ = 0;
  mutable std::uint64_t writes_beyond_capacity_ = 0;
  std::map<Inode, File> files_;
  std::map<Inode, Folder> folders_;
  Inode next_inode_ = 1;
  std::uint64_t writes_ = 0, used_ = 0;
  Nanos now_ = 0, full_until_ = 0, stalled_until_ = 0;
  std::uint32_t slow_ = 1, syncs_to_fail_ = 0, reads_to_fail_ = 0, writes_to_fail_ = 0;
  bool damaged_ = false, has_ordered_names_ = false;
  std::vector<OrderedChange> ordered_changes_;  // that are not synced
  std::optional<std::pair<Operation, Code>> refused_;
  std::size_t physical_sector_ = sector;
};

}  // namespace perdure::sim

#include "sim/framework/tables/tables.h"

#include "engine/base/bytes.h"
#include "engine/base/check.h"
#include "engine/io/disk.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/world/failing_sites.h"
#include "sim/framework/world/host.h"
#include "sim/framework/world/io_step.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

namespace {

using Rows = TableStore::Rows;

void check_run(const io::Run& run) {
  for (std::size_t i = 0; i < run.changes.size(); ++i) {
    const bool changes_are_sorted = i == 0 || run.changes[i - 1].key < run.changes[i].key;
    CHECK(changes_are_sorted);
  }
  for (const io::EraseRange& range : run.erase_ranges) CHECK(range.from < range.to);
}

std::uint64_t hash_of(const io::Run& run) {
  std::uint64_t hash = run.erase_ranges.size();
  for (const io::Change& change : run.changes) {
    hash = hash64(change.key, hash);
    hash = change.value ? hash64(*change.value, hash) : hash + 1;
  }
  return hash;
}

void encode_row(std::string& bytes, std::string_view key, std::string_view value) {
  put_be(bytes, static_cast<std::uint32_t>(key.size()));
  put_be(bytes, static_cast<std::uint32_t>(value.size()));
  bytes.append(key).append(value);
}

Result<Rows> decode(std::string_view bytes) {
  if (bytes.size() < 8) return fail(Code::corrupt, "export is cut off");
  const std::uint64_t sum = get_be<std::uint64_t>(bytes.substr(bytes.size() - 8));
  bytes.remove_suffix(8);
  if (hash64(bytes) != sum) return fail(Code::corrupt, "export does not match its checksum");
  Rows rows;
  while (!bytes.empty()) {
    const auto key_size = get_be<std::uint32_t>(bytes);
    const auto value_size = get_be<std::uint32_t>(bytes.substr(4));
    bytes.remove_prefix(8);
    rows.emplace_hint(rows.end(), bytes.substr(0, key_size), bytes.substr(key_size, value_size));
    bytes.remove_prefix(std::size_t{key_size} + value_size);
  }
  return rows;
}

constexpr std::string_view index_file = "rows";
constexpr std::uint64_t row_files_max = 3;

// Keys with the same first byte share a file, so a file often stays as it is from one export to the
// next. Its name follows from its content. The index has their names as its keys.
std::vector<std::pair<std::string, std::string>> files_of(const Rows& rows, std::uint64_t parts) {
  std::vector<std::string> contents(parts);
  for (const auto& [key, value] : rows)
    encode_row(contents[hash64(std::string_view(key).substr(0, 1)) % parts], key, value);
  std::vector<std::pair<std::string, std::string>> files;
  std::string index;
  for (std::string& content : contents) {
    if (content.empty()) continue;
    const std::uint64_t checksum = hash64(content);
    put_be(content, checksum);
    files.emplace_back(std::to_string(checksum) + ".sst", std::move(content));
    encode_row(index, files.back().first, "");
  }
  put_be(index, hash64(index));
  files.emplace_back(index_file, std::move(index));
  return files;
}

class MemCursor final : public io::Cursor {
 public:
  MemCursor(Shard& shard, std::shared_ptr<const Rows> rows, std::string_view from,
            std::string_view to)
      : shard_(shard), rows_(std::move(rows)), next_(rows_->lower_bound(from)), to_(to) {}

  Result<std::vector<std::pair<std::string, std::string>>> next(std::size_t bytes_max) override {
    using Some = std::vector<std::pair<std::string, std::string>>;
    const Nanos latency =
        shard_.universe().latency(shard_.dice("tables"), shard_.universe().weather.table_read);
    const Result<void> works = draw_site_error(shard_, "scan");
    return shard_.perform<Some>(Kind::tables, bytes_max, latency, [&]() -> Result<Some> {
      TRY_VOID(works);
      Some some;
      for (std::size_t bytes = 0; next_ != rows_->end() && next_->first < to_; ++next_) {
        if (bytes >= bytes_max && !some.empty()) break;
        bytes += next_->first.size() + next_->second.size();
        some.emplace_back(next_->first, next_->second);
      }
      return some;
    });
  }

 private:
  Shard& shard_;
  const std::shared_ptr<const Rows> rows_;
  Rows::const_iterator next_;
  const std::string to_;
};

Result<Rows> read_rows(io::Disk& disk, std::string_view folder, std::string_view name) {
  TRY(file, disk.open(std::string(folder).append("/").append(name), io::Open::existing));
  TRY(size, file->size());
  std::string bytes(size, '\0');
  TRY(count, file->read(0, std::as_writable_bytes(std::span(bytes.data(), bytes.size()))));
  return decode(std::string_view(bytes).substr(0, count));
}

Result<Rows> read_export(io::Disk& disk, std::string_view folder) {
  TRY(index, read_rows(disk, folder, index_file));
  Rows rows;
  for (const auto& [name, nothing] : index) {
    Result<Rows> part = read_rows(disk, folder, name);
    if (!part && part.error().code == Code::not_found)
      return fail(Code::corrupt, "the export lacks " + name);
    if (!part) return part;
    rows.merge(*part);
  }
  return rows;
}

}  // namespace

void TableStore::rot() {
  ++rots;
  for (const auto& [family, rows] : families) rotten.insert(family);
}

void TableStore::make_unreadable(std::string family) {
  if (!families.contains(family)) return;
  ++rots;
  unreadable.insert(std::move(family));
}

void TableStore::ingest(std::string_view family, const io::Run& run) {
  std::shared_ptr<Rows>& rows = families.find(family)->second;
  if (rows.use_count() > 1) rows = std::make_shared<Rows>(*rows);
  for (const io::EraseRange& range : run.erase_ranges) {
    rows->erase(rows->lower_bound(range.from), rows->lower_bound(range.to));
  }
  for (const io::Change& change : run.changes) {
    if (change.value) {
      (*rows)[std::string(change.key)] = *change.value;
    } else if (const auto found = rows->find(change.key); found != rows->end()) {
      rows->erase(found);
    }
  }
}

class MemFamily final : public io::Family {
 public:
  MemFamily(MemTables& tables, std::string name) : tables_(tables), name_(std::move(name)) {}
  ~MemFamily() override { tables_.open_.erase(name_); }

  io::Peek peek(std::string_view key, std::string& value) override {
    if (dice().chance(weather().peek_unknown)) return io::Peek::unknown;
    const auto found = rows()->find(key);
    if (found == rows()->end()) return io::Peek::absent;
    value = found->second;
    return io::Peek::value;
  }
  Result<std::optional<std::string>> get(std::string_view key) override {
    return on_its_way_back(perform<std::optional<std::string>>(hash64(key), read_latency(),
                                                               [&] { return find(key); }));
  }
  Result<std::vector<std::optional<std::string>>> get_all(
      const std::vector<std::string>& keys) override {
    using Values = std::vector<std::optional<std::string>>;
    return on_its_way_back(perform<Values>(keys.size(), read_latency(), [&]() -> Result<Values> {
      Values values;
      for (const std::string& key : keys) values.push_back(find(key));
      return values;
    }));
  }
  Result<std::unique_ptr<io::Cursor>> scan(std::string_view from, std::string_view to) override {
    using Opened = std::unique_ptr<io::Cursor>;
    return on_its_way_back(perform<Opened>(hash64(from), read_latency(), [&]() -> Result<Opened> {
      return std::make_unique<MemCursor>(tables_.shard_, rows(), from, to);
    }));
  }
  Result<void> ingest(io::Run run) override {
    const bool one_ingest_at_a_time = !ingesting_;
    CHECK(one_ingest_at_a_time);
    check_run(run);
    ingesting_ = true;
    const Nanos latency =
        std::min(tables_.shard_.universe().latency(dice(), weather().table_ingest) *
                     tables_.shard_.host().disk().slow(),
                 20 * second);
    const bool fails = one_write_fails() || !draw_site_error(tables_.shard_, "ingest");
    Universe& universe = tables_.shard_.universe();
    if (universe.step_watcher != nullptr && !tables_.shard_.dead()) {
      universe.step_watcher->expect(universe.loop.now() + latency,
                                    {.type = IoStep::Type::tables,
                                     .host = &tables_.shard_.host(),
                                     .operation = "write to the tables"});
    }
    auto done = perform<void>(hash_of(run), latency, [&]() -> Result<void> {
      if (fails) return fail(Code::failed, "ingest failed: input/output error");
      store().ingest(name_, run);
      return {};
    });
    ingesting_ = false;
    return done;
  }
  Result<void> export_to(std::string_view folder) override {
    const auto files =
        files_of(*rows(), tables_.shard_.universe().dice("tables.files").between(1, row_files_max));
    TRY_VOID(tables_.disk_.make_folder(folder));
    for (const auto& [name, bytes] : files) {
      TRY(file, tables_.disk_.open(std::string(folder).append("/").append(name), io::Open::create));
      TRY_VOID(file->truncate(0));
      TRY_VOID(file->write_and_sync(0, as_bytes(bytes)));
    }
    TRY_VOID(tables_.disk_.sync_folder(folder));
    const std::size_t slash = folder.rfind('/');
    return tables_.disk_.sync_folder(slash == folder.npos ? "" : folder.substr(0, slash));
  }
  bool is_final(std::string_view file) const override { return file != index_file; }
  Result<std::vector<std::string>> files() override { return std::vector{name_}; }
  Result<std::uint64_t> verify_file(std::string_view /*name*/) override {
    return on_its_way_back<std::uint64_t>(0);
  }

 private:
  TableStore& store() { return tables_.shard_.host().tables(); }
  std::shared_ptr<const Rows> rows() { return store().families.find(name_)->second; }
  std::optional<std::string> find(std::string_view key) {
    const auto found = rows()->find(key);
    return found == rows()->end() ? std::nullopt : std::optional(found->second);
  }
  Dice& dice() { return tables_.shard_.dice("tables"); }
  const faults::Weather& weather() { return tables_.shard_.universe().weather; }
  Nanos read_latency() { return tables_.shard_.universe().latency(dice(), weather().table_read); }
  // As from the thread of a pool: when it arrives, an ingest may have made it old.
  template <class T>
  Result<T> on_its_way_back(Result<T> read) {
    TRY_VOID(perform<void>(0, read_latency(), []() -> Result<void> { return {}; }));
    TRY_VOID(draw_site_error(tables_.shard_, "get"));
    if (store().unreadable.contains(name_))
      return fail(Code::corrupt, name_ + " has a corrupt block");
    return read;
  }
  // Of the many that an ingest takes.
  bool one_write_fails() {
    constexpr double writes = 50;
    Universe& universe = tables_.shard_.universe();
    return universe.mishaps
        .befalls(faults::Kind::io_error, tables_.shard_.host().name() + "/tables",
                 weather().write_error * writes)
        .has_value();
  }
  template <class T, class Effect>
  Result<T> perform(std::uint64_t payload, Nanos latency, Effect&& effect) {
    return tables_.shard_.perform<T>(Kind::tables, payload, latency, std::forward<Effect>(effect));
  }

  MemTables& tables_;
  const std::string name_;
  bool ingesting_ = false;
};

Result<std::unique_ptr<io::Family>> MemTables::open(std::string_view family) {
  if (shard_.host().tables().rotten.contains(family)) {
    return fail(Code::corrupt, std::string(family) + " is corrupt");
  }
  const bool opened_once = open_.insert(std::string(family)).second;
  CHECK(opened_once);
  auto& families = shard_.host().tables().families;
  if (!families.contains(family)) families.emplace(family, std::make_shared<Rows>());
  return std::make_unique<MemFamily>(*this, std::string(family));
}

Result<void> MemTables::drop(std::string_view family) {
  const bool is_open = open_.contains(family);
  CHECK(!is_open);
  TRY_VOID(draw_site_error(shard_, "drop"));
  auto& families = shard_.host().tables().families;
  if (const auto found = families.find(family); found != families.end()) families.erase(found);
  auto& rotten = shard_.host().tables().rotten;
  if (const auto found = rotten.find(family); found != rotten.end()) rotten.erase(found);
  shard_.host().tables().unreadable.erase(std::string(family));
  return {};
}

Result<void> MemTables::import_family(std::string_view family, std::string_view folder) {
  auto& families = shard_.host().tables().families;
  if (families.contains(family)) return fail(Code::conflict, "family exists");
  TRY(rows, read_export(disk_, folder));
  families.emplace(family, std::make_shared<Rows>(std::move(rows)));
  return {};
}

Result<void> MemTables::verify_export(std::string_view folder) {
  TRY_VOID(read_export(disk_, folder));
  return {};
}

Result<std::vector<std::string>> MemTables::list() {
  std::vector<std::string> names;
  for (const auto& [name, rows] : shard_.host().tables().families) names.push_back(name);
  return names;
}

}  // namespace perdure::sim

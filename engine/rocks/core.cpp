#include "engine/rocks/core.h"

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <algorithm>
#include <mutex>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/rocks/adapted_env.h"
#include "engine/rocks/table_format.h"

namespace perdure::rocks {

namespace {

using rocksdb::Status;

std::optional<std::uint64_t> manifest_number(std::string_view name) {
  constexpr std::string_view prefix = "MANIFEST-";
  return name.starts_with(prefix) ? number_in(name.substr(prefix.size())) : std::nullopt;
}

// An open that cannot switch CURRENT to its new MANIFEST leaves that behind, so retries on a full
// disk would take all space that is freed. Older ones stay: a power loss may undo the last switch.
void remove_unused_manifests(rocksdb::Env& env, const std::string& folder,
                             std::vector<rocksdb::Env::FileAttributes> files) {
  std::erase_if(files, [](const auto& file) { return !manifest_number(file.name); });
  std::string line;
  if (files.size() < 2 || !rocksdb::ReadFileToString(&env, folder + "/CURRENT", &line).ok()) return;
  const auto current = std::ranges::find(files, line, [](auto& file) { return file.name + '\n'; });
  if (current == files.end()) return;
  for (const rocksdb::Env::FileAttributes& file : files) {
    if (manifest_number(file.name) > manifest_number(current->name))
      env.DeleteFile(folder + "/" + file.name).PermitUncheckedError();
  }
}

// RocksDB begins a write-ahead log at each start, and deletes the old ones only at a flush. The
// tables never use that log, so they never flush. A crash can also leave a temporary OPTIONS file.
void remove_files_of_earlier_starts(rocksdb::Env& env, const std::string& folder) {
  std::vector<rocksdb::Env::FileAttributes> files;
  if (!env.GetChildrenFileAttributes(folder, &files).ok()) return;
  for (const rocksdb::Env::FileAttributes& file : files) {
    const bool is_empty_log = file.name.ends_with(".log") && file.size_bytes == 0;
    if (is_empty_log || (file.name.starts_with("OPTIONS-") && file.name.ends_with(".dbtmp")))
      env.DeleteFile(folder + "/" + file.name).PermitUncheckedError();
  }
  remove_unused_manifests(env, folder, std::move(files));
}

class Silent : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  Silent() : Logger(rocksdb::InfoLogLevel::FATAL_LEVEL) {}
  void Logv(const char*, va_list) override {}
  void Logv(rocksdb::InfoLogLevel, const char*, va_list) override {}
};

rocksdb::CompressionType compression(bool wanted) {
  const auto known = rocksdb::GetSupportedCompressions();
  const bool has_lz4 = std::ranges::find(known, rocksdb::kLZ4Compression) != known.end();
  return wanted && has_lz4 ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;
}

rocksdb::ColumnFamilyOptions family_options_of(const Options& options) {
  rocksdb::ColumnFamilyOptions family;
  family.table_factory = table_factory_of(options);
  family.prefix_extractor = prefix_extractor_of(options.scanned_prefix);
  family.compression = compression(options.compress);
  // RocksDB 7.8 gives the bounds of an imported file sequence number 0. It may then take two files
  // of level 0 that share a key for disjoint, and move them down with the older one first. It moves
  // no file between levels whose compression differs. Ingested files use the last entry.
  family.compression_per_level = {compression(!options.compress), family.compression};
  // No memtable is written. Files at level 0 of up to 1.5 times this size have their filters
  // pinned.
  family.write_buffer_size = 2 << 20;
  family.arena_block_size = 4 << 10;
  family.level_compaction_dynamic_level_bytes = true;
  family.level0_file_num_compaction_trigger = level_0_files_max;
  // From here on an export waits for the compaction of level 0, and the next checkpoint for the
  // export. That bounds the level if ingest_delay() does not.
  family.level0_slowdown_writes_trigger = 8 * level_0_files_max;
  family.level0_stop_writes_trigger = family.level0_slowdown_writes_trigger;
  family.target_file_size_base = options.file_bytes;
  family.max_bytes_for_level_base = options.file_bytes * 8;
  family.periodic_compaction_seconds = 0;
  family.ttl = 0;
  return family;
}

rocksdb::Options database_options_of(const Options& options, rocksdb::Env* env) {
  rocksdb::Options database;
  database.env = env;
  database.create_if_missing = true;
  database.info_log = std::make_shared<Silent>();
  database.stats_dump_period_sec = 0;
  database.stats_persist_period_sec = 0;
  database.max_background_jobs = options.background_jobs_max;
  database.max_subcompactions = 1;
  database.max_manifest_file_size = 4 << 20;        // A start reads it twice.
  database.manifest_preallocation_size = 64 << 10;  // The default adds 4 MiB to an empty node.
  database.max_open_files = options.open_files_max;
  database.table_cache_numshardbits = 2;  // Each part of that cache has its own limit of files.
  database.max_file_opening_threads = 1;
  database.allow_concurrent_memtable_write = false;
  database.avoid_flush_during_shutdown = true;
  database.avoid_unnecessary_blocking_io = true;  // a cursor's end deletes no files itself
  database.max_bgerror_resume_count = 0;          // no recovery thread: see broken()
  database.skip_stats_update_on_db_open = true;
  database.skip_checking_sst_file_sizes_on_db_open = true;
  // Nothing reads the OPTIONS file. By newer defaults, a family is created although an error is
  // returned.
  database.fail_if_options_file_error = false;
  database.use_adaptive_mutex = false;
  database.db_host_id = "perdure";
  return database;
}

// While it opens a database, RocksDB reports an I/O error in listing or reading the table files as
// Corruption, and quotes it.  Such an error may pass, unless it says that a file is missing.
bool quotes_io_error(const Status& corruption) {
  const std::string text = corruption.ToString();
  return text.contains("IO error") && !text.contains("No such file or directory");
}

}  // namespace

Error error_of(const Status& status, std::string_view doing) {
  const std::string detail = std::string(doing) + ": " + status.ToString();
  if (status.IsCorruption())
    return {quotes_io_error(status) ? Code::failed : Code::corrupt, detail};
  if (status.IsPathNotFound()) return {Code::corrupt, detail};  // it names a file that is gone
  if (status.IsNoSpace()) return {Code::full, detail};
  if (status.IsNotFound()) return {Code::not_found, detail};
  return {Code::failed, detail};
}

rocksdb::Slice slice_of(std::string_view bytes) { return {bytes.data(), bytes.size()}; }

// Keeps the worst background error.
class Core::Listener : public rocksdb::EventListener {
 public:
  explicit Listener(Core& core) : core_(core) {}

  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) override {
    if (job.status.IsCorruption())
      core_.stop_compacting(job.cf_id, error_of(job.status, "compact"));
  }
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, Status* status) override {
    if (reason == rocksdb::BackgroundErrorReason::kCompaction && status->IsCorruption()) {
      *status = Status::OK();  // it has changed nothing, and is the matter of one family
      return;
    }
    const std::lock_guard guard(lock_);
    if (!worst_.ok() && worst_.severity() >= status->severity()) return;
    worst_ = *status;
  }
  Status worst() const {
    const std::lock_guard guard(lock_);
    return worst_;
  }
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, Status error, bool* recovers) override {
    if (error.severity() >= Status::Severity::kHardError) *recovers = false;
  }

 private:
  Core& core_;
  mutable SpinLock lock_;
  Status worst_;
};

Core::Core(Options options, rocksdb::Env* env)
    : options_(std::move(options)),
      env_(env ? env : rocksdb::Env::Default()),
      database_folder_(options_.data_folder + "/" + options_.folder + "/db"),
      runs_folder_(options_.data_folder + "/" + options_.folder + "/runs"),
      adapted_env_(adapted_env(env_, database_folder_)),
      listener_(std::make_shared<Listener>(*this)),
      database_options_(
          std::make_unique<rocksdb::Options>(database_options_of(options_, adapted_env_.get()))),
      family_options_(std::make_unique<rocksdb::ColumnFamilyOptions>(family_options_of(options_))) {
  database_options_->listeners.push_back(listener_);
}

Result<std::unique_ptr<Core>> Core::open(Options options, rocksdb::Env* env) {
  std::unique_ptr<Core> core(new Core(std::move(options), env));
  TRY_VOID(core->open_database());
  return core;
}

// A name that was never synced takes all that lies below it along when the power goes.
Result<void> Core::make_folder(const std::string& path, const std::string& parent) {
  if (env_->FileExists(path).ok()) return {};
  Status status = env_->CreateDirIfMissing(path);
  std::unique_ptr<rocksdb::Directory> names;
  if (status.ok() && !parent.empty()) status = env_->NewDirectory(parent, &names);
  if (names) status = names->Fsync();
  if (!status.ok()) return std::unexpected(error_of(status, "cannot create the tables directory"));
  return {};
}

Result<void> Core::open_database() {
  const std::string parent = options_.data_folder + "/" + options_.folder;
  TRY_VOID(make_folder(options_.data_folder, ""));
  TRY_VOID(make_folder(parent, options_.data_folder));
  TRY_VOID(make_folder(database_folder_, parent));
  TRY_VOID(make_folder(runs_folder_, parent));
  std::vector<std::string> names{rocksdb::kDefaultColumnFamilyName};
  if (env_->FileExists(database_folder_ + "/CURRENT").ok()) {
    const Status listed =
        rocksdb::DB::ListColumnFamilies(*database_options_, database_folder_, &names);
    if (!listed.ok()) return std::unexpected(error_of(listed, "cannot list column families"));
  }
  remove_files_of_earlier_starts(*env_, database_folder_);
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const std::string& name : names) families.emplace_back(name, *family_options_);
  std::vector<Handle> handles;
  rocksdb::DB* db = nullptr;
  const Status opened =
      rocksdb::DB::Open(*database_options_, database_folder_, families, &handles, &db);
  if (!opened.ok()) return std::unexpected(error_of(opened, "cannot open the tables"));
  db_.reset(db);
  merger_.emplace(*db_);
  for (std::size_t i = 0; i < names.size(); ++i) adopt(names[i], handles[i]);
  std::vector<std::string> left_over;  // of runs that a crash cut short
  if (env_->GetChildren(runs_folder_, &left_over).ok()) {
    for (const std::string& name : left_over) {
      if (!name.starts_with("."))
        env_->DeleteFile(runs_folder_ + "/" + name).PermitUncheckedError();
    }
  }
  return {};
}

Core::~Core() {
  if (!db_) return;
  rocksdb::CancelAllBackgroundWork(db_.get(), true);
  merger_.reset();
  handles_.clear();
  db_->Close().PermitUncheckedError();
}

Result<void> Core::destroy(const Options& options, rocksdb::Env* env) {
  const Core names(options, env);
  const Status gone = rocksdb::DestroyDB(names.database_folder_, *names.database_options_);
  if (!gone.ok()) return std::unexpected(error_of(gone, "cannot delete the tables"));
  return {};
}

// --- families --------------------------------------------------------------------------

Core::Handle Core::find_family(std::string_view name) {
  const std::lock_guard guard(lock_);
  const auto known = handles_.find(name);
  return known == handles_.end() ? nullptr : known->second.get();
}

Core::Handle Core::adopt(std::string_view name, Handle family) {
  const std::lock_guard guard(lock_);
  const bool is_new = handles_.emplace(name, family).second;
  CHECK(is_new);
  return family;
}

std::shared_ptr<rocksdb::ColumnFamilyHandle> Core::shared_handle(std::uint32_t family) {
  const std::lock_guard guard(lock_);
  for (const auto& [name, handle] : handles_) {
    if (handle->GetID() == family) return handle;
  }
  return nullptr;
}

void Core::merge_level_0(Handle family, const io::Run& ingested) {
  if (auto handle = shared_handle(family->GetID())) {
    merger_->consider(std::move(handle), ingested.appended_from);
  }
}

Result<Core::Handle> Core::open_family(std::string_view name) {
  if (const Handle known = find_family(name)) return known;
  Handle handle = nullptr;
  const Status made = db_->CreateColumnFamily(*family_options_, std::string(name), &handle);
  if (!made.ok()) return std::unexpected(error_of(made, "cannot create a column family"));
  return adopt(name, handle);
}

Result<void> Core::drop_family(std::string_view name) {
  std::shared_ptr<rocksdb::ColumnFamilyHandle> handle;
  {
    const std::lock_guard guard(lock_);
    const auto known = handles_.find(name);
    if (known == handles_.end()) return {};
    handle = known->second;
    handles_.erase(known);
  }
  const Status dropped = db_->DropColumnFamily(handle.get());
  if (dropped.ok()) return {};
  // The family still exists, and without its handle it could not be dropped or opened again.
  const std::lock_guard guard(lock_);
  handles_.emplace(name, handle);
  return std::unexpected(error_of(dropped, "cannot drop a column family"));
}

std::vector<std::string> Core::families() {
  const std::lock_guard guard(lock_);
  std::vector<std::string> names;
  for (const auto& [name, handle] : handles_) {
    if (name != rocksdb::kDefaultColumnFamilyName) names.push_back(name);
  }
  return names;
}

// --- health ------------------------------------------------------------------------------

// A hard error is final too, because a database that has resumed aborts at its next ingestion.
// A compaction that lacks space is a soft error, and stops nothing.
std::optional<Error> Core::broken() const {
  const Status worst = listener_->worst();
  if (worst.ok() || worst.severity() < Status::Severity::kHardError) return std::nullopt;
  Error error = error_of(worst, "RocksDB stopped after a fatal background error");
  if (error.code == Code::full) error.code = Code::failed;  // Free space does not help.
  return error;
}

// Else it would be tried every second.  While the database opens no family is known yet: then the
// next try comes here.
void Core::stop_compacting(std::uint32_t family, const Error& why) {
  const std::shared_ptr<rocksdb::ColumnFamilyHandle> found = shared_handle(family);
  if (!found) return;
  {
    const std::lock_guard guard(lock_);
    untold_rot_.emplace(family, why);
  }
  db_->SetOptions(found.get(), {{"disable_auto_compactions", "true"}}).PermitUncheckedError();
}

Result<void> Core::tell_of_rot(Handle family) {
  const std::lock_guard guard(lock_);
  const auto untold = untold_rot_.extract(family->GetID());
  if (untold) return std::unexpected(untold.mapped());
  return {};
}

Database::Usage Core::usage() {
  Database::Usage usage;
  std::uint64_t cache = 0;
  db_->GetAggregatedIntProperty("rocksdb.estimate-table-readers-mem", &usage.memory_bytes);
  db_->GetIntProperty("rocksdb.block-cache-usage", &cache);
  db_->GetAggregatedIntProperty("rocksdb.total-sst-files-size", &usage.file_bytes);
  usage.memory_bytes += cache;
  const std::lock_guard guard(lock_);
  for (const auto& [name, handle] : handles_) {
    std::string files;
    db_->GetProperty(handle.get(), "rocksdb.num-files-at-level0", &files);
    usage.files_at_level_0 += files.empty() ? 0 : std::stoull(files);
  }
  return usage;
}

}  // namespace perdure::rocks

#include "engine/rocks/database.h"

#include <rocksdb/db.h>

#include <algorithm>
#include <iterator>
#include <mutex>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "engine/rocks/core.h"
#include "engine/rocks/cursor.h"

namespace perdure::rocks {

namespace {

using rocksdb::Status;

constexpr std::size_t remembered_tombstones_max = 4096;

// Runs `job` elsewhere and hands its answer back.
template <class Job>
auto away(Offload& offload, Job job) {
  std::optional<decltype(job())> answer;
  offload.run([&] { answer.emplace(job()); });
  CHECK(answer);
  return std::move(*answer);
}

template <class Job>
auto read_away(Offload& offload, Job job) {
  std::optional<decltype(job())> answer;
  offload.read([&] { answer.emplace(job()); });
  CHECK(answer);
  return std::move(*answer);
}

class EmptyCursor : public io::Cursor {
 public:
  Result<std::vector<std::pair<std::string, std::string>>> next(std::size_t) override {
    return std::vector<std::pair<std::string, std::string>>();
  }
};

// One that is new is made by its first run or export, not by being opened: making a column
// family costs several syncs, one after the other, and a server that starts opens them all.
class RocksFamily : public io::Family {
 public:
  RocksFamily(Offload& offload, Core& core, std::string name)
      : offload_(offload), core_(core), name_(std::move(name)), handle_(core.find_family(name_)) {}

  io::Peek peek(std::string_view key, std::string& value) override {
    const Core::Handle handle = this->handle();
    if (handle == nullptr) return io::Peek::absent;
    rocksdb::ReadOptions options;
    options.read_tier = rocksdb::kBlockCacheTier;
    // Not Get(): of a file that is not open it says ok, and gives an empty value.
    bool known = false;
    if (!core_.db().KeyMayExist(options, handle, slice_of(key), &value, &known)) {
      return io::Peek::absent;
    }
    // When the index is not cached, RocksDB 7.8 also claims to know an empty value.
    return known && !value.empty() ? io::Peek::value : io::Peek::unknown;
  }

  using Value = std::optional<std::string>;
  Result<Value> get(std::string_view key) override {
    return read_away(offload_, [&] { return get_now(key); });
  }
  Result<std::vector<Value>> get_all(const std::vector<std::string>& keys) override {
    return read_away(offload_, [&]() -> Result<std::vector<Value>> {
      std::vector<Value> values;
      for (const std::string& key : keys) {
        TRY(value, get_now(key));
        values.push_back(std::move(value));
      }
      return values;
    });
  }
  Result<std::unique_ptr<io::Cursor>> scan(std::string_view from, std::string_view to) override {
    const Core::Handle handle = this->handle();
    if (handle == nullptr) return std::make_unique<EmptyCursor>();
    if (auto cached = cursors_.open_cached(handle, from, to)) return cached;
    return read_away(offload_, [&]() -> Result<std::unique_ptr<io::Cursor>> {
      return cursors_.open(handle, from, to);
    });
  }
  Result<void> ingest(io::Run run) override {
    CHECK(!is_writing_);
    is_writing_ = true;
    Core::Digests digests;
    Core::Erasure erasure{.may_drop_files = !is_preparing_};
    Result<void> done = away(offload_, [&]() -> Result<void> {
      TRY(handle, made());
      return core_.ingest(handle, run, &digests, &erasure);
    });
    is_writing_ = false;
    digests_ = std::move(digests);
    // If they are forgotten, the export still finds them in the files.
    if (tombstones_.size() > remembered_tombstones_max) tombstones_.clear();
    std::ranges::move(erasure.tombstones, std::back_inserter(tombstones_));
    return may_pass(std::move(done));
  }
  bool is_export_slow() const override { return !tombstones_.empty(); }
  Result<void> prepare_export() override {
    CHECK(!is_writing_ && !is_preparing_);
    if (tombstones_.empty()) return {};
    std::vector<KeySpan> spans = std::exchange(tombstones_, {});
    is_preparing_ = true;
    Result<void> done =
        away(offload_, [&] { return core_.compact_tombstones(handle(), std::move(spans)); });
    is_preparing_ = false;
    return may_pass(std::move(done));
  }
  Result<bool> reclaim() override {
    const Core::Handle handle = this->handle();
    if (handle == nullptr) return false;
    CHECK(!is_writing_);
    is_writing_ = true;
    Result<bool> reclaimed = away(offload_, [&] { return core_.reclaim(handle); });
    is_writing_ = false;
    return reclaimed;
  }
  Result<void> compact_older_than(std::chrono::seconds age) override {
    const Core::Handle handle = this->handle();
    if (handle == nullptr) return {};
    return away(offload_, [&] { return core_.compact_older_than(handle, age); });
  }

  Result<void> export_to(std::string_view folder) override {
    std::vector<KeySpan> spans = std::exchange(tombstones_, {});
    return may_pass(away(offload_, [&]() -> Result<void> {
      TRY(handle, made());
      if (!spans.empty()) TRY_VOID(core_.compact_tombstones(handle, std::move(spans)));
      return core_.export_family(handle, folder);
    }));
  }
  // They are numbered, all families together, and the numbers only grow.
  bool is_final(std::string_view exported_file) const override {
    return exported_file.ends_with(".sst");
  }
  std::optional<io::FileDigest> digest_of(std::string_view exported_file) const override {
    const auto found = digests_.find(std::string(exported_file));
    return found == digests_.end() ? std::nullopt : std::optional(found->second);
  }
  Result<std::vector<std::string>> files() override {
    const Core::Handle handle = this->handle();
    std::vector<std::string> names;
    if (handle == nullptr) return names;
    for (const auto& [name, size] : away(offload_, [&] { return core_.live_files(handle); })) {
      names.push_back(name);
    }
    return names;
  }
  Result<std::uint64_t> verify_file(std::string_view name) override {
    const Core::Handle handle = this->handle();
    if (handle == nullptr) return 0;
    return away(offload_, [&] { return core_.verify_file(handle, std::string(name)); });
  }

 private:
  // A lack of descriptors passes, so it must not count towards giving up on checkpoints.
  Result<void> may_pass(Result<void> done) const {
    if (done || core_.broken() || !done.error().detail.contains("Too many open files")) return done;
    return fail(Code::retry_later, done.error().detail);
  }
  Core::Handle handle() {
    const std::lock_guard guard(lock_);
    return handle_;
  }
  Result<Core::Handle> made() {
    if (const Core::Handle known = handle()) return known;
    TRY(handle, core_.open_family(name_));
    const std::lock_guard guard(lock_);
    return handle_ = handle;
  }
  Result<Value> get_now(std::string_view key) {
    const Core::Handle handle = this->handle();
    if (handle == nullptr) return std::nullopt;
    rocksdb::PinnableSlice pinned;
    const Status status = core_.db().Get({}, handle, slice_of(key), &pinned);
    if (status.IsNotFound()) return std::nullopt;
    if (!status.ok()) return std::unexpected(error_of(status, "get"));
    return pinned.ToString();
  }

  Offload& offload_;
  Core& core_;
  const std::string name_;
  Cursors cursors_{offload_, core_};
  Core::Digests digests_;            // of the last run
  std::vector<KeySpan> tombstones_;  // that were ingested and not compacted since
  bool is_preparing_ = false;
  bool is_writing_ = false;        // A family has one writer (io/tables.h).
  SpinLock lock_;                  // handle_: set elsewhere, while the loop peeks
  Core::Handle handle_ = nullptr;  // null: it has never held anything
};

class RocksTables : public io::Tables {
 public:
  RocksTables(Offload& offload, Core& core) : offload_(offload), core_(core) {}

  Result<std::unique_ptr<io::Family>> open(std::string_view family) override {
    return std::make_unique<RocksFamily>(offload_, core_, std::string(family));
  }
  Result<void> drop(std::string_view family) override {
    return away(offload_, [&] { return core_.drop_family(family); });
  }
  Result<void> import_family(std::string_view family, std::string_view folder) override {
    return away(offload_, [&] { return core_.import_family(family, folder); });
  }
  Result<void> verify_export(std::string_view folder) override {
    return away(offload_, [&] { return core_.verify_export(folder); });
  }
  Result<bool> verify_exported_file(std::string_view path) override {
    return away(offload_, [&] { return core_.verify_exported_file(path); });
  }
  Result<std::vector<std::string>> list() override { return core_.families(); }

 private:
  Offload& offload_;
  Core& core_;
};

}  // namespace

Database::Database(std::unique_ptr<Core> core) : core_(std::move(core)) {}
Database::~Database() = default;

Result<std::unique_ptr<Database>> Database::open(Options options, rocksdb::Env* env) {
  TRY(core, Core::open(std::move(options), env));
  return std::unique_ptr<Database>(new Database(std::move(core)));
}

Result<std::unique_ptr<Database>> Database::open_or_begin_anew(
    Options options, const std::function<void(const Error&)>& dropped, rocksdb::Env* env) {
  Result<std::unique_ptr<Database>> opened = open(options, env);
  // One bad read must not cost all tables: only damage that shows twice does.
  if (!opened && opened.error().code == Code::corrupt) opened = open(options, env);
  if (opened || opened.error().code != Code::corrupt) return opened;
  dropped(opened.error());
  TRY_VOID(destroy(options, env));
  return open(std::move(options), env);
}

Result<void> Database::destroy(const Options& options, rocksdb::Env* env) {
  return Core::destroy(options, env);
}

std::unique_ptr<io::Tables> Database::front(Offload& offload) {
  return std::make_unique<RocksTables>(offload, *core_);
}

std::optional<Error> Database::broken() const { return core_->broken(); }

Database::Usage Database::usage() const { return core_->usage(); }

}  // namespace perdure::rocks

#include "sim/perdure/workloads/components/table_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/io/disk.h"
#include "engine/tables/scan.h"
#include "engine/tables/store.h"
#include "sim/framework/world/host.h"

namespace perdure::sim {
namespace {

using StoreRows = std::map<std::string, std::string>;

constexpr std::uint64_t store_keys = 12;
constexpr Nanos store_restart_pause = 100 * millisecond;

// It outlives the process.
struct StoreModel {
  std::vector<StoreRows> checkpoints = {{}};  // of which a restart must find one
  std::uint64_t values = 0, checkpoints_done = 0;
  std::uint64_t checkpoints_per_snapshot = 0;  // 0: none
  std::uint64_t filler_rows = 0;
};

StoreRows rows_within(const StoreRows& rows, const tables::KeyRange& range) {
  return {rows.lower_bound(range.from), rows.lower_bound(range.to)};
}

tables::KeyRange only(const std::string& key) { return {key, key + '\0'}; }

class StoreGuest final : public Guest {
 public:
  StoreGuest(const io::World& world, Universe& universe, Host& host, StoreModel& model)
      : world_(world),
        universe_(universe),
        host_(host),
        model_(model),
        dice_(universe.dice("table_store", host.incarnation())),
        fibers_(world.fibers) {}

  void run(std::uint32_t /*shard*/) override {
    if (!open()) return host_.exit_with_turn(store_restart_pause);
    for (const auto action :
         {&StoreGuest::write, &StoreGuest::write, &StoreGuest::apply, &StoreGuest::apply,
          &StoreGuest::read, &StoreGuest::scan, &StoreGuest::scan, &StoreGuest::checkpoint}) {
      fibers_.start(
          "table_store",
          [this, action] {
            while (pause()) (void)(this->*action)();  // Any of them may meet a disk error.
          },
          io::Stack::large);
    }
  }

  void stop(std::uint32_t /*shard*/) override { fibers_.stop(); }

 private:
  Result<void> pause() {
    const std::chrono::microseconds span(dice_.log_between(10, 30'000));
    return world_.fibers.sleep_until(world_.fibers.now() + span);
  }

  std::string any_key() { return {static_cast<char>('a' + dice_.below(store_keys))}; }

  tables::KeyRange any_range() {
    const std::string one = any_key();
    const std::string other = any_key();
    return {std::min(one, other), std::max(one, other) + '\0'};
  }

  Result<StoreRows> rest_of(tables::Scan& scan) {
    StoreRows all;
    while (true) {
      TRY_VOID(pause());
      TRY(rows, scan.next(dice_.log_between(1, 256)));
      if (rows.empty()) return all;
      for (auto& row : rows) {
        if (!all.empty() && all.rbegin()->first >= row.first)
          report("store-scan", "its keys do not rise");
        all.insert(std::move(row));
      }
    }
  }

  // Rows that nothing reads. They give RocksDB a second level, which a dozen keys would not.
  Result<void> fill() {
    if (model_.filler_rows == 0) return {};
    std::vector<std::string> keys(model_.filler_rows);
    for (std::size_t row = 0; row < keys.size(); ++row) keys[row] = fmt::format("~{:020}", row);
    TRY(first, family_->get(keys.front()));
    if (first) return {};
    const std::string value(1000, 'x');
    io::Run run;
    for (const std::string& key : keys) run.changes.push_back({.key = key, .value = value});
    return family_->ingest(std::move(run));
  }

  Result<void> open() {
    TRY(family, world_.tables.open("rows"));
    family_ = std::move(family);
    TRY_VOID(fill());
    TRY(scan, store_.emplace(world_.fibers, *family_).scan("a", "z"));
    TRY(rows, rest_of(*scan));
    if (std::ranges::count(model_.checkpoints, rows) == 0)
      report("store-checkpoint", "a restart found other rows");
    versions_.push_back(std::move(rows));
    return {};
  }

  Result<void> write() {
    StoreRows rows = versions_.back();
    const std::string key = any_key();
    if (const std::uint64_t kind = dice_.below(10); kind == 0) {
      const tables::KeyRange range = any_range();
      store_->erase_range(range.from, range.to);
      rows.erase(rows.lower_bound(range.from), rows.lower_bound(range.to));
    } else if (kind == 1) {
      store_->erase(key);
      rows.erase(key);
    } else if (kind == 2 && store_->ready(key)) {
      store_->edit(key) += '+';
      rows[key] += '+';
    } else {
      rows[key] = std::to_string(++model_.values);
      store_->put(key, rows[key]);
    }
    versions_.push_back(std::move(rows));
    store_->check_invariants();
    return {};
  }

  // Reads as a command does: it pins its rows, and uses them some time later.
  Result<void> apply() {
    tables::Reads reads = {.keys = {any_key(), any_key(), any_key()}};
    if (dice_.below(2) == 0) reads.ranges.push_back(any_range());
    tables::Pins pins(*store_);
    if (!store_->ready(reads)) {
      TRY_VOID(store_->prepare(reads, pins));
      TRY_VOID(pause());
    }
    for (const std::string& key : reads.keys) {
      const std::string* const value = store_->get(key);
      expect("store-read", only(key), value != nullptr ? StoreRows{{key, *value}} : StoreRows(),
             now(), now());
    }
    for (const tables::KeyRange& range : reads.ranges) {
      StoreRows found;
      store_->visit(range.from, range.to, [&found](std::string_view key, const std::string& value) {
        return found.emplace(key, value).second;
      });
      expect("store-read", range, found, now(), now());
    }
    return {};
  }

  Result<void> read() {
    const std::string key = any_key();
    const std::size_t began = now();
    TRY(value, store_->read(key));
    expect("store-read", only(key), value ? StoreRows{{key, *value}} : StoreRows(), began, now());
    return {};
  }

  Result<void> scan() {
    const tables::KeyRange range = any_range();
    const std::size_t began = now();
    TRY(cursor, store_->scan(range.from, range.to));
    const std::size_t opened = now();
    TRY(rows, rest_of(*cursor));
    expect("store-scan", range, rows, began, opened);
    return {};
  }

  Result<void> checkpoint() {
    if (!store_->frozen()) {
      store_->freeze();
      model_.checkpoints.push_back(versions_.back());
      TRY_VOID(pause());
    }
    Result<void> written = store_->write_frozen();
    if (!written && dice_.below(2) == 0) host_.exit_with_turn(store_restart_pause);
    if (!written || host_.dying()) return written;
    model_.checkpoints.erase(model_.checkpoints.begin(), model_.checkpoints.end() - 1);
    ++model_.checkpoints_done;
    const std::uint64_t every = model_.checkpoints_per_snapshot;
    return every > 0 && model_.checkpoints_done % every == 0 ? snapshot() : Result<void>();
  }

  // No checkpoint runs meanwhile, so the export has no reason to ask for a retry.
  Result<void> snapshot() {
    (void)world_.disk.remove_folder("snapshot");
    Result<void> exported = family_->export_to("snapshot");
    if (exported) universe_.recorder.count("check.store.exported", 1);
    if (!exported && exported.error().code == Code::retry_later)
      report("store-snapshot", exported.error().detail);
    return exported;
  }

  std::size_t now() const { return versions_.size() - 1; }

  void expect(const char* check, const tables::KeyRange& range, const StoreRows& found,
              std::size_t first, std::size_t last) {
    universe_.recorder.count("check.store.compared", 1);
    for (std::size_t version = first; version <= last; ++version) {
      if (rows_within(versions_[version], range) == found) return;
    }
    report(check, fmt::format("it returned{}, but the rows are{}", text_of(found),
                              text_of(rows_within(versions_[last], range))));
  }

  static std::string text_of(const StoreRows& rows) {
    std::string text = rows.empty() ? " none" : "";
    for (const auto& [key, value] : rows) text += fmt::format(" {}={}", key, value);
    return text;
  }

  void report(const char* check, std::string detail) {
    universe_.loop.report({.check = check, .subject = "tables", .detail = std::move(detail)});
  }

  io::World world_;
  Universe& universe_;
  Host& host_;
  StoreModel& model_;
  Dice dice_;
  std::unique_ptr<io::Family> family_;
  std::optional<tables::Store> store_;
  std::vector<StoreRows> versions_;  // after each write of this process
  io::Group fibers_;
};

}  // namespace

Verdict table_store(const Config& config) {
  StoreModel model;
  Experiment experiment(config);
  experiment.explore_races(Trigger::Where::cluster);
  Universe& universe = experiment.universe();
  model.checkpoints_per_snapshot = experiment.extra(
      "limit.checkpoints_per_snapshot", experiment.dice("table_store.snapshots").between(10, 60));
  model.filler_rows = experiment.extra("limit.filler_rows", universe.rocks() ? 700 : 0);
  Host& host = universe.add_host({.name = "n1"});
  host.start([&](std::span<const io::World> worlds) {
    return std::make_unique<StoreGuest>(worlds.front(), universe, host, model);
  });
  if (experiment.chaos({.nodes = {host.name()}},
                       experiment.setting_ms("time.chaos_ms", std::chrono::seconds(20)))) {
    const std::uint64_t goal = model.checkpoints_done + 10;
    experiment.heal(experiment.setting_ms("time.heal_ms", std::chrono::minutes(1)),
                    [&] { return model.checkpoints_done >= goal; });
  }
  return experiment.verdict();
}

}  // namespace perdure::sim

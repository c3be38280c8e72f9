#include "engine/processor/state_sweeper.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/knob.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/tables/scan.h"
#include "engine/wire/schema.h"

namespace perdure::processor {
namespace {

using std::chrono::milliseconds;

// Objects that become due within this time share a record and a read of the schema.
constexpr milliseconds sweep_rest_min = std::chrono::seconds(1);
// The wall clock may step while the sweeper rests.
constexpr milliseconds sweep_rest_max = std::chrono::minutes(1);
// Of a backlog of objects, in one partition.
constexpr Duration object_interval = milliseconds(8);
constexpr Duration sweep_retry_pause = milliseconds(200);
constexpr Duration confirm_schema_within = std::chrono::seconds(5);
// Of the objects in one record, whose keys may be long.
constexpr std::size_t sweep_record_bytes = 256 << 10;
// Of the state that the search for older objects reads for one record.
constexpr std::size_t search_step_bytes = 1 << 20;
// A `due` row takes about this much.
constexpr std::size_t due_row_bytes = 64;

}  // namespace

StateSweeper::StateSweeper(io::World& world, tables::Store& store, Proposer& proposer,
                           Handlers& handlers, const Bounds& bounds, bool has_settings)
    : world_(world),
      store_(store),
      proposer_(proposer),
      handlers_(handlers),
      bounds_(bounds),
      is_loaded_(!has_settings) {}

Result<void> StateSweeper::run() {
  while (const wire::Schema* schema = handlers_.schema()) {
    const std::uint64_t version = schema->version;
    TRY_VOID(wait_while_paused(proposer_, world_.fibers));
    const Instant start = world_.fibers.now();
    const Result<Duration> rest = step();
    const Instant now = world_.fibers.now();
    if (!rest && rest.error().code != Code::retry_later) return std::unexpected(rest.error());
    if (!rest || *rest < sweep_rest_min) {
      // A backlog takes at most half of the time, and less when the partition is slow.
      const Duration pause = proposer_.is_disk_full() ? Duration() : rest.value_or(Duration());
      TRY_VOID(world_.fibers.sleep_until(
          now + (rest ? std::max(now - start, pause) : sweep_retry_pause)));
      continue;
    }
    const Result<void> changed =
        handlers_.wait_for_schema(version + 1, settings_.empty() ? io::never : now + *rest);
    if (!changed && changed.error().code != Code::timed_out) return changed;
  }
  return {};
}

Result<Duration> StateSweeper::step() {
  if (!is_loaded_) TRY_VOID(load_settings());
  if (first_difference()) TRY_VOID(confirm_schema());
  if (const std::optional<wire::SetStateTtl> change = first_difference()) {
    queue_fronts_.erase(change->service);
    TRY_VOID(propose_for(change->service, {.body = *change}));
    return Duration::zero();
  }
  if (world_.fibers.now() >= fronts_forgotten_ + sweep_rest_max) {
    queue_fronts_.clear();
    fronts_forgotten_ = world_.fibers.now();
  }
  Duration rest = sweep_rest_max;
  for (const auto& [service, row] : std::map(settings_)) {
    if (!row.search_at.empty()) {
      TRY_VOID(track_older_objects(service, row));
      rest = std::min<Duration>(rest, object_interval * bounds_.purged);
    }
    TRY(until_due, expire_due(service, row));
    rest = std::min(rest, until_due);
  }
  return rest;
}

Result<void> StateSweeper::load_settings() {
  const tables::KeyRange range = tables::state_ttl_range();
  TRY(scan, store_.scan(range.from, range.to));
  while (!is_loaded_) {
    TRY(rows, scan->next(bounds_.scan_bytes));
    for (const auto& [key, value] : rows) {
      TRY(row, wire::decode<tables::StateTtlRow>(value));
      settings_.insert_or_assign(std::string(tables::service_in_state_ttl(key)), std::move(row));
    }
    is_loaded_ = rows.empty();
  }
  return {};
}

std::optional<wire::StateTtl> StateSweeper::wanted_for(const std::string& service) {
  const wire::Service* found = handlers_.schema()->find_service(service);
  return found != nullptr ? found->state_ttl : std::nullopt;
}

std::optional<wire::SetStateTtl> StateSweeper::first_difference() {
  for (const auto& [service, row] : settings_) {
    const std::optional<wire::StateTtl> wanted = wanted_for(service);
    if (wanted != row.ttl) return wire::SetStateTtl{.service = service, .ttl = wanted};
  }
  for (const wire::Service& service : handlers_.schema()->services) {
    if (!service.state_ttl || settings_.contains(service.name)) continue;
    return wire::SetStateTtl{.service = service.name, .ttl = service.state_ttl};
  }
  return std::nullopt;
}

Result<void> StateSweeper::confirm_schema() {
  Result<void> read = handlers_.catch_up_schema(world_.fibers.now() + confirm_schema_within);
  if (read || read.error().code == Code::cancelled) return read;
  return fail(Code::retry_later, "cannot read the schema: " + read.error().detail);
}

// The keys of state rows begin with a hash, so the search reads the state of all services.
Result<void> StateSweeper::track_older_objects(const std::string& service,
                                               const tables::StateTtlRow& row) {
  wire::TrackObjects command{.service = service};
  TRY(scan, store_.scan(row.search_at, tables::all_of(tables::Kind::state).to));
  std::size_t read_bytes = 0;
  std::size_t record_bytes = 0;
  for (bool goes_on = true; goes_on;) {
    TRY(rows, scan->next(bounds_.scan_bytes));
    goes_on = !rows.empty();
    if (rows.empty()) command.resume_at.clear();
    for (const auto& [key, value] : rows) {
      read_bytes += key.size() + value.size();
      goes_on = command.objects.size() < bounds_.purged &&
                record_bytes < knob("processor.sweep_record_bytes", sweep_record_bytes) &&
                (read_bytes < knob("processor.search_step_bytes", search_step_bytes) ||
                 command.resume_at.empty());
      if (!goes_on) break;
      if (key < command.resume_at) continue;
      const tables::ObjectName object = tables::object_in(key);
      command.resume_at = tables::state_range(object).to;
      if (object.service != service) continue;
      record_bytes += command.objects.emplace_back(tables::lock_key(object).str()).size();
    }
  }
  scan.reset();
  if (!command.objects.empty()) {
    std::string& front = queue_fronts_[service];
    front = std::min(front, tables::due_key(service, row.enabled_at, command.objects[0]).str());
  }
  return propose_for(service, {.body = std::move(command)});
}

Result<Duration> StateSweeper::expire_due(const std::string& service,
                                          const tables::StateTtlRow& row) {
  wire::ExpireState command{.service = service, .ttl = row.ttl, .as_of = world_.clock.wall()};
  const tables::KeyRange range = tables::due_range(service);
  TRY(scan, store_.scan(std::max(range.from, queue_fronts_[service]), range.to));
  std::string last_key;
  WallTime first_queued, last_queued;
  std::optional<milliseconds> until_next;
  std::size_t record_bytes = 0;
  while (!until_next) {
    TRY(rows, scan->next(std::min(bounds_.scan_bytes, bounds_.purged * due_row_bytes)));
    // An object that is queued from now on is not due before a whole time to live has passed.
    if (rows.empty()) until_next = row.ttl.duration;
    for (const auto& [key, value] : rows) {
      const tables::QueuedObject due = tables::due_in(key);
      const milliseconds left = due.queued_at + row.ttl.duration - command.as_of;
      if (left.count() > 0) {
        until_next = std::min(left, row.ttl.duration);
      } else if (command.objects.size() >= bounds_.purged ||
                 record_bytes >= knob("processor.sweep_record_bytes", sweep_record_bytes)) {
        until_next = milliseconds(0);
      }
      if (until_next) break;
      if (command.objects.empty()) first_queued = due.queued_at;
      last_queued = due.queued_at;
      record_bytes += command.objects.emplace_back(due.object).size();
      last_key = key;
    }
  }
  scan.reset();
  if (command.objects.empty()) return std::clamp(*until_next, sweep_rest_min, sweep_rest_max);

  // Objects go at least twice as fast as they came. Those that the search has found came together.
  Duration pause = object_interval * command.objects.size();
  if (first_queued != row.enabled_at)
    pause = std::min<Duration>(pause, (last_queued - first_queued) / 2);
  TRY_VOID(confirm_schema());
  if (wanted_for(service) != row.ttl) return Duration::zero();
  TRY_VOID(propose_for(service, {.body = std::move(command)}));
  queue_fronts_[service] = std::move(last_key);
  if (const auto after = settings_.find(service); after != settings_.end()) {
    world_.trace.count("processor.state_expired", after->second.expired - row.expired);
  }
  // An object that was queued again may be the next one that is due.
  return until_next->count() == 0 ? pause : Duration(sweep_rest_min);
}

Result<void> StateSweeper::propose_for(const std::string& service, wire::Command command) {
  std::vector<wire::Command> commands;
  commands.push_back(std::move(command));
  TRY(lsn, proposer_.propose(std::move(commands)));
  TRY_VOID(proposer_.wait_applied(lsn));
  settings_.erase(service);
  is_loaded_ = false;  // If the read fails, the next step reads all settings.
  TRY(bytes, store_.read(tables::state_ttl_key(service)));
  if (bytes) {
    TRY(row, wire::decode<tables::StateTtlRow>(*bytes));
    settings_.emplace(service, std::move(row));
  }
  is_loaded_ = true;
  return {};
}

}  // namespace perdure::processor

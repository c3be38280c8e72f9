#include "engine/processor/dispatcher.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/tables/scan.h"

namespace perdure::processor {
namespace {

constexpr Duration dispatch_pause = std::chrono::milliseconds(10);  // while something is busy
// Nothing tells a leader about a step of the wall clock, so one with waiters polls.
constexpr Duration waiters_poll = std::chrono::seconds(1);
constexpr Duration paused_poll = std::chrono::milliseconds(100);
constexpr Duration confirmation_wait = std::chrono::milliseconds(200);
constexpr Duration schema_wait = std::chrono::seconds(1);
constexpr std::size_t refills_per_record = 16;
constexpr std::size_t lane_scan_bytes = 4 << 10;
constexpr std::size_t waiting_row_bytes = 96;  // about, with its key

template <wire::Message T>
T flow_row(const std::string& bytes) {
  Result<T> row = wire::decode<T>(bytes);
  CHECK(row.has_value());
  return std::move(*row);
}

std::string end_of_lane(std::string_view lane) {
  return tables::waiting_key(lane, UINT64_MAX).str();
}

// Passes the rows of a range to `see` in pieces, until `see` returns false. Returns whether it has
// reached the end. A scan that was overtaken continues behind the last row that was seen.
using SeePiece = std::function<bool(const tables::Scan::Rows&)>;
Result<bool> scan_flow_rows(const Dispatcher::Parts& parts, tables::KeyRange range,
                            std::size_t piece_bytes, const SeePiece& see) {
  while (true) {
    auto scan = parts.store.scan(range.from, range.to);
    if (!scan && scan.error().code != Code::retry_later) return std::unexpected(scan.error());
    while (scan) {
      const auto rows = (*scan)->next(piece_bytes);
      if (!rows && rows.error().code != Code::retry_later) return std::unexpected(rows.error());
      if (!rows) break;
      if (rows->empty()) return true;
      if (!see(*rows)) return false;
      range.from = rows->back().first + '\0';
    }
    if (scan) scan->reset();
    TRY_VOID(parts.world.fibers.sleep_until(parts.world.fibers.now() + dispatch_pause));
  }
}

}  // namespace

Dispatcher::Dispatcher(const Parts& parts, const tables::PartitionRow& row)
    : parts_(parts),
      may_have_rows_(row.last_ticket > 0 || parts.partition == tables::permit_partition),
      feature_level_(row.features),
      changed_(parts.world.fibers),
      waiting_(row.waiting),
      scheduler_(
          rates_,
          {.lane_entries = parts.bounds.lane_entries, .all_entries = parts.bounds.waiting_entries},
          row.features),
      permits_(rates_, row.partitions),
      callers_(parts.store, parts.handlers, scheduler_) {
  scheduler_.set_gate([this](const tables::Lane& lane) {
    return parts_.handlers.take_turn(parts_.partition, lane.service, !lane.scope.empty(),
                                     lane.has_started);
  });
}

const wire::Schema& Dispatcher::schema() const {
  const wire::Schema* current = parts_.handlers.schema();
  return current != nullptr ? *current : no_schema_;
}

bool Dispatcher::may_attempt(const wire::InvocationId& id, const tables::InvocationRow& row) const {
  return flow::may_attempt(schema(), id, row);
}

std::optional<wire::FreeSlot> Dispatcher::free_slot_for(const wire::Record& record,
                                                        std::size_t pending) const {
  const auto* invoke = std::get_if<wire::Invoke>(&record.commands.front().body);
  if (record.commands.size() > 1 || invoke == nullptr || invoke->target.scope.empty() ||
      invoke->inherited)
    return std::nullopt;
  if (while_loading_ || parts_.proposer.is_cluster_paused()) return std::nullopt;
  if (parts_.handlers.take_turn(parts_.partition, invoke->target.service, /*has_scope=*/true,
                                /*has_started=*/false) > Duration())
    return std::nullopt;
  const Handlers::Capacity capacity = parts_.handlers.capacity();
  return scheduler_.free_slot_for(
      schema(), invoke->id, invoke->target,
      {.limit = capacity.limit, .used = capacity.used, .dispatched = capacity.dispatched}, pending);
}

void Dispatcher::changed(const RowChanged& change) {
  const tables::Kind kind = tables::kind_of(change.key);
  if (kind < tables::waiting_kind || kind > tables::permit_kind) return;
  if (kind == tables::waiting_kind) waiting_ = change.value ? waiting_ + 1 : waiting_ - 1;
  if (while_loading_) return while_loading_->push_back(change);
  mirror(change.key, change.value);
  has_news_ = true;
  changed_.notify_all();
}

void Dispatcher::called(const Called& change) {
  if (callers_.called(change, parts_.world.fibers.now())) changed_.notify_all();
}

void Dispatcher::mirror(std::string_view key, const std::optional<std::string>& value) {
  const tables::Kind kind = tables::kind_of(key);
  if (kind == tables::waiting_kind) {
    const std::string_view lane = tables::lane_prefix_in(key);
    if (!value) return scheduler_.removed(lane, tables::ticket_in(key));
    scheduler_.added(
        lane, {.ticket = tables::ticket_in(key), .row = flow_row<tables::WaitingRow>(*value)});
  } else if (kind == tables::slot_kind) {
    if (!value) return scheduler_.erase_slot(tables::id_in_slot_or_permit(key));
    scheduler_.put_slot(tables::id_in_slot_or_permit(key), flow_row<tables::SlotRow>(*value));
  } else if (kind == tables::permit_kind) {
    if (!value) return permits_.erase(tables::id_in_slot_or_permit(key), tables::ticket_in(key));
    permits_.put(flow_row<tables::PermitRow>(*value));
  } else if (value) {
    rates_.load(std::string(tables::counter_in(key)), get_be<std::uint64_t>(*value));
  }
}

// No slot is taken and no permit is granted meanwhile, because only this leader could do that. So
// the changes that are kept aside lead to the same view, whichever of them a scan has seen.
Result<void> Dispatcher::load() {
  if (may_have_rows_) {
    const tables::KeyRange range{.from = tables::all_of(tables::slot_kind).from,
                                 .to = tables::all_of(tables::rate_kind).to};
    TRY_VOID(scan_flow_rows(parts_, range, parts_.bounds.scan_bytes, [this](const auto& rows) {
      for (const auto& [key, value] : rows) mirror(key, value);
      return true;
    }));
    TRY_VOID(load_lanes());
  }
  const auto changes = std::exchange(while_loading_, std::nullopt);
  CHECK(changes.has_value());
  for (const RowChanged& change : *changes) mirror(change.key, change.value);
  return {};
}

// Skips to the next lane whenever a piece ends, so a long lane costs no more than a short one.
Result<void> Dispatcher::load_lanes() {
  tables::KeyRange range = tables::all_of(tables::waiting_kind);
  for (bool is_done = false; !is_done;) {
    std::string next;
    const std::size_t piece_bytes = std::min(lane_scan_bytes, parts_.bounds.scan_bytes);
    TRY(ended, scan_flow_rows(parts_, range, piece_bytes, [&](const auto& rows) {
          for (const auto& [key, value] : rows) scheduler_.found(tables::lane_prefix_in(key));
          const std::string_view last = tables::lane_prefix_in(rows.back().first);
          next = end_of_lane(last);
          return last != tables::lane_prefix_in(rows.front().first);
        }));
    is_done = ended;
    range.from = std::move(next);
  }
  return {};
}

Result<void> Dispatcher::refill() {
  for (std::size_t done = 0; done < refills_per_record; ++done) {
    const std::optional<flow::Scheduler::Refill> wanted = scheduler_.next_refill();
    if (!wanted) break;
    const tables::KeyRange range{
        .from = tables::waiting_key(wanted->lane, wanted->from_ticket).str(),
        .to = end_of_lane(wanted->lane)};
    std::vector<flow::Scheduler::Entry> entries;
    const std::size_t piece_bytes =
        std::min(wanted->entries_max * waiting_row_bytes, parts_.bounds.scan_bytes);
    TRY(is_all, scan_flow_rows(parts_, range, piece_bytes, [&](const auto& rows) {
          for (const auto& [key, value] : rows) {
            if (entries.size() == wanted->entries_max) return false;
            entries.push_back(
                {.ticket = tables::ticket_in(key), .row = flow_row<tables::WaitingRow>(value)});
          }
          return true;
        }));
    scheduler_.refilled(*wanted, std::move(entries), is_all);
  }
  return {};
}

Result<void> Dispatcher::carry_out(std::vector<wire::Command> commands) {
  io::Fibers& fibers = parts_.world.fibers;
  while (true) {
    // The commands are taken only if this succeeds.
    const Result<Lsn> lsn =
        parts_.proposer.propose(std::move(commands));  // NOLINT(bugprone-use-after-move)
    if (lsn) return parts_.proposer.wait_applied(*lsn);
    if (lsn.error().code != Code::retry_later) return std::unexpected(lsn.error());
    TRY_VOID(fibers.sleep_until(fibers.now() + dispatch_pause));
  }
}

// A request names a deployment. After a rollback, for example, the invocation needs another one.
Result<void> Dispatcher::withdraw_outdated_requests() {
  if (feature_level_ < wire::release_8 || parts_.proposer.is_cluster_paused()) return {};
  if (std::exchange(requests_checked_by_, schema().version) == schema().version) return {};
  std::vector<wire::Command> commands;
  for (const wire::InvocationId& id : scheduler_.requesting()) {
    TRY(bytes, parts_.store.read(tables::live_key(id)));
    const auto row = flow_row<tables::InvocationRow>(bytes.value_or(""));
    if (!row.flow || row.flow->stage != tables::FlowStage::requesting) continue;
    const auto group = flow::group_of(schema(), id, row.target, row.deployment, /*is_start=*/false);
    if (group.deployment == row.flow->deployment) continue;
    CHECK(commands.size() < parts_.bounds.dispatched);
    commands.push_back(
        {.body = wire::Dispatch{
             .id = id, .ticket = row.flow->ticket, .action = wire::DispatchAction::set_aside}});
    if (commands.size() >= parts_.bounds.dispatched)
      TRY_VOID(carry_out(std::exchange(commands, {})));
  }
  return commands.empty() ? Result<void>() : carry_out(std::move(commands));
}

// Returns whether it has proposed a record.
Result<bool> Dispatcher::decide() {
  // What a rate admitted during a pause would all start at its end.
  if (parts_.proposer.is_cluster_paused()) return false;
  io::World& world = parts_.world;
  const WallTime now = world.clock.wall();
  const Handlers::Capacity capacity = parts_.handlers.capacity();
  std::vector<wire::Command> commands;
  scheduler_.decide(
      schema(), now,
      {.limit = capacity.limit, .used = capacity.used, .dispatched = capacity.dispatched},
      parts_.bounds.dispatched, commands);
  const std::size_t dispatched = commands.size();
  permits_.decide(schema(), now, parts_.bounds.dispatched, commands);
  const std::size_t granted = commands.size() - dispatched;
  rates_.flush(now, commands);
  if (commands.empty()) return false;
  has_unapplied_decision_ = true;
  TRY_VOID(carry_out(std::move(commands)));
  scheduler_.applied();
  has_unapplied_decision_ = false;
  if (dispatched > 0) world.trace.count("flow.dispatched", dispatched);
  if (granted > 0) world.trace.count("flow.permits_granted", granted);
  return true;
}

Instant Dispatcher::next_look() const {
  const Instant now = parts_.world.fibers.now();
  Instant next = callers_.next_look();
  if (scheduler_.lanes() > 0 || permits_.waiting() > 0) next = std::min(next, now + waiters_poll);
  if (scheduler_.waits_for_capacity() || scheduler_.has_work()) {
    next = std::min(next, now + dispatch_pause);
  }
  if (const auto pause = scheduler_.gate_pause()) next = std::min(next, now + *pause);
  const WallTime wall = parts_.world.clock.wall();
  for (const auto& due : {scheduler_.next_opening(), permits_.next_grant(), rates_.next_expiry()}) {
    if (!due) continue;
    const std::chrono::milliseconds longest = std::chrono::minutes(1);
    next = std::min(next, now + std::clamp(*due - wall, std::chrono::milliseconds(1), longest));
  }
  return next;
}

Result<void> Dispatcher::watch_schema() {
  while (true) {
    TRY_VOID(parts_.handlers.wait_for_schema(schema().version + 1, io::never));
    has_news_ = true;
    changed_.notify_all();
  }
}

Result<void> Dispatcher::run() {
  io::Fibers& fibers = parts_.world.fibers;
  // Without the metadata store, the partition goes on with the limits that this node knows.
  Result<void> current = parts_.handlers.catch_up_schema(fibers.now() + schema_wait);
  if (!current && current.error().code == Code::cancelled) return current;
  has_current_schema_ = true;
  TRY_VOID(load());
  Instant next_confirmation;
  while (true) {
    has_news_ = false;
    TRY_VOID(withdraw_outdated_requests());
    TRY_VOID(refill());
    TRY(proposed, decide());
    parts_.handlers.report_flow(parts_.partition,
                                {.waiting = waiting_,
                                 .lanes = scheduler_.lanes(),
                                 .slots = scheduler_.slots(),
                                 .permit_requests = permits_.waiting(),
                                 .lanes_by_service = &scheduler_.lanes_by_service()});
    TRY(asked, callers_.look(fibers.now()));
    if (asked > 0) parts_.world.trace.count("flow.callers_suspended", asked);
    if (permits_.doubts_schema() && fibers.now() >= next_confirmation) {
      const std::uint64_t received = permits_.received();
      if (parts_.handlers.catch_up_schema(fibers.now() + confirmation_wait)) {
        permits_.confirm_schema(received);
        continue;
      }
      next_confirmation = fibers.now() + schema_wait;
    }
    if (parts_.proposer.is_cluster_paused()) {
      TRY_VOID(fibers.sleep_until(fibers.now() + paused_poll));
      continue;
    }
    if (proposed || has_news_) continue;
    const bool is_accepted = parts_.handlers.capacity().dispatched < flow::dispatched_waiting_max;
    if (scheduler_.has_work() && is_accepted) {
      fibers.yield();
      continue;
    }
    const Result<void> woken = changed_.wait(next_look());
    if (!woken && woken.error().code == Code::cancelled) return woken;
  }
}

}  // namespace perdure::processor

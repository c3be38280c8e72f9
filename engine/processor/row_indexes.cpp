#include "engine/processor/row_indexes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/probe.h"
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"
#include "engine/tables/scan.h"
#include "engine/tables/scoped_keys.h"

namespace perdure::processor {
namespace {

using tables::Axis;
using tables::Dormant;

constexpr Duration row_fill_pause = std::chrono::milliseconds(200);
constexpr std::string_view also_dormant = "1";

// --- live invocations ---

bool is_in_live_index(const Context& context, const wire::InvocationId& id) {
  return tables::has_live_index(context.partition) ||
         std::string_view(tables::live_key(id)) < context.partition.indexed_before;
}

void add_dormant(Context& context, const wire::InvocationId& id, const Dormant& dormant) {
  for (const Axis axis : {Axis::created, Axis::modified}) {
    if (!tables::has_series_on(dormant.group, axis)) continue;
    const std::uint64_t series = tables::series_of(dormant.group, axis);
    const WallTime time = dormant.time_on(axis);
    if (tables::add_to_spans(context.store.edit(tables::dormant_spans_key()), series, time)) {
      context.store.put(tables::dormant_series_key(series),
                        static_cast<char>(axis) + dormant.group);
    }
    const tables::Key key = tables::dormant_key(series, time, id);
    context.store.know_absent(key);
    context.store.put(key, tables::dormant_value(dormant.time_on(tables::other_than(axis)),
                                                 context.partition.applied));
  }
}

// Most of these rows come and go between two checkpoints, and then leave nothing in memory.
void erase_index_row(Context& context, std::string_view key) {
  context.store.erase(key);
  context.store.forget_absent(key);
}

void remove_dormant(Context& context, const wire::InvocationId& id, const Dormant& dormant) {
  for (const Axis axis : {Axis::created, Axis::modified}) {
    if (!tables::has_series_on(dormant.group, axis)) continue;
    const std::uint64_t series = tables::series_of(dormant.group, axis);
    const WallTime time = dormant.time_on(axis);
    if (tables::remove_from_spans(context.store.edit(tables::dormant_spans_key()), series, time))
      context.store.erase(tables::dormant_series_key(series));
    const tables::Key key = tables::dormant_key(series, time, id);
    if (auto* departures = context.changes.departures) {
      // A row that is not in memory is older than a checkpoint, and so than nearly any query.
      const std::string* value = context.store.in_memory(key);
      departures->emplace_back(
          key, value != nullptr
                   ? *value
                   : tables::dormant_value(dormant.time_on(tables::other_than(axis)), Lsn()));
    }
    erase_index_row(context, key);
  }
}

void put_running(Context& context, const wire::InvocationId& id, bool is_dormant, bool is_new) {
  const tables::Key key = tables::running_key(id);
  if (is_new) context.store.know_absent(key);
  context.store.put(key, std::string(is_dormant ? also_dormant : ""));
}

bool may_hold_lock(const std::optional<Dormant>& dormant) {
  return dormant && tables::dormancy_of(dormant->group) == tables::Dormancy::pending;
}

// Moves the invocation to where its row says. A pending one is left to follow_lock_changes().
void update_entry(Context& context, const Live& live) {
  const std::optional<Dormant> dormant = live.exists ? tables::dormant_of(live.row) : std::nullopt;
  if (dormant != live.was_dormant) {
    if (live.was_dormant) remove_dormant(context, live.id, *live.was_dormant);
    if (dormant) add_dormant(context, live.id, *dormant);
  }
  const bool ran = live.existed && !live.was_dormant;
  const bool may_have_run = ran || may_hold_lock(live.was_dormant);
  if (live.exists && !dormant) {
    if (!ran) put_running(context, live.id, /*is_dormant=*/false, /*is_new=*/!may_have_run);
  } else if (ran || (may_have_run && !(live.exists && tables::may_be_lock_holder(live.row)))) {
    erase_index_row(context, tables::running_key(live.id));
  }
}

// Only the changes tell whether an invocation whose row says `pending` should run.
void follow_lock_changes(Context& context, const std::map<wire::InvocationId, Live>& lives) {
  for (const Change& change : context.changes.list) {
    const auto* run = std::get_if<Run>(&change);
    const auto* stopped = std::get_if<Stopped>(&change);
    if (run == nullptr && stopped == nullptr) continue;
    const wire::InvocationId& id = run != nullptr ? run->id : stopped->id;
    const auto live = lives.find(id);
    const bool is_unread = live == lives.end();
    if (!is_unread && !(live->second.exists && tables::may_be_lock_holder(live->second.row)))
      continue;
    if (!is_in_live_index(context, id)) continue;
    if (run != nullptr) {
      put_running(context, id, /*is_dormant=*/true, /*is_new=*/is_unread);
    } else {
      erase_index_row(context, tables::running_key(id));
    }
  }
}

// --- the back-fill ---

// The kinds are taken in the order of their keys. The later ones matter only with scopes.
std::string fill_position(const tables::PartitionRow& partition) {
  return std::max(partition.indexed_before, tables::all_of(tables::Kind::live).from);
}

std::string position_after(const tables::PartitionRow& partition, const wire::IndexRows& command) {
  const tables::Kind kind = tables::kind_of(command.from);
  if (command.to < tables::all_of(kind).to) return command.to;
  if (!partition.has_scopes || kind == tables::Kind::completed)
    return std::string(tables::all_rows_indexed);
  return tables::all_of(kind == tables::Kind::live ? tables::Kind::promise
                                                   : tables::Kind::completed)
      .from;
}

bool is_valid(const wire::IndexRows& command) {
  return !command.from.empty() && command.from < command.to &&
         command.from < tables::all_rows_indexed &&
         command.to <= tables::all_of(tables::kind_of(command.from)).to;
}

// The one field of a CompletedRow that the back-fill needs.
struct CompletedTarget {
  Glance invocation;
  static constexpr auto fields =
      wire::list(wire::field(1, "invocation", &CompletedTarget::invocation));
};

bool has_completed_in_scope(const std::string& row) {
  return tables::has_scoped_key(decoded<CompletedTarget>(&row).value().invocation.target);
}

void fill_live(Context& context, const wire::InvocationId& id, const std::string& bytes) {
  const Live live{.id = id, .row = decoded<tables::InvocationRow>(&bytes).value()};
  const std::optional<Dormant> dormant = tables::dormant_of(live.row);
  if (dormant) add_dormant(context, id, *dormant);
  if (!dormant || (tables::may_be_lock_holder(live.row) && !context.queued(live)))
    put_running(context, id, dormant.has_value(), /*is_new=*/true);
  index_scoped_key(context, id, live.row.target);
}

void fill_completed(Context& context, const tables::InBucket& place, const std::string& bytes) {
  if (!has_completed_in_scope(bytes)) return;
  std::optional<tables::EndedRow> ended = context.ended(place.id);
  if (!ended || tables::bucket_of(ended->kept_until) != place.bucket) return;
  ended->scoped_key = index_scoped_key(context, place.id,
                                       decoded<CompletedTarget>(&bytes).value().invocation.target);
  context.store.put(tables::ended_key(place.id), wire::encode(*ended));
}

Result<Lsn> propose_row_piece(tables::Store& store, Proposer& proposer, const std::string& from,
                              std::size_t bytes) {
  if (proposer.is_disk_full()) return fail(Code::retry_later, "the disk is full");
  wire::IndexRows command{.from = from, .to = tables::all_of(tables::kind_of(from)).to};
  TRY(scan, store.scan(command.from, command.to));
  if (const auto rows = scan->next(bytes); !rows) return std::unexpected(rows.error());
  TRY(more, scan->next(1));
  if (!more.empty()) command.to = more.front().first;
  std::vector<wire::Command> commands;
  commands.push_back({.body = std::move(command)});
  return proposer.propose(std::move(commands));
}

bool has_scope_index(const Context& context) { return !context.partition.indexed_before.empty(); }

}  // namespace

void update_live_index(Context& context, const std::map<wire::InvocationId, Live>& lives) {
  if (context.partition.indexed_before.empty()) return;
  for (const auto& [id, live] : lives) {
    if (live.changed && is_in_live_index(context, id)) update_entry(context, live);
  }
  follow_lock_changes(context, lives);
}

std::uint64_t index_scoped_key(Context& context, const wire::InvocationId& id,
                               const wire::Target& target) {
  if (!tables::has_scoped_key(target) || !has_scope_index(context)) return 0;
  const std::uint64_t hash = tables::scoped_key_hash(target.key);
  context.store.put(tables::scoped_key_key(hash, id), {});
  return hash;
}

void unindex_scoped_key(Context& context, const wire::InvocationId& id,
                        const wire::Target& target) {
  if (tables::has_scoped_key(target) && has_scope_index(context))
    context.store.erase(tables::scoped_key_key(tables::scoped_key_hash(target.key), id));
}

void index_scoped_promise(Context& context, const tables::ObjectName& object,
                          std::string_view name) {
  if (!object.scope.empty() && has_scope_index(context))
    context.store.put(tables::scoped_promise_key(object, name), {});
}

void unindex_scoped_promise(Context& context, const tables::ObjectName& object,
                            std::string_view name) {
  if (!object.scope.empty() && has_scope_index(context))
    context.store.erase(tables::scoped_promise_key(object, name));
}

void unindex_scoped_promises(Context& context, const tables::ObjectName& object) {
  if (object.scope.empty() || !has_scope_index(context)) return;
  const tables::KeyRange range = tables::scoped_promise_range(object);
  context.store.erase_range(range.from, range.to);
}

void reads(Gather& gather, const wire::IndexRows& command) {
  if (!is_valid(command)) return;
  std::vector<std::string> keys;
  gather.visit({command.from, command.to}, [&keys](std::string_view key, const std::string& value) {
    if (tables::kind_of(key) == tables::Kind::live) {
      const wire::Target target = decoded<Glance>(&value).value().target;
      if (has_lock(target))
        keys.push_back(tables::lock_key(tables::object_of(tables::id_in_live(key), target)).str());
    } else if (tables::kind_of(key) == tables::Kind::completed && has_completed_in_scope(value)) {
      keys.push_back(tables::ended_key(tables::in_bucket(key).id).str());
    }
    return true;
  });
  for (const std::string& key : keys) gather.have(key);
}

void on(Context& context, const wire::IndexRows& command) {
  if (context.by_leader == nullptr || !context.is_single_command ||
      !context.uses(wire::row_indexes) || !is_valid(command) ||
      command.from != fill_position(context.partition))
    return;
  context.partition.indexed_before = position_after(context.partition, command);
  tables::Scan::Rows rows;
  context.store.visit(command.from, command.to,
                      [&](std::string_view key, const std::string& value) {
                        rows.emplace_back(key, value);
                        return true;
                      });
  PROBE_IF(!rows.empty(), "processor.rows_back_filled");
  for (const auto& [key, value] : rows) {
    const tables::Kind kind = tables::kind_of(key);
    if (kind == tables::Kind::live) fill_live(context, tables::id_in_live(key), value);
    if (kind == tables::Kind::completed) fill_completed(context, tables::in_bucket(key), value);
    if (kind == tables::Kind::promise) {
      const tables::ObjectName object = tables::object_in(key);
      index_scoped_promise(context, object, tables::state_key_in(key, object));
    }
  }
}

Result<void> fill_row_indexes(io::Fibers& fibers, tables::Store& store, Proposer& proposer,
                              std::size_t piece_bytes) {
  while (true) {
    TRY(bytes, store.read(tables::partition_row_key()));
    TRY(partition, wire::decode<tables::PartitionRow>(bytes.value_or("")));
    if (partition.features < wire::row_indexes ||
        partition.indexed_before == tables::all_rows_indexed)
      return {};
    TRY_VOID(wait_while_paused(proposer, fibers));
    const Result<Lsn> lsn =
        propose_row_piece(store, proposer, fill_position(partition), piece_bytes);
    if (lsn) {
      TRY_VOID(proposer.wait_applied(*lsn));
    } else if (lsn.error().code != Code::retry_later) {
      return std::unexpected(lsn.error());
    }
    TRY_VOID(fibers.sleep_until(fibers.now() + row_fill_pause));
  }
}

}  // namespace perdure::processor

#include "net/migration/restate_items.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "engine/io/clock.h"
#include "engine/processor/context.h"
#include "engine/processor/future.h"
#include "engine/registry/manifest.h"
#include "net/migration/journal_summary.h"
#include "net/migration/restate_results.h"
#include "net/migration/restate_seeds.h"
#include "net/migration/restate_values.h"

namespace perdure::migration {
namespace {

using nlohmann::json;

// The scratch tables also sort state, promises, the users of locks, and lanes, under the keys of
// those kinds.
constexpr PartitionId sorted{0};

Result<JournalSummary> summary_of(const CopiedInvocation& copied, bool has_older_ids) {
  const tables::InvocationRow& row = copied.item.row;
  if (row.deployment && (row.protocol_version < registry::protocol_version_min ||
                         row.protocol_version > registry::protocol_version_max))
    return fail(Code::corrupt, "it uses protocol version " + std::to_string(row.protocol_version) +
                                   ", and Perdure speaks 5 to 7");
  if (copied.has_unreadable_entry)
    return fail(Code::corrupt, "its journal has an entry of an old or unknown format");
  return summarize(copied.item, has_older_ids);
}

// Restate copies entries with their times.
bool was_restarted_from_a_step(const Invocation& item) {
  return item.row.restarted_from && item.entries.size() > 1 &&
         item.entries[1].at < item.row.times.created;
}

void keep_latest_events(Invocation& item) {
  item.events.erase(
      item.events.begin(),
      item.events.end() - std::min<std::ptrdiff_t>(std::ssize(item.events), tables::events_kept));
  for (tables::EventRow& event : item.events) event.number = item.row.journal.events++;
  auto* const paused = std::get_if<tables::Paused>(&item.row.status);
  if (paused == nullptr || item.events.empty()) return;
  if (const auto& error = item.events.back().error)
    paused->last_failure = {.code = error->code, .message = error->message};
}

Object object_in_row(const json& row) {
  return {text_in(row, "scope"), row.at("service_name"), row.at("service_key")};
}

class RestateItems {
 public:
  RestateItems(const RestateSource& source, ScratchTables& scratch, bool has_older_ids,
               const Sink& sink)
      : source_(source),
        scratch_(scratch),
        copy_(scratch),
        has_older_ids_(has_older_ids),
        sink_(sink) {}

  Result<void> run() {
    TRY_VOID(source_.admin.scan(state_scan(), std::bind_front(&RestateItems::add_state, this)));
    TRY_VOID(scratch_.each_row(tables::Kind::state, [this](std::string_view, std::string& row) {
      return sink_(wire::decode<State>(row).value());
    }));
    TRY_VOID(source_.admin.scan(promise_scan(), std::bind_front(&RestateItems::add_promise, this)));
    TRY_VOID(copy_.each_unfinished(std::bind_front(&RestateItems::add_waiters, this)));
    TRY_VOID(copy_.each(std::bind_front(&RestateItems::convert, this)));
    TRY_VOID(scratch_.each_row(tables::waiting_kind, [this](std::string_view, std::string& id) {
      return sink_(Turn{wire::InvocationId::from_bytes(id).value()});
    }));
    TRY_VOID(send_locks());
    return scratch_.each_row(tables::Kind::promise, [this](std::string_view, std::string& row) {
      return sink_(wire::decode<Promise>(row).value());
    });
  }

 private:
  Result<void> omit(const wire::InvocationId& id, std::string why) {
    return sink_(Omission{id.text(), std::move(why)});
  }

  Result<void> put(std::string_view key, std::string value) {
    scratch_.store(sorted).put(key, std::move(value));
    return scratch_.relieve();
  }

  Result<void> add_state(const json& row) {
    const Object object = object_in_row(row);
    if (has(row, "key")) {
      const State state{object, row.at("key"), bytes_in(row, "value")};
      return put(tables::state_key(object.name(), state.name), wire::encode(state));
    }
    if (!with_hidden_state_.insert(wire::encode(object)).second) return {};
    return sink_(Omission{
        object.service + "/" + object.key,
        "its state entries whose names are not UTF-8 are left out, because the API hides those"});
  }

  Result<void> add_promise(const json& row) {
    if (row.at("completed") != true) return {};
    Promise promise{object_in_row(row),
                    row.at("key"),
                    {.result = wire::Value{bytes_in(row, "completion_success_value")}}};
    if (has(row, "completion_failure")) promise.row.result = failure_in(row, "completion_failure");
    return put(tables::promise_key(promise.object.name(), promise.name), wire::encode(promise));
  }

  Result<void> add_waiters(const CopiedInvocation& copied) {
    const Result<JournalSummary> summary = summary_of(copied, has_older_ids_);
    if (!summary) return {};  // convert() reports it.
    for (const auto& [awaited, waiter] : summary->awaited_invocations)
      TRY_VOID(copy_.add_waiter(awaited, waiter));
    const Object workflow = Object::of(tables::object_of(copied.item.id, copied.item.row.target));
    for (const auto& [name, waiter] : summary->awaited_promises) {
      const tables::Key key = tables::promise_key(workflow.name(), name);
      TRY(known, scratch_.decoded<Promise>(sorted, key));
      known.row.waiters.push_back(waiter);
      TRY_VOID(known.row.result.index() == 0
                   ? put(key, wire::encode(Promise{workflow, name, known.row}))
                   : omit(copied.item.id, "it will wait for ever: the value of promise '" + name +
                                              "' is on its way to it"));
    }
    return {};
  }

  Result<void> convert(CopiedInvocation& copied) {
    Invocation& item = copied.item;
    Result<JournalSummary> summary = summary_of(copied, has_older_ids_);
    if (!copied.has_status || item.completed || !summary) {
      const char* const why = copied.has_status && !item.completed
                                  ? " is left out"
                                  : " or its response is on its way between partitions";
      for (const wire::Waiter& waiter : std::exchange(item.row.waiters, {}))
        TRY_VOID(omit(waiter.invocation, "it will wait for ever: " + item.id.text() + why));
    }
    if (!copied.has_status) return {};
    if (!summary && !item.completed)
      return omit(item.id, "it is left out: " + summary.error().detail + "; let it finish first");
    TRY_VOID(derive_seed(copied));
    TRY_VOID(check_idempotency_key(item));
    if (summary) {
      item.row.journal = std::move(summary->journal);
      keep_latest_events(item);
    } else {
      if (copied.has_unreadable_entry || !item.entries.empty())
        TRY_VOID(omit(item.id, "its kept journal is left out: " + summary.error().detail));
      item.completed.value().journal_until.reset();
      item.entries.clear();
      item.events.clear();
    }
    TRY_VOID(item.completed
                 ? set_result(item, summary ? std::move(summary->output) : wire::Outcome())
                 : set_waits(copied, *summary));
    return send(std::move(item));
  }

  Result<void> derive_seed(CopiedInvocation& copied) {
    Invocation& item = copied.item;
    item.row.random_seed = seed_of_id(item.id);
    CopiedInvocation ancestor;
    const CopiedInvocation* origin = &copied;
    while (origin->has_unique_seed && was_restarted_from_a_step(origin->item)) {
      TRY(found, copy_.find(origin->item.row.restarted_from.value()));
      if (!found.has_status || found.item.row.times.created >= origin->item.row.times.created) {
        return item.completed ? Result<void>()
                              : omit(item.id,
                                     "its random numbers will differ: the invocation from which it "
                                     "was restarted is gone");
      }
      origin = &(ancestor = std::move(found));
    }
    if (origin->has_unique_seed)
      item.row.random_seed = seed_of_id_and_time(origin->item.id, origin->item.row.times.created);
    return {};
  }

  Result<void> check_idempotency_key(const Invocation& item) {
    if (id_by_key(item.row, has_older_ids_).value_or(item.id) == item.id) return {};
    return omit(item.id,
                "its idempotency key will not find it, because its id is not derived from that");
  }

  Result<void> set_result(Invocation& item, wire::Outcome in_journal) {
    TRY(loss, set_kept_result(source_.ingress ? &*source_.ingress : nullptr, item,
                              std::move(in_journal), now_));
    return loss.empty() ? Result<void>() : omit(item.id, loss);
  }

  // Undoes the export's own pause. A redeployment may have removed the handler or changed its type.
  void correct_started(CopiedInvocation& copied) const {
    tables::InvocationRow& row = copied.item.row;
    if (std::holds_alternative<tables::Paused>(row.status) && source_.pauses != nullptr &&
        source_.pauses->ids.contains(copied.item.id.text()))
      row.status = tables::Active();
    if (row.target.service_type == wire::ServiceType::virtual_object) {
      row.target.handler_type =
          copied.holds_lock ? wire::HandlerType::exclusive : wire::HandlerType::shared;
    }
  }

  Result<void> set_waits(CopiedInvocation& copied, JournalSummary& summary) {
    const wire::InvocationId& id = copied.item.id;
    tables::InvocationRow& row = copied.item.row;
    if (copied.is_admitted) correct_started(copied);
    row.output = std::move(summary.output);
    row.open_calls = std::move(summary.open_calls);
    row.open_sleeps = std::move(summary.open_sleeps);
    // A timer may have fired between the reads of two tables.
    const auto* const suspended = std::get_if<tables::Suspended>(&row.status);
    if (suspended != nullptr &&
        processor::settle(suspended->awaiting, row.journal) != processor::Settled::open)
      row.status = tables::Active();
    if (auto* const scheduled = std::get_if<tables::Scheduled>(&row.status)) {
      scheduled->arrival = copied.sequence;
      if (copied.order.empty() || scheduled->due > now_) return {};
      row.status = tables::Active();
    }
    // Its timer has fired since the queues were read.
    if (copied.order.empty()) {
      copied.order = tables::Key()
                         .be(UINT64_MAX)
                         .be(static_cast<std::uint64_t>(row.times.due.time_since_epoch().count()))
                         .str();
    }
    const std::string order =
        (copied.is_admitted ? "0" : "1") + tables::Key().text(copied.order).id(id).str();
    const bool has_lock = processor::has_lock(row.target);
    if (has_lock) {
      const Lock lock{.object = Object::of(tables::object_of(id, row.target)),
                      .holder = id,
                      .since = std::max(row.times.created, row.times.running)};
      TRY_VOID(put(tables::lock_key(lock.object.name()).append(order), wire::encode(lock)));
    }
    if (row.target.scope.empty() || (has_lock && !copied.is_admitted)) return {};
    const bool is_active = std::holds_alternative<tables::Active>(row.status);
    row.flow = {.stage = is_active ? tables::FlowStage::waiting : tables::FlowStage::idle,
                .ticket = 1,
                .has_started = copied.is_admitted,
                .deployment = is_active ? row.deployment : std::nullopt,
                .since = row.times.modified,
                .has_unknown_callee = !summary.awaited_invocations.empty()};
    return is_active ? put(tables::all_of(tables::waiting_kind).from + order, id.bytes())
                     : Result<void>();
  }

  Result<void> send(Invocation item) {
    std::size_t bytes = 0;
    for (const Entry& entry : item.entries) bytes += sizeof entry + entry.payload.size();
    std::vector<Entry> following;
    if (bytes > inline_entries_bytes) following.swap(item.entries);
    TRY_VOID(sink_(std::move(item)));
    for (Entry& entry : following) TRY_VOID(sink_(std::move(entry)));
    return {};
  }

  // The first user of each lock holds it.
  Result<void> send_locks() {
    std::string previous;
    return scratch_.each_row(
        tables::Kind::lock, [&](std::string_view, std::string& row) -> Result<void> {
          TRY(lock, wire::decode<Lock>(row));
          const std::string key = tables::lock_key(lock.object.name()).str();
          return std::exchange(previous, key) == key ? sink_(Queued{.id = lock.holder})
                                                     : sink_(std::move(lock));
        });
  }

  const RestateSource& source_;
  ScratchTables& scratch_;
  RestateCopy copy_;
  const bool has_older_ids_;
  const Sink& sink_;
  std::set<std::string> with_hidden_state_;  // encoded objects
  const WallTime now_ = source_.admin.world.clock.wall();
};

}  // namespace

Result<void> export_copied(const RestateSource& source, ScratchTables& scratch, bool has_older_ids,
                           const Sink& sink) {
  return RestateItems(source, scratch, has_older_ids, sink).run();
}

}  // namespace perdure::migration

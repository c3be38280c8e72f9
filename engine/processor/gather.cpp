#include "engine/processor/gather.h"

#include <algorithm>

#include "engine/base/match.h"
#include "engine/processor/apply.h"
#include "engine/processor/commands.h"
#include "engine/processor/held_queues.h"
#include "engine/processor/hooks.h"
#include "engine/tables/hooks.h"
#include "engine/tables/index.h"
#include "engine/tables/payloads.h"
#include "engine/tables/schedules.h"

namespace perdure::processor {
namespace {

// Reads an Output command without copying its value.
struct OutputKind {
  std::optional<std::string_view> value;
  static constexpr auto fields = wire::list(wire::field(14, "value", &OutputKind::value));
};

}  // namespace

void Gather::have_range(const tables::KeyRange& range) {
  tables::Reads one{.keys = {}, .ranges = {range}};
  if (!store_.ready(one)) missing_.ranges.push_back(range);
}

void Gather::visit(const tables::KeyRange& range, const tables::Store::See& see) {
  const std::size_t missing = missing_.ranges.size();
  have_range(range);
  if (missing_.ranges.size() == missing) store_.visit(range.from, range.to, see);
}

std::optional<Glance> Gather::glance(const Id& id) {
  return decoded<Glance>(row(tables::live_key(id)));
}

void Gather::notified(const Id& id) {
  if (row(tables::live_key(id))) have(tables::journal_tail_key(id));
}

void Gather::answered(const wire::Waiter& waiter) {
  if (owns(waiter.invocation)) responded_to(waiter);
}

void Gather::responded_to(const wire::Waiter& waiter) {
  if (!wire::is_schedule(waiter)) return notified(waiter.invocation);
  have(tables::schedule_key(waiter.invocation));
}

// The lock of its object.  When it lets go, a patch of the state may be next in line, which
// compares the whole state: then that is read, too.  Each other command of the record may end one
// invocation, so as many may stand before the patch.  Who only waits lets nobody in: to look who
// is next would be a walk over all that were killed in the queue.
void Gather::lock(const Id& id, const wire::Target& target, bool lets_go) {
  if (!has_lock(target)) return;
  const tables::ObjectName object = tables::object_of(id, target);
  const std::string* bytes = row(tables::lock_key(object));
  if (may_have_held_queue(target)) {
    have(tables::held_queue_key(object, target.limit_key));
    lets_go = true;  // It may pass the lock on before it starts.
  }
  if (lets_go) state_expiry().object_use(object);
  if (!bytes || !lets_go) return;
  const tables::LockView view(*bytes);
  if (others_ == 0 && !view.held_by(id)) return;
  std::size_t others = others_;
  for (auto next = view.next(); next; next = view.after(*next)) {
    if (next->kind != tables::Waiting::patch) {
      if (others-- == 0) return;
      continue;
    }
    const auto patch = wire::decode<wire::PatchState>(next->bytes);
    if (!patch || patch->expected_version.empty()) continue;
    return have_range(tables::state_range(object));
  }
}

void Gather::looks_at_lock(const Id& id) {
  if (const auto live = glance(id)) lock(id, live->target, false);
}

const wire::Target* Gather::begun(const Id& id) const {
  const auto found = std::ranges::find(begun_, id, &Begun::id);
  return found == begun_.end() ? nullptr : found->target;
}

void Gather::outcome_of(const Id& id) {
  const bool lives = row(tables::live_key(id)) != nullptr;
  if (lives && others_ == 0) return;
  const auto ended = decoded<tables::EndedRow>(row(tables::ended_key(id)));
  if (ended) have(tables::completed_key(tables::bucket_of(ended->kept_until), id));
  if (ended && ended->output_payload != 0) have(tables::payload_key(ended->output_payload));
  if (ended && !is_retained(id, *ended)) leaves_index(*ended);  // an Invoke forgets it
}

bool Gather::is_retained(const Id& id, const tables::EndedRow& ended) {
  const tables::Key key = tables::completed_key(tables::bucket_of(ended.kept_until), id);
  return ended.kept_until > at_ && (!store_.ready(key) || store_.get(key) != nullptr);
}

void Gather::leaves_index(const tables::EndedRow& ended) {
  const tables::Bucket bucket = tables::bucket_of(ended.kept_until);
  if (ended.index_block == 0 || at_ >= tables::end_of(bucket)) return;
  have(tables::index_tail_key());
  have(tables::index_block_key(bucket, ended.index_block));
  have(tables::section_summary_key(bucket, tables::section_of(ended.index_block)));
}

void Gather::leaves_index_if_expired(const Id& id) {
  const auto ended = decoded<tables::EndedRow>(row_in_memory(tables::ended_key(id)));
  if (ended && ended->kept_until <= at_) leaves_index(*ended);
}

void Gather::may_be_reported(const Id& id) {
  if (row(tables::hooks_key()) == nullptr) return;
  const auto live = decoded<tables::InvocationRow>(row(tables::live_key(id)));
  if (!live) return;
  const ReportedRows rows = reported_rows(id, live->journal);
  for (const tables::Key& key : rows.frames) have(key);
  for (const std::uint64_t number : rows.payloads) have(tables::payload_key(number));
}

void Gather::outputs(const wire::Entry& entry) {
  if (row(tables::hooks_key()) == nullptr) return;
  const auto output = wire::decode<OutputKind>(entry.payload);
  succeeds_ = output && output->value ? std::optional(entry.id) : std::nullopt;
}

void Gather::ends(const Id& id, bool is_by_output) {
  have(tables::index_tail_key());
  if (!is_by_output || succeeds_ != id) may_be_reported(id);
  const auto live = glance(id);
  if (!live) return;
  have(tables::journal_tail_key(id));
  if (live->output_payload != 0) have(tables::payload_key(live->output_payload));
  lock(id, live->target, true);
  for (const auto& waiter : live->waiters) answered(waiter);
}

void Gather::begins(const Id& id, const wire::Target& target,
                    const std::optional<wire::Waiter>& waiter) {
  if (has_lock(target)) have(tables::lock_key(tables::object_of(id, target)));
  if (has_lock(target) && others_ > 0) state_expiry().object_use(tables::object_of(id, target));
  if (may_have_held_queue(target)) lock(id, target, true);
  have(tables::hooks_key());
  if (others_ > 0) begun_.push_back({.id = id, .target = &target});
  outcome_of(id);  // whether it is there still
  if (!waiter) return;
  answered(*waiter);  // also when it begins: a later command of the record may end it
}

void Gather::record(const wire::Record& record) {
  have(tables::partition_row_key());
  if (!record.commands.empty()) have(tables::dormant_spans_key());
  match(
      record.producer, [](const std::monostate&) {}, [](const wire::SelfProducer&) {},
      [&](const wire::SourceProducer& source) { have(tables::source_key(source.partition)); },
      [&](const wire::RequestProducer& request) {
        have(tables::request_key(request.first_attempt, request.id()));
      });
  at_ = record.at;
  others_ = std::max<std::size_t>(record.commands.size(), 1) - 1;
  for (const auto& c : record.commands) {
    match(c.body, [](const std::monostate&) {}, [&](const auto& body) { reads(*this, body); });
  }
}

void missing_for(const wire::Record& record, const Owner& owner, tables::Store& store,
                 tables::Reads& missing) {
  Gather(owner, store, missing).record(record);
}

}  // namespace perdure::processor

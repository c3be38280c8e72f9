#include "engine/migration/exporter.h"

#include <algorithm>
#include <map>

#include "engine/base/bytes.h"
#include "engine/kafka/feed.h"
#include "engine/migration/invocation_export.h"
#include "engine/migration/messages.h"
#include "engine/tables/lock.h"
#include "engine/tables/schedules.h"
#include "engine/tables/topic_marks.h"

namespace perdure::migration {
namespace {

Result<std::vector<Lsn>> applied_lsns(RowSource& source) {
  std::vector<Lsn> lsns;
  for (std::uint64_t p = 0; p < source.partitions(); ++p) {
    TRY(row, source.decoded<tables::PartitionRow>(PartitionId(p), tables::partition_row_key()));
    lsns.push_back(row.applied);
  }
  return lsns;
}

class Exporter {
 public:
  Exporter(RowSource& source, const Sink& sink) : source_(source), sink_(sink) {}

  Result<void> run(Cluster cluster) {
    TRY_VOID(check_no_messages(source_));
    std::vector<TopicPosition> positions;
    for (wire::Subscription& subscription : cluster.schema.subscriptions)
      TRY_VOID(merge_marks(subscription, positions));
    TRY_VOID(sink_(cluster));
    for (TopicPosition& position : positions) TRY_VOID(sink_(std::move(position)));
    TRY_VOID(export_invocations(source_, sink_));
    TRY_VOID(export_turns(source_, sink_));
    for (const auto& [kind, take] : {std::pair(tables::held_queue_kind, &Exporter::lock),
                                     {tables::Kind::lock, &Exporter::lock},
                                     {tables::Kind::state, &Exporter::state},
                                     {tables::Kind::promise, &Exporter::promise},
                                     {tables::Kind::timer, &Exporter::timer},
                                     {tables::rate_kind, &Exporter::rate},
                                     {tables::schedule_kind, &Exporter::schedule}}) {
      TRY_VOID(source_.each_row(kind, std::bind_front(take, this)));
    }
    for (const wire::Service& service : cluster.schema.services) {
      if (service.state_ttl) TRY_VOID(state_expiry(service.name, *service.state_ttl, cluster.at));
    }
    return {};
  }

 private:
  Result<void> merge_marks(wire::Subscription& subscription,
                           std::vector<TopicPosition>& positions) {
    const tables::KeyRange range{.from = tables::topic_mark_key(subscription.id, 0).str(),
                                 .to = tables::topic_mark_key(subscription.id, UINT32_MAX).str()};
    std::map<std::uint32_t, kafka::Feed::Marks> marks;
    for (std::uint64_t p = 0; p < source_.partitions(); ++p) {
      const auto add = [&](std::string_view key, std::string& row) -> Result<void> {
        TRY(mark, wire::decode<wire::TopicMark>(row));
        const auto partition =
            get_be<std::uint32_t>(key.substr(key.size() - sizeof(std::uint32_t)));
        marks.try_emplace(partition, source_.partitions()).first->second[p] = std::move(mark);
        return {};
      };
      TRY_VOID(source_.each_row(PartitionId(p), range, add));
    }
    for (const auto& [partition, by_destination] : marks) {
      positions.push_back(
          {.subscription = subscription.id,
           .partition = partition,
           .mark = kafka::Feed(by_destination).merge(partition, subscription.head_starts)});
    }
    return {};
  }

  Result<void> lock(std::string_view key, std::string& row) {
    const tables::ObjectName object = tables::object_in(key);
    const tables::LockView view(row);
    Lock item{.object = Object::of(object), .holder = view.holder().value(), .since = view.since()};
    if (tables::kind_of(key) == tables::held_queue_kind)
      item.limit_key = tables::state_key_in(key, object);
    TRY_VOID(sink_(std::move(item)));
    for (auto waiting = view.next(); waiting; waiting = view.after(*waiting)) {
      if (waiting->kind == tables::Waiting::patch) {
        TRY(patch, wire::decode<wire::PatchState>(waiting->bytes));
        TRY_VOID(sink_(Queued{.patch = std::move(patch)}));
      } else {
        TRY(id, wire::InvocationId::from_bytes(waiting->bytes));
        TRY_VOID(sink_(Queued{.id = id}));
      }
    }
    return {};
  }

  Result<void> state(std::string_view key, std::string& row) {
    const tables::ObjectName object = tables::object_in(key);
    return sink_(
        State{Object::of(object), std::string(tables::state_key_in(key, object)), std::move(row)});
  }

  Result<void> promise(std::string_view key, std::string& row) {
    const tables::ObjectName object = tables::object_in(key);
    TRY(details, wire::decode<tables::PromiseRow>(row));
    return sink_(Promise{Object::of(object), std::string(tables::state_key_in(key, object)),
                         std::move(details)});
  }

  // The other timers follow from their invocations.
  Result<void> timer(std::string_view key, std::string& row) {
    const tables::Timer found = tables::timer_in(key);
    if (found.kind != wire::TimerKind::promise) return {};
    TRY(details, wire::decode<tables::PromiseTimerRow>(row));
    return sink_(PromiseExpiry{found.due, found.id, found.completion_id, std::move(details)});
  }

  Result<void> rate(std::string_view key, std::string& row) {
    return sink_(wire::MarkRate{std::string(tables::counter_in(key)), get_be<std::uint64_t>(row)});
  }

  Result<void> schedule(std::string_view /*key*/, std::string& row) {
    TRY(details, wire::decode<wire::ScheduleRow>(row));
    const wire::InvocationId id = wire::schedule_id(details.definition.name);
    TRY(payload, source_.decoded<wire::SchedulePayload>(
                     wire::partition_of(id.partition_key, source_.partitions()),
                     tables::schedule_payload_key(id)));
    return sink_(Schedule{std::move(details), std::move(payload)});
  }

  // Partitions learn of the setting at different times. The latest counts, so nothing expires
  // early.
  Result<void> state_expiry(const std::string& service, const wire::StateTtl& ttl, WallTime now) {
    StateExpiry item{.service = service};
    const auto last_use = [this](std::string_view key, std::string& row) -> Result<void> {
      TRY(idle, wire::decode<tables::IdleRow>(row));
      return sink_(
          LastUse{Object::of(tables::object_in(tables::object_in_idle(key))), idle.last_used});
    };
    for (std::uint64_t p = 0; p < source_.partitions(); ++p) {
      TRY(row,
          source_.decoded<tables::StateTtlRow>(PartitionId(p), tables::state_ttl_key(service)));
      const bool knows_setting = row.ttl.enabled_in == ttl.enabled_in;
      item.enabled_at = std::max(item.enabled_at, knows_setting ? row.enabled_at : now);
      item.is_searching |= !knows_setting || !row.search_at.empty();
      if (!knows_setting) continue;
      item.expired += row.expired;
      TRY_VOID(source_.each_row(PartitionId(p), tables::idle_range(service), last_use));
    }
    return sink_(std::move(item));
  }

  RowSource& source_;
  const Sink& sink_;
};

}  // namespace

Result<void> export_rows(RowSource& source, wire::Schema schema, WallTime at, const Sink& sink) {
  TRY(before, applied_lsns(source));
  Result<void> exported =
      Exporter(source, sink)
          .run({.at = at, .generation = std::ranges::max(before), .schema = std::move(schema)});
  // Rows that change can also look damaged.
  if (!exported && exported.error().code != Code::corrupt) return exported;
  TRY(after, applied_lsns(source));
  if (const auto [old, now] = std::ranges::mismatch(before, after); old != before.end()) {
    return fail(Code::conflict, "partition " + std::to_string(old - before.begin()) +
                                    " went from LSN " + std::to_string(old->raw()) + " to " +
                                    std::to_string(now->raw()) + " during the export");
  }
  return exported ? sink(End()) : exported;
}

}  // namespace perdure::migration

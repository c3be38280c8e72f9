#include "engine/processor/on_topic.h"

#include <algorithm>
#include <optional>

#include "engine/processor/gather.h"
#include "engine/tables/topic_marks.h"

namespace perdure::processor {
namespace {

bool is_subscription_deleted(tables::Store& store, const wire::MarkTopic& command) {
  return store.get(tables::subscription_tombstone_key(command.subscription)) != nullptr;
}

std::optional<wire::TopicMark> stored_topic_mark(tables::Store& store,
                                                 const wire::MarkTopic& command) {
  const std::string* row =
      store.get(tables::topic_mark_key(command.subscription, command.partition));
  if (row == nullptr) return std::nullopt;
  const Result<wire::TopicMark> mark = wire::decode<wire::TopicMark>(*row);
  CHECK(mark.has_value());
  return *mark;
}

}  // namespace

std::size_t repeated_kafka_records(const wire::Record& record, tables::Store& store) {
  if (record.commands.empty()) return 0;
  const auto* command = std::get_if<wire::MarkTopic>(&record.commands.front().body);
  if (command == nullptr) return 0;
  if (is_subscription_deleted(store, *command)) return command->offsets.size();
  const std::optional<wire::TopicMark> stored = stored_topic_mark(store, *command);
  if (!stored) return 0;
  const auto is_repeated = [&](std::uint64_t offset) { return offset < stored->next; };
  return static_cast<std::size_t>(std::ranges::count_if(command->offsets, is_repeated));
}

void reads(Gather& gather, const wire::MarkTopic& command) {
  gather.have(tables::subscription_tombstone_key(command.subscription));
  gather.have(tables::topic_mark_key(command.subscription, command.partition));
}

void on(Context& context, const wire::MarkTopic& command) {
  if (is_subscription_deleted(context.store, command)) return;
  const std::optional<wire::TopicMark> stored = stored_topic_mark(context.store, command);
  const bool proposes_origin = command.mark.next == command.mark.origin;
  if (stored && (proposes_origin || command.mark.next <= stored->next)) return;
  const wire::TopicMark& mark = command.mark;
  context.store.put(tables::topic_mark_key(command.subscription, command.partition),
                    context.uses(wire::release_8)
                        ? wire::encode(mark)
                        : wire::encode(wire::TopicMark{mark.origin, mark.next, mark.anchor}));
}

void reads(Gather&, const wire::ForgetSubscription&) {}

void on(Context& context, const wire::ForgetSubscription& command) {
  // Kafka numbers partitions with signed integers, so none has the last number.
  context.store.erase_range(tables::topic_mark_key(command.subscription, 0),
                            tables::topic_mark_key(command.subscription, UINT32_MAX));
  context.store.put(tables::subscription_tombstone_key(command.subscription), {});
}

}  // namespace perdure::processor

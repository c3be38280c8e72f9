#include "engine/kafka/feed.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/wire/ids.h"

namespace perdure::kafka {
namespace {

std::string metadata_prefix(std::string_view subscription) {
  return "perdure " + std::string(subscription) + " from ";
}

std::optional<std::uint64_t> origin_in(std::string_view metadata, std::string_view subscription) {
  const std::string prefix = metadata_prefix(subscription);
  if (!metadata.starts_with(prefix)) return std::nullopt;
  return number_in(metadata.substr(prefix.size()));
}

}  // namespace

std::string commit_metadata(std::string_view subscription, std::uint64_t origin) {
  return metadata_prefix(subscription) + std::to_string(origin);
}

Result<std::uint64_t> choose_origin(std::string_view subscription,
                                    const std::optional<io::KafkaCommit>& committed,
                                    io::KafkaWatermarks watermarks, Reset reset,
                                    std::optional<std::int64_t> at_subscribing) {
  if (committed) {
    if (const auto origin = origin_in(committed->metadata, subscription)) return *origin;
    // An offset below the low watermark is kept, so that the lost records are reported.
    if (committed->offset >= 0 && committed->offset <= watermarks.high) {
      return static_cast<std::uint64_t>(committed->offset);
    }
  }
  if (reset == Reset::error) {
    return fail(Code::invalid, "the group has no valid offset, and auto.offset.reset is 'error'");
  }
  return static_cast<std::uint64_t>(
      reset == Reset::earliest ? watermarks.low : at_subscribing.value_or(watermarks.high));
}

Feed::Feed(const Marks& marks) : destinations_(marks.size()) {
  const auto first = std::ranges::find_if(marks, [](const auto& mark) { return mark.has_value(); });
  CHECK(first != marks.end());
  origin_ = (*first)->origin;
  position_ = UINT64_MAX;
  for (std::size_t i = 0; i < marks.size(); ++i) {
    const wire::TopicMark own = marks[i].value_or(wire::TopicMark{.next = origin_});
    if (own.anchor) anchors_[own.anchor->offset] = own.anchor->hash;
    if (!own.topic_id.empty()) topic_id_ = own.topic_id;
    const wire::TopicMark* reached = &own;
    for (const std::optional<wire::TopicMark>& other : marks) {
      if (other && other->none_from.size() == marks.size() && other->none_from[i] <= own.next &&
          other->next > reached->next)
        reached = &*other;
    }
    destinations_[i] = {.next = reached->next, .none_from = own.next};
    if (reached->next < position_) {
      position_ = reached->next;
      last_ = reached->anchor;
    }
  }
}

wire::TopicMark Feed::merge(std::uint32_t partition,
                            std::vector<wire::TopicHeadStart>& head_starts) const {
  wire::TopicHeadStart& added = head_starts.emplace_back(partition);
  for (const Destination& each : destinations_) added.next.push_back(each.next);
  CHECK(std::ranges::min(added.next) == position_);
  std::erase_if(head_starts, [&](const wire::TopicHeadStart& each) {
    return each.partition == partition &&
           std::ranges::all_of(each.next, [this](std::uint64_t next) { return next <= position_; });
  });
  return {.origin = origin_, .next = position_, .anchor = last_, .topic_id = topic_id_};
}

bool is_in_head_start(const std::vector<wire::TopicHeadStart>& head_starts, std::uint32_t partition,
                      std::uint64_t offset, std::uint64_t partition_key) {
  return std::ranges::any_of(head_starts, [&](const wire::TopicHeadStart& each) {
    return each.partition == partition && !each.next.empty() &&
           offset < each.next[wire::partition_of(partition_key, each.next.size()).raw()];
  });
}

Feed::Range Feed::check(io::KafkaWatermarks watermarks) const {
  const auto is_ahead = [&](const Destination& each) {
    return std::cmp_greater(each.next, watermarks.high);
  };
  if (std::ranges::any_of(destinations_, is_ahead)) return Range::replaced;
  return std::cmp_less(position_, watermarks.low) ? Range::deleted : Range::readable;
}

std::uint64_t Feed::seek_offset(io::KafkaWatermarks watermarks) const {
  return last_ && std::cmp_greater_equal(last_->offset, watermarks.low) ? last_->offset : position_;
}

bool Feed::recognizes(wire::TopicAnchor record) const {
  const auto known = anchors_.find(record.offset);
  return known == anchors_.end() || known->second == record.hash;
}

bool Feed::is_of_topic(const std::string& id) {
  if (topic_id_.empty()) topic_id_ = id;
  return id.empty() || id == topic_id_;
}

void Feed::add(wire::TopicAnchor record, PartitionId destination, std::string command) {
  skip(record);
  Destination& to = destinations_.at(destination.raw());
  if (record.offset < to.next) return;
  to.none_from = record.offset + 1;
  bytes_ += command.size();
  to.waiting.push_back({.record = record, .command = std::move(command)});
}

void Feed::skip(wire::TopicAnchor record) {
  CHECK(record.offset >= position_);
  position_ = record.offset + 1;
  last_ = record;
}

void Feed::advance(std::uint64_t offset) { position_ = std::max(position_, offset); }

void Feed::flush() {
  for (Destination& each : destinations_) each.flush_to = position_;
}

void Feed::flush(PartitionId destination) {
  destinations_.at(destination.raw()).flush_to = position_;
}

bool Feed::has_batch(PartitionId destination) const {
  const Destination& to = destinations_.at(destination.raw());
  return !to.in_flight && (!to.waiting.empty() || to.next < to.flush_to);
}

Feed::Batch Feed::take(PartitionId destination, Limits limits) {
  CHECK(has_batch(destination));
  Destination& to = destinations_[destination.raw()];
  Batch batch{.mark = {.origin = origin_, .topic_id = topic_id_}};
  for (const Destination& each : destinations_) batch.mark.none_from.push_back(each.none_from);
  while (!to.waiting.empty()) {
    const Waiting& next = to.waiting.front();
    const bool is_full = batch.offsets.size() >= limits.records ||
                         batch.commands.size() + next.command.size() > limits.bytes;
    if (is_full && !batch.offsets.empty()) break;
    batch.offsets.push_back(next.record.offset);
    batch.commands += next.command;
    batch.mark.anchor = next.record;
    to.waiting.pop_front();
  }
  const bool has_rest = !to.waiting.empty();
  batch.mark.next = has_rest ? batch.offsets.back() + 1 : position_;
  if (!has_rest) batch.mark.anchor = last_;
  CHECK(batch.mark.next > to.next);
  to.in_flight = InFlight{.next = batch.mark.next, .bytes = batch.commands.size()};
  if (!batch.offsets.empty()) to.in_flight->first = batch.offsets.front();
  return batch;
}

void Feed::applied(PartitionId destination) {
  Destination& to = destinations_.at(destination.raw());
  CHECK(to.in_flight.has_value());
  to.next = to.in_flight->next;
  bytes_ -= to.in_flight->bytes;
  to.in_flight.reset();
}

std::uint64_t Feed::delivered() const {
  std::uint64_t lowest = position_;
  for (const Destination& each : destinations_) {
    if (each.in_flight && each.in_flight->first) lowest = std::min(lowest, *each.in_flight->first);
    if (!each.waiting.empty()) lowest = std::min(lowest, each.waiting.front().record.offset);
  }
  return lowest;
}

bool Feed::is_idle() const {
  return std::ranges::all_of(destinations_, [](const Destination& each) {
    return !each.in_flight && each.waiting.empty() && each.next >= each.flush_to;
  });
}

void Feed::check_invariants() const {
  std::size_t bytes = 0;
  for (const Destination& each : destinations_) {
    IMPLIES(each.in_flight, each.in_flight->next > each.next);
    if (each.in_flight) bytes += each.in_flight->bytes;
    std::uint64_t next = each.in_flight ? each.in_flight->next : each.next;
    for (const Waiting& waiting : each.waiting) {
      CHECK(waiting.record.offset >= next);  // Its destination would drop it otherwise.
      CHECK(waiting.record.offset < position_);
      next = waiting.record.offset + 1;
      bytes += waiting.command.size();
    }
  }
  CHECK(bytes == bytes_);
}

}  // namespace perdure::kafka

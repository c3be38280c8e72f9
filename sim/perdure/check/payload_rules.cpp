#include "sim/perdure/check/payload_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/tables/payloads.h"
#include "engine/wire/features.h"

namespace perdure::sim {
namespace {

template <wire::Message T>
std::optional<T> payload_rules_decode(const std::string* bytes) {
  if (bytes == nullptr) return std::nullopt;
  Result<T> value = wire::decode<T>(*bytes);
  return value ? std::optional(std::move(*value)) : std::nullopt;
}

}  // namespace

const std::string* PayloadRules::row(std::string_view key) const {
  const auto found = rows_.find(key);
  return found == rows_.end() ? nullptr : &found->second;
}

std::string PayloadRules::broken_after(const tables::Store::Written& written) {
  last_before_ = partition_.last_payload;
  partition_ = payload_rules_decode<tables::PartitionRow>(row(tables::partition_row_key()))
                   .value_or(tables::PartitionRow());
  if (partition_.last_payload == 0) return "";
  if (partition_.features < wire::release_5) {
    return "a payload row was written before all nodes can read it";
  }
  touched_ids_.clear();
  touched_numbers_.clear();
  for (const tables::KeyRange& range : written.erased) note_range(range);
  for (const std::string& key : written.keys) {
    if (std::string wrong = note_key(key); !wrong.empty()) return wrong;
  }
  for (const std::uint64_t number : touched_numbers_) {
    if (const auto owner = payloads_[number].owner) touched_ids_.insert(*owner);
  }
  for (const Id& id : touched_ids_) {
    if (std::string wrong = check_invocation(id); !wrong.empty()) return id.text() + " " + wrong;
  }
  for (const std::uint64_t number : touched_numbers_) {
    const std::string wrong = check_payload(number);
    if (!wrong.empty()) return fmt::format("payload {} {}", number, wrong);
  }
  return "";
}

std::string PayloadRules::note_key(const std::string& key) {
  const auto kind = static_cast<tables::Kind>(key.front());
  if (kind == tables::Kind::live || kind == tables::Kind::ended) {
    touched_ids_.insert(tables::id_in_live(key));
  }
  if (kind != tables::payload_kind && kind != tables::payload_expiry_kind) return "";
  const std::uint64_t number = tables::payload_number_in(key);
  touched_numbers_.insert(number);
  if (row(key) == nullptr) return "";
  if (kind == tables::payload_expiry_kind) {
    payloads_[number].hours.insert(tables::bucket_in_payload_expiry(key));
  } else if (number <= last_before_ || number > partition_.last_payload) {
    return fmt::format("payload {} was written under a number that is not new", number);
  }
  return "";
}

void PayloadRules::note_range(const tables::KeyRange& range) {
  if (range.to <= tables::all_of(tables::payload_expiry_kind).from) return;
  const auto covers = [&](std::string_view key) { return range.from <= key && key < range.to; };
  for (const auto& [number, payload] : payloads_) {
    const auto is_erased = [&](tables::Bucket hour) {
      return covers(tables::payload_expiry_key(hour, number));
    };
    if (covers(tables::payload_key(number)) || std::ranges::any_of(payload.hours, is_erased)) {
      touched_numbers_.insert(number);
    }
  }
}

PayloadRules::Numbers PayloadRules::references_of(const Id& id, std::string_view tail_key) const {
  Numbers numbers;
  const auto add = [&numbers](std::string_view frames) {
    while (const auto frame = wire::next_frame(frames)) {
      if (const auto number = tables::referenced_payload(*frame)) numbers.push_back(*number);
    }
  };
  for (std::uint32_t chunk = 0; const auto* frames = row(tables::journal_chunk_key(id, chunk));
       ++chunk) {
    add(*frames);
  }
  if (const std::string* tail = row(tail_key)) add(*tail);
  return numbers;
}

std::string PayloadRules::check_invocation(const Id& id) {
  if (auto before = live_.extract(id)) {
    touched_numbers_.insert(before.mapped().begin(), before.mapped().end());
  }
  if (const auto live = payload_rules_decode<tables::InvocationRow>(row(tables::live_key(id)))) {
    return check_live(id, *live);
  }
  const auto ended = payload_rules_decode<tables::EndedRow>(row(tables::ended_key(id)));
  return ended ? check_ended(id, *ended) : "";
}

std::string PayloadRules::check_live(const Id& id, const tables::InvocationRow& live) {
  Numbers listed = tables::decode_payload_numbers(live.journal.payloads);
  if (listed != references_of(id, tables::journal_tail_key(id))) {
    return "lists other payloads than its journal refers to";
  }
  if (live.output_payload != 0 && !std::ranges::binary_search(listed, live.output_payload)) {
    return "has an output that refers to a payload which it does not list";
  }
  for (const std::uint64_t number : listed) {
    if (row(tables::payload_key(number)) == nullptr) {
      return fmt::format("refers to payload {}, which is gone", number);
    }
    std::optional<Id>& owner = payloads_[number].owner;
    if (owner && *owner != id)
      return fmt::format("shares payload {} with {}", number, owner->text());
    owner = id;
  }
  if (!listed.empty()) live_[id] = std::move(listed);
  return "";
}

// An hour that a clock dropped while it was ahead promises nothing, as in RowRules.
std::string PayloadRules::check_retained(const Id& id, std::uint64_t number, WallTime until) {
  const tables::Bucket hour = tables::bucket_of(until);
  if (hour < partition_.dropped_buckets) return "";
  if (row(tables::payload_key(number)) == nullptr) {
    return fmt::format("retains payload {}, which is gone", number);
  }
  if (row(tables::payload_expiry_key(hour, number)) == nullptr) {
    return fmt::format("retains payload {} until an hour for which it is not scheduled", number);
  }
  payloads_[number].owner = id;
  return "";
}

std::string PayloadRules::check_ended(const Id& id, const tables::EndedRow& ended) {
  const auto completed = payload_rules_decode<tables::CompletedRow>(
      row(tables::completed_key(tables::bucket_of(ended.kept_until), id)));
  if (completed && completed->invocation.output_payload != ended.output_payload) {
    return "has rows that name different payloads as its result";
  }
  if (ended.output_payload != 0) {
    std::string wrong = check_retained(id, ended.output_payload, ended.kept_until);
    if (!wrong.empty()) return wrong;
  }
  if (!ended.journal_until) return ended.payloads.empty() ? "" : "lists payloads without a journal";
  const tables::Key tail = tables::kept_key(tables::bucket_of(*ended.journal_until), id);
  if (row(tail) == nullptr) return "";  // its hour was dropped
  const Numbers listed = tables::decode_payload_numbers(ended.payloads);
  if (listed != references_of(id, tail)) return "lists other payloads than its journal refers to";
  for (const std::uint64_t number : listed) {
    if (number == ended.output_payload) continue;
    std::string wrong = check_retained(id, number, *ended.journal_until);
    if (!wrong.empty()) return wrong;
  }
  return "";
}

std::string PayloadRules::check_payload(std::uint64_t number) {
  Payload& payload = payloads_[number];
  std::erase_if(payload.hours, [&](tables::Bucket hour) {
    return row(tables::payload_expiry_key(hour, number)) == nullptr;
  });
  if (row(tables::payload_key(number)) == nullptr) {
    if (!payload.hours.empty()) return "is gone, but its expiry row is not";
    payloads_.erase(number);
    return "";
  }
  const auto live = payload.owner ? live_.find(*payload.owner) : live_.end();
  const bool is_listed = live != live_.end() && std::ranges::binary_search(live->second, number);
  if (is_listed)
    return payload.hours.empty() ? "" : "has an expiry row before its invocation ended";
  if (payload.hours.empty()) return "is leaked: nothing lists it, and it has no expiry row";
  return payload.hours.size() == 1 ? "" : "has several expiry rows";
}

}  // namespace perdure::sim

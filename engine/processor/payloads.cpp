#include "engine/processor/payloads.h"

#include <utility>

#include "engine/base/probe.h"
#include "engine/tables/payloads.h"

namespace perdure::processor {
namespace {

// A range deletion makes the next snapshot rewrite the files that it covers in part. That is not
// worth it for fewer payloads.
constexpr std::uint64_t payloads_of_a_range_min = 16;

// Without a tombstone if the row is erased again before the next checkpoint.
void put_new_row(Context& context, std::string_view key, std::string value) {
  context.store.know_absent(key);
  context.store.put(key, std::move(value));
}

void schedule_payload(Context& context, std::uint64_t number, WallTime until) {
  put_new_row(context, tables::payload_expiry_key(tables::bucket_of(until), number), {});
}

void erase_scheduled_payload(Context& context, tables::Bucket hour, std::uint64_t number) {
  context.store.erase(tables::payload_key(number));
  context.store.erase(tables::payload_expiry_key(hour, number));
}

// The payloads of an hour that is over are left to the sweep, which deletes whole files.
void purge_payload(Context& context, std::uint64_t number, WallTime until) {
  const tables::Bucket hour = tables::bucket_of(until);
  if (context.at < tables::end_of(hour)) erase_scheduled_payload(context, hour, number);
}

}  // namespace

bool is_large_payload(const Context& context, std::size_t bytes) {
  const std::uint64_t bytes_min = context.partition.payload_bytes_min;
  return bytes_min > 0 && bytes >= bytes_min;
}

std::string payload_row(const Context& context, std::string_view payload, std::string* buffer) {
  const std::string_view rest = context.uncompressed;
  const bool is_rest = payload.data() == rest.data() && payload.size() == rest.size();
  if (context.compressed == nullptr || !(is_rest || payload.ends_with(rest)))
    return buffer != nullptr ? std::move(*buffer) : std::string(payload);
  PROBE("processor.payload_stored_compressed");
  payload.remove_suffix(rest.size());
  return tables::compressed_payload_row(payload, *context.compressed);
}

void put_large_frame(Context& context, Live& live, std::string& frames, wire::MessageType type,
                     std::string payload) {
  CHECK(context.uses(wire::release_5));
  const std::uint64_t number = ++context.partition.last_payload;
  tables::put_reference(frames, type, number);
  tables::append_payload_number(context.change(live).journal.payloads, number);
  put_new_row(context, tables::payload_key(number), std::move(payload));
}

// A failure stays in the row, where queries read it.
void set_output(Context& context, Live& live, wire::Outcome result, std::size_t payload_bytes) {
  tables::InvocationRow& row = context.change(live);
  const bool is_reference =
      std::holds_alternative<wire::Value>(result) && is_large_payload(context, payload_bytes);
  row.output_payload = is_reference ? context.partition.last_payload : 0;
  live.large_output = is_reference ? std::exchange(result, wire::Value{}) : wire::Outcome();
  row.output = std::move(result);
}

wire::Outcome release_output(Context& context, Live& live) {
  if (live.row.output_payload == 0) return std::move(live.row.output);
  if (live.large_output.index() != 0) return std::exchange(live.large_output, {});
  wire::Outcome outcome = read_output_payload(context, live.row.output_payload);
  CHECK(std::holds_alternative<wire::Value>(outcome));
  return outcome;
}

wire::Outcome read_output_payload(Context& context, std::uint64_t number) {
  const std::string* payload = context.store.get(tables::payload_key(number));
  if (payload == nullptr) return not_found();
  Result<wire::Outcome> outcome = tables::outcome_in_payload(*payload);
  CHECK(outcome.has_value());
  return std::move(*outcome);
}

void retain_payloads(Context& context, tables::InvocationRow& row, tables::EndedRow& ended) {
  for (const std::uint64_t number : tables::decode_payload_numbers(row.journal.payloads)) {
    if (number == row.output_payload) {
      schedule_payload(context, number, ended.kept_until);
    } else if (ended.journal_until) {
      schedule_payload(context, number, *ended.journal_until);
    } else {
      context.store.erase(tables::payload_key(number));
    }
  }
  std::string payloads = std::exchange(row.journal.payloads, {});
  if (ended.journal_until) ended.payloads = std::move(payloads);
  ended.output_payload = row.output_payload;
}

void drop_payloads(Context& context, const tables::InvocationRow& row) {
  for (const std::uint64_t number : tables::decode_payload_numbers(row.journal.payloads)) {
    context.store.erase(tables::payload_key(number));
  }
}

void purge_journal_payloads(Context& context, const tables::EndedRow& ended) {
  if (!ended.journal_until) return;
  for (const std::uint64_t number : tables::decode_payload_numbers(ended.payloads)) {
    if (number != ended.output_payload) purge_payload(context, number, *ended.journal_until);
  }
}

void purge_output_payload(Context& context, const tables::EndedRow& ended) {
  if (ended.output_payload != 0) purge_payload(context, ended.output_payload, ended.kept_until);
}

// The clock may have gone back since the leader looked. The expiry rows then stay, and the leader
// finds them again.
void purge_expired_payloads(Context& context, tables::Bucket hour, const IntervalSet& numbers) {
  if (context.by_leader == nullptr || context.at < tables::end_of(hour)) return;
  if (hour >= context.partition.dropped_buckets) return;
  for (const auto& [first, last] : numbers.intervals()) {
    if (last - first + 1 < payloads_of_a_range_min) {
      for (std::uint64_t n = first; n <= last; ++n) erase_scheduled_payload(context, hour, n);
      continue;
    }
    context.store.erase_range(tables::payload_key(first), tables::payload_key(last + 1));
    context.store.erase_range(tables::payload_expiry_key(hour, first),
                              tables::payload_expiry_key(hour, last + 1));
  }
}

}  // namespace perdure::processor

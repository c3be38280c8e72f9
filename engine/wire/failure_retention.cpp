#include "engine/wire/failure_retention.h"

#include <algorithm>
#include <string>

#include "engine/wire/time_text.h"
#include "engine/wire/values.h"

namespace perdure::wire {

std::optional<std::chrono::milliseconds> failure_retention_in(
    const std::vector<KeyValue>& metadata) {
  const auto entry = std::ranges::find(metadata, failure_retention_key, &KeyValue::key);
  if (entry == metadata.end()) return std::nullopt;
  const Result<std::chrono::milliseconds> retention = duration_value(entry->value);
  return retention ? std::optional(*retention) : std::nullopt;
}

std::chrono::milliseconds failure_retention_of(const Service& service, const Handler& handler,
                                               const EffectiveOptions& defaults) {
  if (const auto own = failure_retention_in(handler.metadata)) return *own;
  return failure_retention_in(service.metadata).value_or(defaults.failure_retention);
}

void set_failure_retention(Service& service, std::chrono::milliseconds retention) {
  std::erase_if(service.metadata,
                [](const KeyValue& entry) { return entry.key == failure_retention_key; });
  service.metadata.push_back({std::string(failure_retention_key), duration_text(retention)});
}

Result<void> check_failure_retention(const std::vector<KeyValue>& metadata) {
  const auto entry = std::ranges::find(metadata, failure_retention_key, &KeyValue::key);
  if (entry == metadata.end()) return {};
  const Result<std::chrono::milliseconds> retention = duration_value(entry->value);
  if (retention) return {};
  return fail(Code::invalid, "'" + entry->key + "': " + retention.error().detail);
}

}  // namespace perdure::wire

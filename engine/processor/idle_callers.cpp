#include "engine/processor/idle_callers.h"

#include <algorithm>
#include <utility>

#include "engine/base/probe.h"
#include "engine/flow/policy.h"

namespace perdure::processor {
namespace {

constexpr Duration short_silence = std::chrono::milliseconds(20);
constexpr Duration long_silence = std::chrono::seconds(1);

bool has_limits(const wire::Schema* schema) {
  return schema != nullptr && (!schema->flow.rules.empty() || !schema->flow.cluster_limits.empty());
}

}  // namespace

bool IdleCallers::called(const Called& change, Instant now) {
  if (!has_limits(handlers_.schema())) return false;
  recent_[change.caller] = now;
  if (next_recent_ != io::never) return false;
  next_recent_ = now + short_silence;
  return true;
}

Instant IdleCallers::next_look() const { return std::min(next_recent_, next_all_); }

Result<std::size_t> IdleCallers::look(Instant now) {
  std::size_t asked = 0;
  if (next_recent_ <= now) {
    TRY(recent, look_at_recent(now));
    asked += recent;
  }
  if (next_all_ <= now) {
    next_all_ = io::never;
    TRY(others, look_at_all(now));
    asked += others;
  }
  if (next_all_ == io::never && scheduler_.slots() > 0) next_all_ = now + long_silence / 2;
  return asked;
}

Result<bool> IdleCallers::may_block_callee(const wire::InvocationId& id) {
  const auto bytes = store_.read(tables::live_key(id));
  if (!bytes && bytes.error().code != Code::retry_later) return std::unexpected(bytes.error());
  const std::optional<std::string> value = bytes.value_or(std::nullopt);
  const wire::Schema* schema = handlers_.schema();
  if (!value || schema == nullptr) return false;
  TRY(row, wire::decode<tables::InvocationRow>(*value));
  return flow::may_block_callee(*schema, row);
}

Result<std::size_t> IdleCallers::look_at_recent(Instant now) {
  next_recent_ = io::never;
  std::size_t asked = 0;
  for (const auto& [id, since] : std::exchange(recent_, {})) {
    if (now - since > long_silence) continue;  // look_at_all() takes over.
    if (now - since >= short_silence) {
      TRY(may_block, may_block_callee(id));
      if (!may_block) continue;
      if (handlers_.suspend_if_idle(id, now - short_silence)) {
        PROBE("processor.idle_caller_suspended");
        ++asked;
        continue;
      }
    }
    recent_.try_emplace(id, since);
    next_recent_ = now + short_silence / 2;
  }
  return asked;
}

Result<std::size_t> IdleCallers::look_at_all(Instant now) {
  if (!has_limits(handlers_.schema()) && !scheduler_.waits_for_capacity()) return 0;
  std::size_t asked = 0;
  for (const auto& [id, scope] : scheduler_.running()) {
    if (!scheduler_.waits_for_capacity(scope)) {
      TRY(may_block, may_block_callee(id));
      if (!may_block) continue;
    }
    if (handlers_.suspend_if_idle(id, now - long_silence)) ++asked;
  }
  return asked;
}

}  // namespace perdure::processor

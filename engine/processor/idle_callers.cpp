#include "engine/processor/idle_callers.h"

#include <algorithm>
#include <utility>

#include "engine/flow/policy.h"
#include "engine/processor/flow_rows.h"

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
  const auto caller = recent_.try_emplace(change.caller, Caller{.callee = change.callee}).first;
  caller->second.since = now;
  const std::optional<wire::Target>& known = caller->second.callee;
  const bool is_same = known && change.callee && known->service == change.callee->service &&
                       known->handler == change.callee->handler &&
                       known->scope == change.callee->scope &&
                       known->limit_key == change.callee->limit_key;
  if (!is_same) caller->second.callee.reset();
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

// Absent unless the invocation runs in a slot and may wait for a callee.
Result<std::optional<tables::InvocationRow>> IdleCallers::running_caller(
    const wire::InvocationId& id) {
  const auto bytes = store_.read(tables::live_key(id));
  if (!bytes && bytes.error().code != Code::retry_later) return std::unexpected(bytes.error());
  if (!bytes || !*bytes) return std::nullopt;
  TRY(row, wire::decode<tables::InvocationRow>(**bytes));
  if (!row.flow || tables::waits_in_flow(row) || !may_wait_for_callee(row)) return std::nullopt;
  return std::optional(std::move(row));
}

Result<std::size_t> IdleCallers::look_at_recent(Instant now) {
  next_recent_ = io::never;
  std::size_t asked = 0;
  for (auto& [id, caller] : std::exchange(recent_, {})) {
    if (now - caller.since > long_silence) continue;  // look_at_all() takes over.
    if (now - caller.since >= short_silence) {
      TRY(row, running_caller(id));
      const wire::Schema* schema = handlers_.schema();
      if (!row || schema == nullptr) continue;
      const bool may_block = caller.callee
                                 ? flow::shares_concurrency_limit(*schema, *row, *caller.callee)
                                 : flow::has_concurrency_limit(*schema, *row);
      if (!may_block) continue;
      if (handlers_.suspend_if_idle(id, now - short_silence)) {
        ++asked;
        continue;
      }
    }
    recent_.try_emplace(id, std::move(caller));
    next_recent_ = now + short_silence / 2;
  }
  return asked;
}

Result<std::size_t> IdleCallers::look_at_all(Instant now) {
  if (!has_limits(handlers_.schema()) && !scheduler_.waits_for_capacity()) return 0;
  std::size_t asked = 0;
  for (const auto& [id, scope] : scheduler_.running()) {
    if (!scheduler_.waits_for_capacity(scope)) {
      TRY(row, running_caller(id));
      const wire::Schema* schema = handlers_.schema();
      if (!row || schema == nullptr || !flow::has_concurrency_limit(*schema, *row)) continue;
    }
    if (handlers_.suspend_if_idle(id, now - long_silence)) ++asked;
  }
  return asked;
}

}  // namespace perdure::processor

#include "sim/perdure/check/debt.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/tables/flow.h"
#include "engine/tables/keys.h"
#include "engine/tables/payloads.h"

namespace perdure::sim {

namespace {

using RowKind = tables::Kind;

constexpr std::size_t id_bytes = 24;

// A sweep begins when an hour is over, and takes a few records.
constexpr std::chrono::milliseconds sweeping_at_most = std::chrono::minutes(1);

std::string_view pending(RowKind kind) {
  switch (kind) {
    case RowKind::lock: return "locks";
    case RowKind::outbox: return "outbox messages";
    case RowKind::timer: return "timers";
    default: return "";
  }
}

bool outlives_invocations(wire::TimerKind kind) {
  return kind == wire::TimerKind::promise || kind > wire::overdue_timer;
}

}  // namespace

void Debt::see(std::string_view family, std::string_view key) {
  const auto kind = static_cast<RowKind>(key.front());
  std::string_view what = pending(kind);
  switch (kind) {
    case RowKind::live:
      if (++live_ > abandoned_) what = "live invocations";
      known_.emplace(key.substr(1, id_bytes));
      break;
    case RowKind::timer:
      if (const tables::Timer timer = tables::timer_in(key);
          outlives_invocations(timer.kind) && timer.due + sweeping_at_most > now_) {
        what = "";  // it waits for the end of a retention
      }
      break;
    case RowKind::ended: known_.emplace(key.substr(1, id_bytes)); break;
    case RowKind::journal: remains_.emplace(key.substr(1, id_bytes)); break;
    case RowKind::completed:
    case RowKind::kept:
    case RowKind::long_kept:
      if (tables::end_of(tables::in_bucket(key).bucket) + sweeping_at_most < now_) {
        what = "expired rows";
      }
      remains_.emplace(key.substr(1 + sizeof(tables::Bucket), id_bytes));
      break;
    default: break;
  }
  if (kind == tables::payload_expiry_kind &&
      tables::end_of(tables::bucket_in_payload_expiry(key)) + sweeping_at_most < now_) {
    what = "expired payloads";
  }
  if (kind == tables::slot_kind) remains_.emplace(key.substr(1, id_bytes));
  if (kind == tables::label_kind) remains_.emplace(key.substr(key.size() - id_bytes));
  if (kind == tables::permit_kind) what = "permits";
  if (kind == tables::rate_kind) what = "rate counters";
  if (!what.empty()) ++counts_[fmt::format("{}: {}", family, what)];
}

std::string Debt::text() const {
  std::string text;
  for (const auto& [what, count] : counts_) text += fmt::format("{} {}; ", what, count);
  const auto of_nobody = std::ranges::count_if(
      remains_, [this](const std::string& id) { return !known_.contains(id); });
  if (of_nobody > 0) text += fmt::format("{} invocations have orphaned rows; ", of_nobody);
  return text;
}

}  // namespace perdure::sim

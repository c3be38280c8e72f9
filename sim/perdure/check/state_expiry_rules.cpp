#include "sim/perdure/check/state_expiry_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "engine/tables/flow.h"

namespace perdure::sim {
namespace {

auto rows_within(const StateExpiryRules::Rows& rows, const tables::KeyRange& range) {
  return std::ranges::subrange(rows.lower_bound(range.from), rows.lower_bound(range.to));
}

std::string about_object(const tables::ObjectName& object, std::string_view what) {
  return fmt::format("object {}/{} {}", object.service, object.key, what);
}

}  // namespace

std::string StateExpiryRules::broken_after(const wire::Record& record,
                                           const tables::Store::Written& written) {
  for (const wire::Command& command : record.commands) {
    std::string broken;
    if (const auto* expire = std::get_if<wire::ExpireState>(&command.body)) {
      for (const tables::KeyRange& range : written.erased) {
        if (tables::kind_of(range.from) == tables::scoped_state_kind)
          continue;  // see scoped_state_rules.h
        if (broken.empty()) broken = check_deletion(range, std::min(record.at, expire->as_of));
      }
    } else if (const auto* track = std::get_if<wire::TrackObjects>(&command.body)) {
      broken = check_service(track->service);
    } else if (const auto* set = std::get_if<wire::SetStateTtl>(&command.body)) {
      broken = check_service(set->service);
      // A setting that was removed and made again counts from its own beginning.
      if (std::ranges::count(written.erased, tables::idle_range(set->service)) > 0) {
        std::erase_if(last_used_, [set](const auto& use) {
          return tables::object_in(use.first).service == set->service;
        });
      }
    }
    if (!broken.empty()) return broken;
  }
  if (rows_within(rows_, tables::all_of(tables::state_ttl_kind)).empty()) return "";
  std::set<std::string> keys = written.keys;
  if (!record.commands.empty() &&
      std::holds_alternative<wire::PatchState>(record.commands.front().body)) {
    for (const tables::KeyRange& range : written.erased)
      keys.insert(range.from);  // It may be empty.
  }
  for (const std::string& key : keys) {
    if (std::string broken = check_key(key, record.at); !broken.empty()) return broken;
  }
  return "";
}

// The reference model has checked the times in these rows.
std::string StateExpiryRules::broken_at_start() {
  for (const auto& [key, value] : rows_within(rows_, tables::all_of(tables::idle_kind)))
    last_used_[std::string(tables::object_in_idle(key))] =
        wire::decode<tables::IdleRow>(value).value().last_used;
  for (const auto& [key, value] : rows_within(rows_, tables::state_ttl_range())) {
    if (std::string broken = check_service(tables::service_in_state_ttl(key)); !broken.empty())
      return broken;
  }
  return "";
}

std::optional<tables::StateTtlRow> StateExpiryRules::setting_of(std::string_view service) const {
  const auto found = rows_.find(tables::state_ttl_key(service).str());
  if (found == rows_.end()) return std::nullopt;
  return wire::decode<tables::StateTtlRow>(found->second).value();
}

std::string StateExpiryRules::check_key(const std::string& key, WallTime at) {
  const tables::Kind kind = tables::kind_of(key);
  if (kind == tables::idle_kind)
    return check_object(tables::object_in(tables::object_in_idle(key)));
  if (kind != tables::Kind::lock && kind != tables::Kind::state) return "";
  const tables::ObjectName object = tables::object_in(key);
  if (!setting_of(object.service)) return "";
  const std::string lock = tables::lock_key(object).str();
  if (!rows_.contains(lock)) last_used_[lock] = at;
  return check_object(object);
}

std::string StateExpiryRules::check_object(const tables::ObjectName& object) const {
  const std::string lock = tables::lock_key(object).str();
  const auto setting = setting_of(object.service);
  const auto idle = rows_.find(tables::idle_key(object.service, lock).str());
  if (idle == rows_.end()) {
    const bool is_forgotten = setting && setting->search_at.empty() && !rows_.contains(lock) &&
                              !rows_within(rows_, tables::state_range(object)).empty();
    return is_forgotten ? about_object(object, "has state that will never expire") : "";
  }
  if (!setting) return about_object(object, "has an idle row, but no time to live");
  const WallTime queued_at = wire::decode<tables::IdleRow>(idle->second).value().queued_at;
  if (rows_.contains(tables::due_key(object.service, queued_at, lock).str())) return "";
  return about_object(object, "has an idle row without its due row");
}

std::string StateExpiryRules::check_deletion(const tables::KeyRange& range, WallTime at) const {
  const tables::ObjectName object = tables::object_in(range.from);
  if (range != tables::state_range(object)) return about_object(object, "expired in part");
  const std::string lock = tables::lock_key(object).str();
  if (rows_.contains(lock)) return about_object(object, "expired while it was locked");
  const auto setting = setting_of(object.service);
  if (!setting) return about_object(object, "expired without a time to live");
  const auto used = last_used_.find(lock);
  const WallTime since = used != last_used_.end() ? used->second : setting->enabled_at;
  if (since + setting->ttl.duration <= at) return "";
  return about_object(object, "expired before its time to live had passed");
}

std::string StateExpiryRules::check_service(std::string_view service) const {
  const auto idle = std::ranges::distance(rows_within(rows_, tables::idle_range(service)));
  const auto due = std::ranges::distance(rows_within(rows_, tables::due_range(service)));
  const auto setting = setting_of(service);
  if (idle != due || (!setting && idle > 0)) {
    return fmt::format("service {} has {} idle rows and {} due rows, and {} time to live", service,
                       idle, due, setting ? "a" : "no");
  }
  if (!setting || !setting->search_at.empty()) return "";
  for (const auto& [key, value] : rows_within(rows_, tables::all_of(tables::Kind::state))) {
    const tables::ObjectName object = tables::object_in(key);
    if (object.service != service) continue;
    if (std::string broken = check_object(object); !broken.empty()) return broken;
  }
  return "";
}

}  // namespace perdure::sim

#include "engine/schedule/zone.h"

#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/schedule/text.h"
#include "engine/schedule/zone_database.h"

namespace perdure::schedule {
namespace {

constexpr std::size_t zone_name_bytes_max = 64;

// "+5", "+05", "+0530", "+5:30" or "+05:30".
std::optional<std::chrono::minutes> fixed_offset(std::string_view text) {
  if (!text.starts_with('+') && !text.starts_with('-')) return std::nullopt;
  std::vector<std::string_view> parts = split(text.substr(1), ":");
  if (parts.size() == 1 && parts[0].size() == 4) parts = {text.substr(1, 2), text.substr(3)};
  if (parts.size() == 1) parts.emplace_back("00");
  const auto hours = number_in<unsigned>(parts[0]);
  const auto minutes = number_in<unsigned>(parts[1]);
  if (parts.size() > 2 || parts[1].size() != 2 || !hours || !minutes) return std::nullopt;
  if (*hours > 18 || *minutes > 59) return std::nullopt;
  const std::chrono::minutes offset(*hours * 60 + *minutes);
  return text.starts_with('-') ? -offset : offset;
}

std::string offset_name(std::chrono::minutes offset) {
  const auto two_digits = [](std::int64_t number) {
    return std::to_string(100 + number).substr(1);
  };
  const std::int64_t minutes = std::chrono::abs(offset).count();
  return (offset.count() < 0 ? "-" : "+") + two_digits(minutes / 60) + ":" +
         two_digits(minutes % 60);
}

}  // namespace

struct Zone::Rules : absl::TimeZone {};

Zone::Zone(std::string name, const Rules& rules)
    : name_(std::move(name)), rules_(std::make_unique<Rules>(rules)) {}
Zone::Zone(Zone&& other) noexcept = default;
Zone& Zone::operator=(Zone&& other) noexcept = default;
Zone::~Zone() = default;

Result<Zone> Zone::named(std::string_view name) {
  const std::string wanted = lower_case(trimmed(name).substr(0, zone_name_bytes_max));
  if (wanted.empty() || wanted == "utc" || wanted == "z") return Zone("UTC", {absl::UTCTimeZone()});
  if (const auto offset = fixed_offset(wanted)) {
    return Zone(offset_name(*offset),
                {absl::FixedTimeZone(static_cast<int>(offset->count()) * 60)});
  }
  const Result<LoadedZone> zone = load_zone(wanted);
  if (zone) return Zone(zone->name, {zone->rules});
  if (zone.error().code != Code::not_found) return fail(Code::invalid, zone.error().detail);
  return fail(Code::invalid, "'" + std::string(name.substr(0, zone_name_bytes_max)) +
                                 "' is not in the time zone database " + zone_source().version +
                                 "; use a name such as Europe/Berlin, or an offset such as +05:30");
}

LocalTime Zone::local(std::chrono::sys_seconds time) const {
  const absl::Time instant = absl::FromUnixSeconds(time.time_since_epoch().count());
  return LocalTime(std::chrono::seconds(rules_->At(instant).cs - absl::CivilSecond()));
}

Zone::Occurrences Zone::occurrences(LocalTime time) const {
  const auto found = rules_->At(absl::CivilSecond() + time.time_since_epoch().count());
  const auto at = [](absl::Time instant) {
    return std::chrono::sys_seconds(std::chrono::seconds(absl::ToUnixSeconds(instant)));
  };
  switch (found.kind) {
    case absl::TimeZone::TimeInfo::UNIQUE:
      return {Kind::unique, at(found.pre), at(found.pre), at(found.pre)};
    case absl::TimeZone::TimeInfo::SKIPPED:
      return {Kind::skipped, at(found.trans), at(found.trans), at(found.trans)};
    case absl::TimeZone::TimeInfo::REPEATED:
      return {Kind::repeated, at(found.pre), at(found.post), at(found.trans)};
  }
  UNREACHABLE();
}

}  // namespace perdure::schedule

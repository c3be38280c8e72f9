#include "engine/backup/window.h"

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/wire/time_text.h"

namespace perdure::backup {
namespace {

// A restore to a time lacks at most this much before it, plus one interval.
constexpr std::chrono::seconds window_gap_max(15);

struct TimedName {
  WallTime until;
  std::uint64_t number = 0;
  friend auto operator<=>(const TimedName&, const TimedName&) = default;

  std::string text() const {
    return std::to_string(std::max<std::int64_t>(until.time_since_epoch().count(), 0)) + "-" +
           std::to_string(number);
  }
};

std::optional<TimedName> parse_timed_name(std::string_view name) {
  const std::size_t dash = name.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const auto ms = number_in<std::int64_t>(name.substr(0, dash));
  const std::optional<std::uint64_t> number = number_in(name.substr(dash + 1));
  if (!ms || !number) return std::nullopt;
  return TimedName{WallTime(std::chrono::milliseconds(*ms)), *number};
}

std::string window_time_text(WallTime time) { return wire::instant_text(time, 3, "Z"); }

// In the order in which they were made.
Result<std::vector<TimedName>> timed_names(Repository& repository, const Catalog& catalog) {
  std::vector<TimedName> names;
  if (catalog.window.empty()) return names;
  TRY(listed, repository.list(Keys(catalog.cluster).window()));
  for (const std::string& text : listed) {
    const std::optional<TimedName> name = parse_timed_name(text);
    if (name && name->number >= catalog.window.front().number && name->number <= catalog.generation)
      names.push_back(*name);
  }
  std::ranges::sort(names, {}, &TimedName::number);
  return names;
}

Result<TimedPoint> read_timed_point(Repository& repository, const Catalog& catalog,
                                    const TimedName& name) {
  const std::string key = Keys(catalog.cluster).window() + name.text();
  TRY(body, repository.get(key));
  TRY(timed, wire::decode<TimedPoint>(body));
  Catalog with_it = catalog;
  with_it.latest = timed.point;
  if (timed.catalog_id != catalog.id || !check_catalog(with_it))
    return fail(Code::corrupt, "object " + key + " does not fit the catalog");
  return std::move(timed);
}

struct WindowCandidate {
  const Catalog* catalog = nullptr;
  TimedName name;
  std::optional<TimedName> next;
};

// If the clock has stepped back, only the first pass through that time counts.
std::optional<WindowCandidate> last_before(const Catalog& catalog,
                                           const std::vector<TimedName>& names, WallTime time) {
  const auto next =
      std::ranges::find_if(names, [time](const TimedName& name) { return name.until > time; });
  if (next == names.begin()) return std::nullopt;
  return WindowCandidate{&catalog, *std::prev(next),
                         next != names.end() ? std::optional(*next) : std::nullopt};
}

// An idle cluster makes no points, so the next point tells whether this one was current at `time`.
Result<Choice> take_candidate(Repository& repository, const WindowCandidate& found, WallTime time) {
  const Catalog& catalog = *found.catalog;
  TRY(timed, read_timed_point(repository, catalog, found.name));
  WallTime covered = timed.point.at;
  if (found.next && found.next->number == found.name.number + 1) {
    TRY(next, read_timed_point(repository, catalog, *found.next));
    covered = std::max(covered, next.previous_covered_until);
  }
  if (found.next && time > found.name.until && time - covered > window_gap_max + timed.interval) {
    return fail(Code::not_found, "the backup made no restore point between " +
                                     window_time_text(found.name.until) + " and " +
                                     window_time_text(found.next->until) +
                                     "; restore to one of these times");
  }
  return Choice{.catalog = catalog, .point = std::move(timed.point)};
}

Result<Choice> choose_time(Repository& repository, const std::vector<History>& histories,
                           std::optional<std::uint64_t> cluster, WallTime time) {
  std::vector<WindowCandidate> all;
  WallTime earliest = WallTime::max();
  for (const History& history : histories) {
    if (!history.catalog || history.damage || cluster.value_or(history.cluster) != history.cluster)
      continue;
    TRY(names, timed_names(repository, *history.catalog));
    if (!names.empty()) earliest = std::min(earliest, names.front().until);
    if (const auto found = last_before(*history.catalog, names, time)) all.push_back(*found);
  }
  std::vector<WindowCandidate> current;
  for (const WindowCandidate& one : all) {
    const Origin origin{.cluster = one.catalog->cluster, .generation = one.catalog->generation};
    const auto supersedes = [&origin](const WindowCandidate& other) {
      return other.catalog->origin == origin;
    };
    if (std::ranges::none_of(all, supersedes)) current.push_back(one);
  }
  if (current.size() == 1) return take_candidate(repository, current.front(), time);
  if (!current.empty())
    return fail(Code::invalid,
                "several clusters have a backup at that time; write CLUSTER@TIME with a cluster "
                "that `perdure backup list` shows");
  return fail(Code::not_found,
              (earliest == WallTime::max()
                   ? "the backup has no window of times to restore to"
                   : "the earliest time to restore to is " + window_time_text(earliest)) +
                  "; `perdure backup list` shows the restore points");
}

struct WantedTime {
  std::optional<std::uint64_t> cluster;
  WallTime time;
};

Result<WantedTime> parse_wanted_time(std::string_view wanted) {
  std::optional<std::uint64_t> cluster;
  if (const std::size_t sign = wanted.find('@'); sign != std::string_view::npos) {
    cluster = parse_hex_id(wanted.substr(0, sign));
    if (!cluster)
      return fail(Code::invalid,
                  "'" + std::string(wanted.substr(0, sign)) + "' is not a cluster's fingerprint");
    wanted.remove_prefix(sign + 1);
  }
  TRY(time, wire::instant_from_text(wanted));
  return WantedTime{.cluster = cluster, .time = time};
}

}  // namespace

Result<void> put_timed_point(Repository& repository, const Keys& keys, const TimedPoint& timed) {
  return repository.put(keys.window() + TimedName{timed.until, timed.point.number}.text(),
                        wire::encode(timed));
}

bool is_garbage_timed_point(const Catalog& catalog, std::string_view name) {
  const std::optional<TimedName> parsed = parse_timed_name(name);
  return parsed && parsed->number < (catalog.window.empty() ? catalog.generation + 1
                                                            : catalog.window.front().number);
}

Result<void> check_point_or_time(std::string_view wanted) {
  if (wanted.contains(':')) {
    TRY_VOID(parse_wanted_time(wanted));
    return {};
  }
  const Result<Choice> choice = choose_point({}, wanted);
  if (!choice && choice.error().code == Code::invalid) return std::unexpected(choice.error());
  return {};
}

Result<Choice> choose_point_or_time(Repository& repository, const std::vector<History>& histories,
                                    std::string_view wanted, WallTime now) {
  if (!wanted.contains(':')) return choose_point(histories, wanted);
  TRY(parsed, parse_wanted_time(wanted));
  const auto [cluster, time] = parsed;
  if (time > now)
    return fail(Code::invalid,
                window_time_text(time) + " is in the future; it is now " + window_time_text(now));
  return choose_time(repository, histories, cluster, time);
}

Result<std::optional<WallTime>> window_start(Repository& repository, const Catalog& catalog) {
  TRY(names, timed_names(repository, catalog));
  return names.empty() ? std::nullopt : std::optional(names.front().until);
}

}  // namespace perdure::backup

#include "engine/backup/histories.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/number.h"

namespace perdure::backup {
namespace {

constexpr std::string_view see_the_list = "; `perdure backup list` shows the restore points";

Result<History> load_history(Repository& repository, std::uint64_t cluster) {
  // A copy is written after its catalog, so the copies are listed first.
  TRY(copies, repository.copied_points(cluster));
  Result<StoredCatalog> stored = repository.catalog(cluster);
  const std::string object = "object " + Keys(cluster).catalog();
  if (stored && stored->catalog.is_behind) {
    stored = fail(Code::corrupt, object + " replaces a catalog that was lost");
  } else if (stored && !copies.empty() && copies.back() > stored->catalog.generation) {
    stored = fail(Code::corrupt,
                  object + " is older than restore point " + point_name(cluster, copies.back()));
  } else if (!stored && stored.error().code == Code::not_found) {
    stored = fail(Code::corrupt, object + " is missing");
  }
  if (stored) return History{.cluster = cluster, .catalog = std::move(stored->catalog)};
  if (stored.error().code != Code::corrupt) return std::unexpected(stored.error());
  History history{.cluster = cluster, .damage = stored.error()};
  Result<Catalog> copy = repository.catalog_copy(cluster);
  if (!copy && copy.error().code != Code::not_found) return std::unexpected(copy.error());
  if (copy) {
    copy->latest.reset();
    history.catalog = std::move(*copy);
  }
  return history;
}

// A cluster without a restore point holds nothing, so it supersedes nothing.
bool is_candidate(const History& history, const std::vector<History>& all) {
  if (history.damage) return true;
  if (!history.catalog->latest) return false;
  const Origin now{.cluster = history.cluster, .generation = history.catalog->generation};
  return std::ranges::none_of(all, [&now](const History& other) {
    return other.catalog && other.catalog->latest && other.catalog->origin == now;
  });
}

Result<Choice> latest_of(const History& history) {
  if (history.damage) {
    return fail(Code::corrupt, history.damage->detail +
                                   ", so the latest restore point is unknown; name an earlier one" +
                                   std::string(see_the_list));
  }
  if (!history.catalog->latest) {
    return fail(Code::not_found,
                "cluster " + hex_id(history.cluster) + " has no restore point yet");
  }
  return Choice{.catalog = *history.catalog, .point = *history.catalog->latest};
}

Result<Choice> choose_latest(const std::vector<History>& histories) {
  std::vector<const History*> candidates;
  std::string names;
  for (const History& history : histories) {
    if (!is_candidate(history, histories)) continue;
    candidates.push_back(&history);
    names += (names.empty() ? "" : ", ") + hex_id(history.cluster);
    if (history.damage) names += " whose " + history.damage->detail;
  }
  if (candidates.empty()) return fail(Code::not_found, "the backup has no restore point yet");
  if (candidates.size() == 1) return latest_of(*candidates.front());
  return fail(Code::invalid, "the bucket has current backups of several clusters (" + names +
                                 "); name one of them or a restore point" +
                                 std::string(see_the_list));
}

Result<Choice> choose_numbered(const std::vector<History>& histories,
                               std::optional<std::uint64_t> cluster, std::uint64_t number,
                               const std::string& quoted) {
  std::optional<Choice> found;
  for (const History& history : histories) {
    if (!history.catalog || cluster.value_or(history.cluster) != history.cluster) continue;
    for (Point& point : points_of(*history.catalog)) {
      if (point.number != number) continue;
      if (found) {
        return fail(Code::invalid, "several clusters have a restore point " + quoted +
                                       "; give its full name" + std::string(see_the_list));
      }
      found = Choice{.catalog = *history.catalog, .point = std::move(point)};
    }
  }
  if (found) return *std::move(found);
  return fail(Code::not_found, "there is no restore point " + quoted + std::string(see_the_list));
}

}  // namespace

Result<std::vector<History>> load_histories(Repository& repository) {
  TRY(clusters, repository.clusters_with_objects());
  if (clusters.empty()) {
    return fail(Code::not_found,
                "there is no backup at this URL; it must be the --snapshot-destination of the "
                "cluster, including its prefix");
  }
  std::vector<History> histories;
  for (const std::uint64_t cluster : clusters) {
    TRY(history, load_history(repository, cluster));
    histories.push_back(std::move(history));
  }
  return histories;
}

std::vector<Point> points_of(const Catalog& catalog) {
  std::vector<Point> points = catalog.points;
  if (catalog.latest && (points.empty() || points.back().number != catalog.latest->number)) {
    points.push_back(*catalog.latest);
  }
  return points;
}

Result<Choice> choose_point(const std::vector<History>& histories, std::string_view wanted) {
  std::string text;
  for (const char c : wanted) {
    if (c != ' ') text += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  }
  if (text.empty() || text == "latest") return choose_latest(histories);
  const std::string quoted = "'" + std::string(wanted) + "'";
  const std::size_t dash = text.find('-');
  const std::optional<std::uint64_t> cluster = parse_hex_id(text.substr(0, dash));
  if (cluster && dash == text.npos) {
    const auto found = std::ranges::find(histories, *cluster, &History::cluster);
    if (found != histories.end()) return latest_of(*found);
    return fail(Code::not_found,
                "there is no backup of cluster " + quoted + std::string(see_the_list));
  }
  const std::optional<std::uint64_t> number = number_in(cluster ? text.substr(dash + 1) : text);
  if (number) return choose_numbered(histories, cluster, *number, quoted);
  return fail(Code::invalid,
              quoted + " is not the name of a restore point, or a time like 2027-01-05T09:30:00Z" +
                  std::string(see_the_list));
}

}  // namespace perdure::backup

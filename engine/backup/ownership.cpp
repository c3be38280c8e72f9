#include "engine/backup/ownership.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include "engine/base/probe.h"
#include "engine/cluster/loss_reports.h"
#include "engine/io/trace.h"
#include "engine/metadata/metadata_update.h"

namespace perdure::backup {
namespace {

constexpr std::size_t writers_max = 64;
constexpr std::size_t noted_copies_max = 8;
constexpr std::string_view noted_copies_key = "backup-copies";  // in the metadata store
constexpr Duration ownership_timeout = std::chrono::seconds(10);

bool has(const std::vector<std::uint64_t>& list, std::uint64_t item) {
  return std::ranges::find(list, item) != list.end();
}

struct NotedCopies {
  std::vector<std::uint64_t> numbers;  // rising
  friend bool operator==(const NotedCopies&, const NotedCopies&) = default;
  static constexpr auto fields = wire::list(wire::field(1, "numbers", &NotedCopies::numbers));
};

// The copies of the catalog that a listing lacks, because it lags.
struct UnlistedCopies {
  std::optional<Catalog> newest;
  std::uint64_t last_noted = 0;  // It may still be on its way to the bucket.
};

Result<UnlistedCopies> find_unlisted_copies(const CatalogOwner& owner, std::uint64_t last_listed) {
  TRY(stored, owner.metadata.get(noted_copies_key, owner.world.clock.steady() + ownership_timeout));
  TRY(noted, wire::decode<NotedCopies>(stored.value));
  UnlistedCopies found{.last_noted = noted.numbers.empty() ? 0 : noted.numbers.back()};
  for (const std::uint64_t number : noted.numbers | std::views::reverse) {
    if (number <= last_listed) break;
    const Result<std::string> body =
        owner.repository.get(Keys(owner.layout.fingerprint).point(number));
    if (!body && body.error().code == Code::corrupt) continue;
    if (!body) return std::unexpected(body.error());
    TRY(copy, wire::decode<Catalog>(*body));
    TRY_VOID(check_catalog(copy));
    found.newest = std::move(copy);
    break;
  }
  return found;
}

// A claim that is lost leaves that of the catalog.
Result<Claim> read_claim(const CatalogOwner& owner) {
  const Result<std::string> body = owner.repository.get(Keys(owner.layout.fingerprint).claim());
  if (body) return wire::decode<Claim>(*body);
  if (body.error().code == Code::corrupt) return Claim();
  return std::unexpected(body.error());
}

// `last_writer` is the token in the catalog, or 0. `in_catalog` may also be that of a copy.
Result<Ownership> register_writer(const CatalogOwner& owner, std::uint64_t last_writer,
                                  const Claim& in_catalog) {
  TRY(last_claim, read_claim(owner));
  const auto with_token = [&](Ownership known) -> Result<Ownership> {
    const bool knows_writer = last_writer == 0 || has(known.writers, last_writer);
    if (!knows_writer || !known.has_made(in_catalog) || !known.has_made(last_claim)) {
      TRY_VOID(cluster::report_loss(owner.world, owner.metadata, std::string(backup_is_ahead)));
      return fail(Code::invalid, std::string(backup_is_ahead));
    }
    if (!has(known.writers, owner.token)) known.writers.push_back(owner.token);
    if (known.writers.size() > writers_max) {
      known.writers.erase(known.writers.begin() + (known.writers.front() == last_writer ? 1 : 0));
    }
    return known;
  };
  return metadata::update<Ownership>(owner.world, owner.metadata, ownership_key,
                                     owner.world.clock.steady() + ownership_timeout, with_token);
}

Result<void> check_destination_is_free(const CatalogOwner& owner, const Origin& origin) {
  TRY(clusters, owner.repository.clusters_with_objects());
  if (clusters.empty() || has(clusters, origin.cluster) ||
      has(clusters, owner.layout.fingerprint)) {
    return {};
  }
  return fail(Code::invalid,
              "the destination holds the backup of another cluster (" + hex_id(clusters.front()) +
                  "); choose another --snapshot-destination, or restore that backup with "
                  "--restore-from and an empty data directory");
}

Catalog empty_catalog(const CatalogOwner& owner, const Origin& origin) {
  Catalog catalog{
      .cluster = owner.layout.fingerprint, .cluster_name = owner.cluster_name, .origin = origin};
  for (std::uint64_t p = 0; p < owner.layout.partitions; ++p) {
    catalog.snapshots.push_back({.partition = p, .kept = {}});
  }
  return catalog;
}

// `etag` is that of the damaged catalog, or empty if there is none. `generation` is known to
// have been used.
Result<StoredCatalog> create_catalog(const CatalogOwner& owner, const std::string& etag,
                                     std::uint64_t generation) {
  Result<Catalog> copy = owner.repository.catalog_copy(owner.layout.fingerprint);
  if (!copy && copy.error().code != Code::not_found) return std::unexpected(copy.error());
  TRY(unlisted, find_unlisted_copies(owner, copy ? copy->generation : 0));
  if (unlisted.newest) copy = *std::move(unlisted.newest);
  TRY(known, register_writer(
                 owner, 0, copy ? Claim{.writer = copy->writer, .number = copy->claim} : Claim()));
  if (!copy) TRY_VOID(check_destination_is_free(owner, known.origin));
  Catalog catalog = copy ? std::move(*copy) : empty_catalog(owner, known.origin);
  catalog.id = owner.world.random.draw("backup.catalog") | 1;
  catalog.writer = owner.token;
  catalog.claim = 0;
  catalog.window.clear();  // A copy does not list the snapshots that later points need.
  catalog.is_behind = generation > 0 || !etag.empty();
  PROBE_IF(catalog.is_behind, "backup.catalog_replaced");
  catalog.generation = std::max({catalog.generation, generation, unlisted.last_noted}) + 1;
  TRY(new_etag, owner.repository.put_catalog(catalog, etag));
  owner.world.trace.event(
      copy || !etag.empty() ? io::Level::warn : io::Level::info, "backup.catalog.created",
      {{"cluster", hex_id(catalog.cluster)}, {"points", catalog.points.size()}});
  return StoredCatalog{.catalog = std::move(catalog), .etag = std::move(new_etag)};
}

}  // namespace

void Ownership::add_claim(std::uint64_t writer) {
  const Claim next{.writer = writer, .number = claims.empty() ? 1 : claims.back().number + 1};
  std::erase_if(claims, [writer](const Claim& one) { return one.writer == writer; });
  if (claims.size() == writers_max) claims.erase(claims.begin());
  claims.push_back(next);
  CHECK(has_made(next));
}

// A process has one token, so no later process on an old copy can raise an earlier writer's number.
bool Ownership::has_made(const Claim& claim) const {
  const auto last = std::ranges::find(claims, claim.writer, &Claim::writer);
  if (last != claims.end()) return claim.number <= last->number;
  return claim.number == 0 ||
         (claims.size() == writers_max && claim.number < claims.front().number);
}

Result<std::uint64_t> make_claim(const CatalogOwner& owner) {
  const auto with_claim = [&owner](Ownership known) -> Result<Ownership> {
    known.add_claim(owner.token);
    return known;
  };
  TRY(known,
      metadata::update<Ownership>(owner.world, owner.metadata, ownership_key,
                                  owner.world.clock.steady() + ownership_timeout, with_claim));
  TRY_VOID(owner.repository.put(Keys(owner.layout.fingerprint).claim(),
                                wire::encode(known.claims.back())));
  return known.claims.back().number;
}

Result<void> note_copy(const CatalogOwner& owner, std::uint64_t number) {
  const auto with_number = [number](NotedCopies noted) -> Result<NotedCopies> {
    if (!has(noted.numbers, number)) noted.numbers.push_back(number);
    std::ranges::sort(noted.numbers);
    if (noted.numbers.size() > noted_copies_max) noted.numbers.erase(noted.numbers.begin());
    return noted;
  };
  TRY_VOID(metadata::update<NotedCopies>(owner.world, owner.metadata, noted_copies_key,
                                         owner.world.clock.steady() + ownership_timeout,
                                         with_number));
  return {};
}

Result<StoredCatalog> open_catalog(const CatalogOwner& owner) {
  TRY(copies, owner.repository.copied_points(owner.layout.fingerprint));
  const std::uint64_t listed = copies.empty() ? 0 : copies.back();
  TRY(unlisted, find_unlisted_copies(owner, listed));
  const std::uint64_t copied = unlisted.newest ? unlisted.newest->generation : listed;
  const std::uint64_t used = std::max(copied, owner.seen_generation);
  std::string etag;
  Result<StoredCatalog> stored = owner.repository.catalog(owner.layout.fingerprint, &etag);
  if (!stored) {
    const Code code = stored.error().code;
    return code == Code::not_found || code == Code::corrupt ? create_catalog(owner, etag, used)
                                                            : stored;
  }
  // A versioned bucket or a file system can be rolled back.
  if (stored->catalog.generation < (stored->catalog.id == owner.seen_id ? used : copied)) {
    return create_catalog(owner, etag, used);
  }
  if (stored->catalog.partitions() != owner.layout.partitions) {
    return fail(Code::invalid, "the catalog has a different number of partitions than the cluster");
  }
  const Claim claim{.writer = stored->catalog.writer, .number = stored->catalog.claim};
  TRY_VOID(register_writer(owner, claim.writer, claim));
  stored->catalog.claim = 0;
  stored->catalog.writer = owner.token;
  return stored;
}

}  // namespace perdure::backup
